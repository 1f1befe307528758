/** Takes the README's screenshot of the web view: a healthy simulated cluster. */
import { writeFileSync } from 'node:fs';
import { openBrowser, openTab } from '../support/browser.ts';
import { Sandbox, startSimulator } from '../support/cli.ts';
import { GUIDE_CLUSTERS } from '../support/guide-clusters.ts';

const WIDTH = 1280;

export async function drawWebView(path: string): Promise<void> {
  const sandbox = new Sandbox();
  const cluster = GUIDE_CLUSTERS['five-nodes'];
  writeFileSync(
    sandbox.path('cluster.yaml'),
    `${cluster.replace('secrets.sops.yaml', 'secrets.yaml')}backup: { every: 24h }\n`,
  );
  await sandbox.writeSecrets();
  const [browser, simulator] = await Promise.all([
    openBrowser(),
    startSimulator(sandbox, 'cluster.yaml', { speed: 30 }),
  ]);
  const env = { ICHOR_WORLD: simulator.world };
  const applied = await sandbox.run(['apply', '--yes'], env);
  await sandbox.run(['backup', '--plaintext'], env);
  const ui = sandbox.start(['ui', '--listen', '127.0.0.1:0', '--interval', '60'], env);

  try {
    if (applied.code !== 0) throw new Error(`the cluster did not come up:\n${applied.stderr}`);

    await ui.waitFor('#token=');
    const { page } = await openTab(browser, { viewport: { width: WIDTH, height: 900 } });
    await page.goto(/http:\S+/.exec(ui.output())?.[0] ?? '');
    await page.locator('.title').getByText('healthy').waitFor();
    await page.getByRole('group', { name: 'Alerts' }).waitFor();
    await page
      .getByText(/ on \d+ CPUs/)
      .first()
      .waitFor();
    const { y = 0, height = 0 } = (await page.getByRole('group', { name: 'Health checks' }).boundingBox()) ?? {};
    await page.setViewportSize({ width: WIDTH, height: Math.round(y + height + 13) });
    await page.screenshot({ path });
  } finally {
    ui.process.kill('SIGINT');
    await Promise.all([browser.close(), simulator.stop(), ui.ended]);
    sandbox.remove();
  }
}
