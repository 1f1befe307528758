/** The web view in a real browser. With ICHOR_SCREENSHOTS=FOLDER each page is saved there: light, dark, and on a phone. */
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { specOf } from '../../bench/simulated-cluster.ts';
import { createFileJournal } from '../../src/store/file-journal.ts';
import { CHROMIUM, NO_CHROMIUM, openBrowser, openTab, type Tab } from '../support/browser.ts';
import { Sandbox, startSimulator, type RunningCli, type Simulator } from '../support/cli.ts';
import { noteSkip } from '../support/real.ts';

const isSkipped = CHROMIUM === undefined && process.env['ICHOR_TEST_REAL'] !== '1';
if (isSkipped) noteSkip(NO_CHROMIUM);

/** The simulated machine reports the serial number that the file selects. */
const MARKUP = '<img src=x onerror=alert(1)>';
const CLUSTER = `ichor: 1
name: home
endpoint: https://10.0.4.100:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], timeservers: [time.cloudflare.com], vip: 10.0.4.100 }
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
  w-1:
    role: worker
    platform: metal
    address: 10.0.4.111
    mac: "00:23:24:00:00:11"
    install: { disk: { serial: "${MARKUP}" } }
patches:
  - machine: { sysctls: { vm.max_map_count: "65530" } }
`;

const sandbox = new Sandbox();
let browser: Browser;
let simulator: Simulator;
let ui: RunningCli;
let link: string;
let tab: Tab;
let page: Page;

const linkIn = (output: string): string => /http:\S+/.exec(output)?.[0] ?? '';
const see = (text: string | RegExp, on = page) =>
  on.locator('main').getByText(text).filter({ visible: true }).first().waitFor();
const go = (path: string) => page.goto(link.replace(/#.*/, `#/${path}`));
const fold = (name: string) => page.getByRole('group', { name, exact: true });
const card = (name: string) => page.getByRole('region', { name, exact: true });

/** Every page must fit a phone. */
async function inspect(name: string): Promise<void> {
  const folder = process.env['ICHOR_SCREENSHOTS'];
  const save = async (look: string) =>
    folder && page.screenshot({ path: join(folder, `${name}-${look}.png`), fullPage: true });
  await save('light');
  await page.emulateMedia({ colorScheme: 'dark' });
  await save('dark');
  await page.emulateMedia({ colorScheme: 'light' });
  await page.setViewportSize({ width: 375, height: 700 });
  await save('phone');
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(375);
  await page.setViewportSize({ width: 1280, height: 800 });
}

describe.skipIf(isSkipped)('the web view in Chromium', () => {
  beforeAll(async () => {
    mkdirSync(sandbox.path('later'));
    writeFileSync(sandbox.path('cluster.yaml'), CLUSTER);

    // It has no secrets, so no machine is asked.
    writeFileSync(sandbox.path('later', 'large.yaml'), specOf(1000).replace('name: bench', 'name: large'));
    await sandbox.writeSecrets();
    [browser, simulator] = await Promise.all([openBrowser(), startSimulator(sandbox, 'cluster.yaml', { speed: 20 })]);
    ui = sandbox.start([
      'ui',
      'cluster.yaml',
      'later',
      '--listen',
      '127.0.0.1:0',
      '--interval',
      '30',
      '--world',
      simulator.world,
    ]);
    await ui.waitFor('#token=');
    link = linkIn(ui.output());
    tab = await openTab(browser);
    page = tab.page;
  });

  afterAll(async () => {
    ui?.process.kill('SIGINT');
    await Promise.all([browser?.close(), simulator?.stop(), ui?.ended]);
    sandbox.remove();
  });

  test('the page asks for the token, and refuses a wrong one', async () => {
    await go('');
    await page.getByLabel('Token').fill('not-the-token');
    await page.keyboard.press('Enter');

    await see('That token is not valid');
    expect(await page.content()).not.toContain('home');
    await inspect('sign-in');
  });

  test('the printed link opens the fleet, and its token leaves the address bar', async () => {
    await page.goto(link);

    await see('not installed');
    expect(page.url()).toBe(link.replace(/#.*/, '#/'));
    await page.reload();
    await see('not installed');
  });

  test('a second tab gets the token from the first', async () => {
    const second = await page.context().newPage();
    await second.goto(page.url());

    await see('not installed', second);
    expect(await page.context().cookies()).toEqual([]);
    await second.close();
  });

  test('the plan has the outcomes that the terminal shows', async () => {
    await go('clusters/home/plan');

    await see('Create the cluster (Talos v1.13.9, Kubernetes v1.36.3)');
    expect(await card('What a run does').innerText()).toContain('bootstrap etcd on cp-1');
    expect(await page.getByRole('link', { name: 'Network boot' }).count()).toBe(0);
    await inspect('plan-new');
  });

  test('the page follows the run of another process to its end, with no account and no other service', async () => {
    await go('clusters/home/runs');
    await see('This cluster has no recorded runs');
    await simulator.command({ machine: 'w-1', power: 'off' });
    const apply = sandbox.start(['apply', '--yes', '--world', simulator.world, '--node', 'cp-1']);
    onTestFinished(() => void apply.process.kill());

    await card('Runs')
      .getByRole('link', { name: /ichor apply/ })
      .click();
    await card('Timeline').getByText('cp-1', { exact: true }).click();
    await inspect('run');
    expect((await apply.ended).stderr).toContain('done');

    await page.locator('.headline .state:not(.busy)').waitFor();
    expect(await card('Events').innerText()).toContain('bootstrap');
    await inspect('run-done');
    await go('clusters/home/runs');
    await card('Runs').waitFor();
    await inspect('runs');
  });

  test('a node that is not installed yet is a pending change, and no longer down', async () => {
    await go('clusters/home');

    // The last observation may be from the middle of the run above, with that run's notes.
    await see('1 of 2 nodes ready');
    await see(/\d+ steps to run/);
    await see(/^healthy$/);
    await expect.poll(() => fold('Alerts').textContent(), { timeout: 240_000 }).toMatch(/^(?!.*critical).*Driftw-1/);
  });

  test('the overview reports the node that is off once, and fits one screen', async () => {
    await simulator.command({ machine: 'w-1', power: 'on' });
    expect(await sandbox.run(['apply', '--yes', '--world', simulator.world])).toMatchObject({ code: 0 });
    await see('2 of 2 nodes ready');
    await simulator.command({ machine: 'w-1', power: 'off' });

    await see('1 of 2 nodes ready');
    await see('VIP 10.0.4.100 on cp-1');
    await see('1 of 1 healthy');
    await fold('Doctor').getByText('no further problem').waitFor();
    await card('Nodes')
      .getByText(/0\.10 on \d+ CPUs/)
      .first()
      .waitFor();
    await fold('Alerts').getByText('1 active').waitFor();
    expect(await card('Nodes').innerText()).toMatch(/w-1\s+unreachable/);

    // The parts of the page refresh one by one.
    const overview = async () => ({
      reports: (await page.locator('main').innerText()).match(/w-1 is unreachable/g)?.length,
      height: await page.evaluate('document.documentElement.scrollHeight'),
    });
    await expect.poll(overview, { timeout: 240_000 }).toEqual({ reports: 1, height: 800 });

    await inspect('cluster');

    await fold('Doctor').getByRole('heading').click();
    await fold('Doctor').getByText('Evidence').first().waitFor();
    await fold('Alerts').getByRole('heading').click();
    await fold('Alerts')
      .getByRole('row', { name: /NodeDown w-1 critical/ })
      .waitFor();
    await go('clusters/home/nodes/w-1');
    await see(/10\.0\.4\.\d+ · 00:23:24:00:00:11/);
    await see(/It began/);
    expect(await card('Disks').or(card('Services')).or(card('Hardware')).count()).toBe(0);

    await inspect('node-off');
    await go('');
    await see('degraded');
    await inspect('fleet');
  });

  test('a problem that has left the top of the page does not return as a finding of the doctor', async () => {
    await go('clusters/home');
    await fold('Doctor').getByText('no further problem').waitFor();

    // The next observation has no problem, while the doctor's report is still cached.
    onTestFinished(() => page.unrouteAll({ behavior: 'wait' }));
    await page.route('**/api/clusters/home', async (route) => {
      const response = await route.fetch({ headers: { ...route.request().headers(), 'if-none-match': '' } });
      await route.fulfill({ json: { ...(await response.json()), notes: [] } });
    });
    await page.locator('.notes').getByText('w-1 is unreachable').waitFor({ state: 'detached' });

    expect(await fold('Doctor').innerText()).toContain('no further problem');
    expect(await fold('Doctor').getAttribute('open')).toBeNull();
  });

  test("a machine's markup stays text", async () => {
    await simulator.command({ machine: 'w-1', power: 'on' });
    await go('clusters/home/nodes/w-1');

    await card('Disks').getByText(MARKUP).waitFor();
    expect(await page.locator('main img').count()).toBe(0);
  });

  test('a node has its hardware, disks, services, logs, and its config with origins', async () => {
    await go('clusters/home/nodes/cp-1');
    await card('Disks').getByText('EPHEMERAL').waitFor();
    expect(await card('Hardware').innerText()).toMatch(/\d cores/);

    await see(/GiB used/);
    await see('0.10 · 0.10 · 0.10');
    await card('Pods')
      .getByText(/kube-system\/kube-apiserver/)
      .waitFor();
    await inspect('node');

    await card('Services').getByRole('link', { name: 'etcd' }).click();
    await page.locator('pre.log').waitFor();
    expect(await page.getByLabel('Log', { exact: true }).inputValue()).toBe('etcd');

    await inspect('logs');

    await page.getByRole('link', { name: 'Config' }).click();
    const line = page.getByRole('listitem').filter({ hasText: 'vm.max_map_count' });
    expect(await line.innerText()).toContain('patch of cluster (cluster.yaml:17)');
    await inspect('config');
  });

  test('an edit of the file appears as a difference', async () => {
    await go('clusters/home/plan');
    writeFileSync(sandbox.path('cluster.yaml'), CLUSTER.replace('65530', '262144'));

    await card('Differences').locator('ins', { hasText: '262144' }).waitFor();
    expect(await card('Differences').locator('del').innerText()).toContain('65530');
    expect(await card('Differences').innerText()).toContain('cluster.yaml:17');
    await inspect('plan');
  });

  test('a broken file is reported with its line, above the last valid one', async () => {
    const before = readFileSync(sandbox.path('cluster.yaml'), 'utf8');
    appendFileSync(sandbox.path('cluster.yaml'), 'nodez: {}\n');

    await see(/The last valid file is shown: .*cluster\.yaml/);
    expect(await card('Differences').count()).toBe(1);
    writeFileSync(sandbox.path('cluster.yaml'), before);
  });

  test('a network boot is a timeline that says where a machine has stopped', async () => {
    await go('clusters/home/boots');
    await see('No machine has booted');
    const journal = createFileJournal(`${simulator.world}.state`);
    const steps = [
      'asked',
      'has-address',
      'has-ipxe',
      'told-talos',
      'has-kernel',
      'has-image',
      'has-config',
      'installed',
    ];

    for (const [node, count] of [
      ['cp-1', 8],
      ['w-1', 3],
    ] as const)
      for (const [seq, step] of steps.slice(0, count).entries()) {
        const record = {
          kind: 'boot-step',
          time: Date.now() - 3_600_000 + seq ** 2 * 2_000,
          step,
          node,
          isFirst: seq === 0,
        };
        await journal.append('home', { v: 1, runId: 'netboot-machines', seq, ...record });
      }

    await see('it has loaded iPXE, but has not requested its boot script');
    await see('runs from its disk');
    expect(await page.locator('.track i').count()).toBe(11);
    await inspect('boots');
  });

  test('a new backup appears beside the certificates', async () => {
    await go('clusters/home/protection');
    await see('There is no backup');
    await see('The cluster file schedules no backup.');
    const backup = await sandbox.run(['backup', '--plaintext', '--world', simulator.world]);
    expect(backup.stderr + backup.stdout).toContain('Saved');

    await card('Backups')
      .getByText(/home-.*\.tar/)
      .waitFor();
    expect(await page.locator('main').innerText()).not.toContain('bundle');

    await inspect('protection');
    await fold('Valid certificates').getByText('Valid certificates').click();
    expect(await fold('Valid certificates').innerText()).toMatch(/CA\s+bundle\s+valid\s+in \d+ years/);
  });

  test('the keyboard alone pages and filters 1,000 nodes, and opens one', async () => {
    await go('nodes');
    await see('1–50 of 1,002');
    await inspect('nodes');

    await page.getByRole('button', { name: 'Next' }).press('Enter');
    await see('51–100 of 1,002');
    expect(await page.locator('tbody tr').count()).toBe(50);

    await page.keyboard.press('/');
    await page.keyboard.type('control -large');
    await see('1–1 of 1');
    for (const key of ['Tab', 'Tab', 'Enter']) await page.keyboard.press(key);
    await page.getByRole('heading', { name: 'home / cp-1' }).waitFor();
  });

  test('the colours follow the system, unless the reader chooses', async () => {
    const background = () => page.evaluate('getComputedStyle(document.body).backgroundColor');
    const light = await background();
    await page.emulateMedia({ colorScheme: 'dark' });
    expect(await background()).not.toBe(light);

    await page.getByLabel('Theme').selectOption('light');
    await page.locator('html[data-theme=light]').waitFor();
    expect(await background()).toBe(light);
  });

  test('the page says when Ichor has stopped; it has asked no other host, and has never put the token into a URL', async () => {
    ui.process.kill('SIGINT');

    expect((await ui.ended).code).toBe(0);
    await see('Ichor is unreachable.');
    const [origin = '', token = ''] = link.split('#token=');
    expect(tab.requests.filter((url) => !url.startsWith(origin) || url.replace(/#.*/, '').includes(token))).toEqual([]);
    expect(tab.faults).toEqual([]);
  });

  test('a rehearsal with --ui shows its bring-up, and stays until it is stopped', async () => {
    writeFileSync(
      sandbox.path('demo.yaml'),
      CLUSTER.replace('secrets.yaml', 'none.sops.yaml').replace(/  w-1:[^]*/, ''),
    );
    const demo = sandbox.start(['rehearse', 'demo.yaml', '--ui', '--speed', '30']);
    onTestFinished(() => void demo.process.kill());
    await demo.waitFor('Web view: ');
    link = linkIn(demo.output());
    await page.goto(link);

    await card('Nodes').waitFor();
    await page.locator('.title').getByText('healthy').waitFor();
    await go('clusters/home/runs');
    await card('Runs')
      .getByRole('row', { name: /Create the cluster .* ichor rehearse done/ })
      .waitFor();
    await demo.waitFor('until Ctrl-C');
    demo.process.kill('SIGINT');
    expect((await demo.ended).code).toBe(0);
  });
});
