/** The built program takes a single node through its life, over sockets. Plain `npm test` runs this, so it stays short. */
import { writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { generateIdentity } from '../../src/secrets/age.ts';
import { Sandbox, startSimulator } from '../support/cli.ts';
import { homeCluster } from '../support/home-cluster.ts';

test('a node is installed, changed, upgraded, backed up and restored, and then matches its file', async () => {
  const sandbox = new Sandbox();
  onTestFinished(() => sandbox.remove());
  const { identity, recipient } = await generateIdentity();
  const file = homeCluster({ controlPlanes: 1, more: `backup: { recipients: [${recipient}] }\n` });
  writeFileSync(sandbox.path('cluster.yaml'), file.replace('v1.13.9', 'v1.13.8').replace('v1.36.3', 'v1.36.2'));
  await sandbox.writeSecrets();
  const simulator = await startSimulator(sandbox, 'cluster.yaml', { speed: 240 });
  onTestFinished(async () => void (await simulator.stop()));
  const ichor = async (words: string, exitCode = 0): Promise<string> => {
    const env = { ICHOR_WORLD: simulator.world, SOPS_AGE_KEY: identity };
    const { code, stdout, stderr } = await sandbox.run(words.split(' '), env);
    expect(code, `ichor ${words}\n${stdout}${stderr}`).toBe(exitCode);
    return stdout;
  };

  await ichor('apply --yes --plaintext');
  writeFileSync(sandbox.path('cluster.yaml'), `${file}patches: [{ machine: { sysctls: { vm.swappiness: "10" } } }]\n`);
  expect(await ichor('plan', 2)).toContain('vm.swappiness');

  await ichor('apply --yes --confirm reboot:cp-1');
  const { location } = JSON.parse(await ichor('backup --output json'));
  await ichor(`restore ${location} --yes --confirm overwrite:etcd,erase:cp-1`);

  expect(await ichor('plan')).toContain('Nothing to do');
  expect(await ichor('status')).toMatch(/cp-1 .*v1\.13\.9/);
  expect((await simulator.inspect()).calls).toMatchObject({ 'cp-1 Bootstrap': 2, 'cp-1 EtcdRecover': 1 });
});
