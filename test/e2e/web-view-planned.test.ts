/** The web view in Chromium tells planned work from trouble, and says what it could not read. */
import { writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { CHROMIUM, NO_CHROMIUM, openBrowser, openTab, type Tab } from '../support/browser.ts';
import { Sandbox, startSimulator, type RunningCli, type Simulator } from '../support/cli.ts';
import { noteSkip } from '../support/real.ts';

const isSkipped = CHROMIUM === undefined && process.env['ICHOR_TEST_REAL'] !== '1';
if (isSkipped) noteSkip(NO_CHROMIUM);

const CLUSTER = `ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1] }
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
  w-1: { role: worker, platform: metal, address: 10.0.4.111, mac: "00:23:24:00:00:11", install: { disk: { serial: S2 } } }
`;

const sandbox = new Sandbox();
let browser: Browser;
let tab: Tab;
let page: Page;

const linkIn = (command: RunningCli): string => /http:\S+#token=\S+/.exec(command.output())?.[0] ?? '';
const see = (text: string | RegExp) => page.locator('main').getByText(text).filter({ visible: true }).first().waitFor();
const headline = (word: string) => page.locator('.title').getByText(word).waitFor();

/** Records each headline and each red text that the server sends to the page from now on. */
function sampleAnswers() {
  const seen = { headlines: new Set<string>(), alarms: new Set<string>() };
  const listener = async (response: { url(): string; status(): number; text(): Promise<string> }) => {
    const isFleet = response.url().endsWith('/api/fleet');
    if (response.status() !== 200 || !(isFleet || /\/api\/clusters\/[^/]+$/.test(response.url()))) return;

    const answer = JSON.parse(await response.text().catch(() => '{}'), (_, value) => {
      if (value?.tone === 'bad') seen.alarms.add(JSON.stringify(value));
      return value;
    });
    for (const { word } of answer.clusters ?? []) seen.headlines.add(word);
  };
  page.on('response', listener);
  onTestFinished(() => void page.off('response', listener));

  return seen;
}

describe.skipIf(isSkipped)('the web view in Chromium', () => {
  beforeAll(async () => {
    browser = await openBrowser();
    tab = await openTab(browser);
    page = tab.page;
  });

  afterAll(async () => {
    await browser?.close();
    sandbox.remove();
  });

  test('the demo is coming up from its first answer on, and suggests no command that cannot reach it', async () => {
    const demo = sandbox.start(['rehearse', resolve('examples/demo/cluster.yaml'), '--ui', '--speed', '30']);
    onTestFinished(() => void demo.process.kill());
    const { headlines, alarms } = sampleAnswers();
    await demo.waitFor('#token=');

    await page.goto(linkIn(demo));
    await headline('healthy');

    expect([...headlines].filter((word) => word !== 'observing')).toEqual(['coming up', 'healthy']);
    expect([...alarms]).toEqual([]);

    await page
      .getByRole('link', { name: /Backups/ })
      .first()
      .click();
    await see('A rehearsal takes no backups.');
    expect(await page.locator('main').textContent()).not.toMatch(/ichor \w/);
  });

  describe('of a running cluster', () => {
    let simulator: Simulator;
    let ui: RunningCli;

    const start = (...words: string[]) => sandbox.start([...words, '--world', simulator.world]);
    const serve = (...words: string[]) => start('ui', ...words, '--listen', '127.0.0.1:0', '--interval', '20');
    const go = (path: string) => page.goto(linkIn(ui).replace(/#.*/, `#/clusters/home${path}`));
    const edit = (more: string) => writeFileSync(sandbox.path('home.yaml'), `${CLUSTER}${more}`);

    beforeAll(async () => {
      edit('');
      await sandbox.writeSecrets();
      simulator = await startSimulator(sandbox, 'home.yaml', { speed: 20 });
      expect(await start('apply', 'home.yaml', '--yes').ended).toMatchObject({ code: 0 });

      ui = serve('home.yaml');
      await ui.waitFor('#token=');
      await page.goto(linkIn(ui));
      await headline('healthy');
    });

    afterAll(async () => {
      ui?.process.kill('SIGINT');
      await Promise.all([simulator?.stop(), ui?.ended]);
    });

    test('the command for the first backup names the file and the simulation', async () => {
      await go('/protection');
      const command = page.locator('main code').filter({ hasText: /^ichor backup -f/ });

      const words = (await command.first().innerText()).split(' ').slice(1);

      expect(words).toEqual(['backup', '-f', 'home.yaml', '--world', simulator.world]);

      // This cluster has no age key to encrypt a backup.
      expect(await sandbox.run([...words, '--plaintext'])).toMatchObject({ code: 0 });
    });

    test('a warning that both nodes share is shown once, with its line', async () => {
      edit('image: { extensions: [iscsi-tool] }\n');
      onTestFinished(() => edit(''));
      await go('/plan');

      await see(/home\.yaml:11: .*iscsi-tool/);

      expect(
        await page
          .locator('.notes')
          .getByText(/home\.yaml:11/)
          .count(),
      ).toBe(1);
    });

    test('an upgrade is no outage', async () => {
      edit('image: { extensions: [iscsi-tools] }\n');
      await go('');
      await see(/\d+ steps to run/);
      const { headlines, alarms } = sampleAnswers();

      const apply = start('apply', 'home.yaml', '--yes', '--confirm', 'reboot:cp-1');
      onTestFinished(() => void apply.process.kill());
      const { code, stderr } = await apply.ended;
      expect(code, stderr).toBe(0);

      await see('in sync');
      await headline('healthy');

      expect([...alarms]).toEqual([]);
      expect([...headlines].toSorted()).toEqual(['healthy', 'updating']);
    });

    test('a talosconfig alone gives the overview and the nodes, and no plan', async () => {
      writeFileSync(sandbox.path('talosconfig'), (await start('talosconfig', 'home.yaml', '--print').ended).stdout);
      const plain = serve('--talosconfig', 'talosconfig');
      const own = await openTab(browser);
      onTestFinished(() => void plain.process.kill());
      await plain.waitFor('#token=');

      await own.page.goto(linkIn(plain));
      await own.page.locator('.title').getByText('healthy').waitFor();
      expect(await own.page.getByRole('link', { name: 'Plan', exact: true }).count()).toBe(0);

      await own.page.getByRole('link', { name: 'w-1' }).first().click();
      await own.page.getByRole('region', { name: 'Disks', exact: true }).waitFor();
      expect(own.faults).toEqual([]);
      await own.page.close();
    });

    test('a control plane that dies is an outage, in which the PVCs cannot be read', async () => {
      await simulator.command({ machine: 'cp-1', power: 'off' });

      await go('/protection');

      await see('The PVCs cannot be read');
      await headline('degraded');
      expect(tab.faults).toEqual([]);
    });
  });
});
