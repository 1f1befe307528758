/** The single executable, alone in a folder: run by an ordinary user, with nothing on the PATH. */
import { chownSync, copyFileSync, realpathSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { specOf } from '../../bench/simulated-cluster.ts';
import { VERSION } from '../../src/cli/version.ts';
import { buildBinary } from '../support/binary.ts';
import { Sandbox, startSimulator } from '../support/cli.ts';

const NOBODY = 65_534;

// The build takes half a minute, so it runs on request, and for each release.
describe.runIf(process.env['ICHOR_TEST_BINARY'] === '1')('the single executable', () => {
  let sandbox: Sandbox;

  beforeAll(async () => {
    sandbox = new Sandbox();
    copyFileSync(await buildBinary(), sandbox.path('ichor'));
    writeFileSync(sandbox.path('cluster.yaml'), `${specOf(1)}scheduling: true\n`);
    await sandbox.writeSecrets();
    const uid = process.getuid?.() === 0 ? NOBODY : undefined;
    if (uid !== undefined)
      for (const name of ['.', 'ichor', 'cluster.yaml', 'secrets.yaml']) chownSync(sandbox.path(name), uid, uid);
    sandbox.program = { command: [sandbox.path('ichor')], uid };
    sandbox.env['PATH'] = sandbox.path('no-programs');
  }, 400_000);
  afterAll(() => sandbox.remove());

  test('prints its own version, and no warning of Node.js', async () => {
    expect(await sandbox.run(['--version'])).toMatchObject({ stdout: expect.stringContaining(VERSION), stderr: '' });
  });

  test('rehearses a cluster', async () => {
    const { code, stderr } = await sandbox.run(['rehearse']);

    expect(code, stderr).toBe(0);
  });

  test('creates a cluster on its simulator, and serves the web view of it', async () => {
    const simulator = await startSimulator(sandbox, 'cluster.yaml', { speed: 60, hasUsualPace: true });
    onTestFinished(async () => void (await simulator.stop()));
    const applied = await sandbox.run(['apply', '--yes', '--world', simulator.world]);
    expect(applied.code, applied.stderr).toBe(0);

    const ui = sandbox.start(['ui', '--listen', '127.0.0.1:0', '--world', simulator.world]);
    onTestFinished(() => void ui.process.kill());
    await ui.waitFor('#token=');
    const [, base, token] = /(http:\S+)#token=(\S+)/.exec(ui.output()) ?? [];
    const get = (path: string) => fetch(`${base}${path}`, { headers: { authorization: `Bearer ${token}` } });

    for (const file of ['', 'app.js', 'app.css', 'icon.svg']) expect((await get(file)).status, file).toBe(200);
    expect(await (await get('api/clusters/bench')).json()).toMatchObject({ nodes: [{ word: 'ready' }] });
  });

  test('names itself in a systemd unit', async () => {
    const { stdout, stderr } = await sandbox.run(['export', 'deployment', '--for', 'systemd']);

    expect(stdout, stderr).toContain(`ExecStart=${realpathSync(sandbox.path('ichor'))} watch`);
  });
});
