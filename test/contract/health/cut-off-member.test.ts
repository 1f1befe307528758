/** A member without a leader is no reason to restore while the others have quorum, or while the cluster is shut down on purpose. */
import { expect, onTestFinished, test } from 'vitest';
import { Lab } from '../../talos/lab/lab.ts';
import { openSimulatedBackend } from '../../talos/lab/simulated-backend.ts';

const FALSE_ALARM = /lost quorum|no quorum|ichor restore/;

async function threePlanes() {
  const backend = await openSimulatedBackend(
    { controlPlanes: 3, workers: 0, talos: '1.13.9', kubernetes: '1.34.3' },
    { bootTimeout: Infinity },
  );
  const lab = new Lab(backend, () => {});
  onTestFinished(() => lab.close());
  await lab.bringUp();

  return lab;
}

test('a run, status and the doctor say that one member is cut off', async () => {
  const lab = await threePlanes();
  const closedPort = {
    apiVersion: 'v1alpha1',
    kind: 'NetworkRuleConfig',
    name: 'etcd',
    portSelector: { ports: [2380], protocol: 'tcp' },
    ingress: [{ subnet: '192.0.2.0/24' }],
  };
  lab.edit((file) => Object.assign(file.nodes['cp-3'] ?? {}, { patches: [closedPort] }));
  lab.edit((file) => Object.assign(file, { accept: [{ rule: 'firewall-closes-port', reason: 'to cut it off' }] }));

  const run = lab.start('apply --yes');
  await run.says(/cut off from etcd; cp-1 and cp-2 have quorum/);
  const said = [(await run.stop('SIGKILL')).text];
  for (const command of ['status', 'doctor', 'services cp-3']) said.push((await lab.start(command).ended).text);

  expect(said.join('\n')).not.toMatch(FALSE_ALARM);
  expect(said[1]).toMatch(/cp-3 .* cut off [^]*cp-1 and cp-2 have quorum/);
  expect(said[2]).toContain('cp-3: The etcd member is cut off');
});

test('shutdown --all raises no alarm while the last control plane is slow to stop', async () => {
  const lab = await threePlanes();
  const prompt = { ...lab.machines };
  lab.machines.stop = async (node) => {
    if (node === 'cp-1') await lab.wait(60_000);
    await prompt.stop(node);
  };

  const { text } = await lab.ichor('shutdown --all --yes --confirm stop:lab');

  expect(text).not.toMatch(FALSE_ALARM);
});
