/** What can be changed while a node is dead, and what the views say when too many are. */
import { expect, test } from 'vitest';
import { simulatedLab } from '../../support/simulated-lab.ts';
import { configOf } from '../../talos/lab/facts.ts';
import type { Lab } from '../../talos/lab/lab.ts';

const KUBELET = { machine: { kubelet: { extraConfig: { maxPods: 150 } } } };
const LOGIN = { machine: { registries: { config: { 'registry.test': { auth: { username: 'puller' } } } } } };

async function kill(lab: Lab, ...nodes: readonly string[]): Promise<void> {
  for (const node of nodes) await lab.machines.erase(node, []);
  await lab.wait(90_000);
}

test.each([
  { dead: 'cp-3', controlPlanes: 3, workers: 1 },
  { dead: 'w-1', controlPlanes: 1, workers: 3 },
])('kubelet and registry settings reach the others in turns while $dead is dead', async ({ dead, ...shape }) => {
  const { lab } = await simulatedLab({ ...shape, talos: '1.14.1' });
  const plain = lab.file;
  const living = lab.nodes.filter((node) => node !== dead);
  lab.edit((file) => file.patches.push({ machine: { sysctls: { 'vm.max_map_count': '262144' } } }));
  await lab.ichor('apply --yes');
  await kill(lab, dead);
  lab.edit((file) => file.patches.push(KUBELET, LOGIN), plain);

  const plan = (await lab.ichor('plan', 2)).text.replaceAll(/\s+/g, ' ');
  expect(plan).toContain(`ichor apply --node ${living.join(',')}`);
  expect(plan).toContain(`ichor remove ${dead}`);

  const { events } = await lab.ichor(`apply --yes --node ${living.join(',')}`);
  const turns = events.filter(({ kind, step }) => /^step-(started|done)$/.test(kind) && step?.startsWith('change-'));
  expect(turns.map(({ kind }) => `${kind} `).join('')).toMatch(/^(step-started step-done ){3,}$/);

  for (const node of living) expect(await configOf(lab, node)).toContain('maxPods: 150');
  for (const node of living) expect(await configOf(lab, node)).toContain('puller');

  await lab.machines.start(dead);
  await lab.ichor('apply --yes');
  expect(await configOf(lab, dead)).toContain('maxPods: 150');
  expect(await configOf(lab, dead)).not.toContain('vm.max_map_count');
  await lab.ichor('plan');
});

test('whatever could cost the quorum or the API waits for a dead control plane, even with consent', async () => {
  const { lab } = await simulatedLab({ controlPlanes: 3 });
  const plain = lab.file;
  const before = await configOf(lab, 'cp-1');
  await kill(lab, 'cp-3');

  for (const patch of [
    // Talos 1.13 needs a reboot for it.
    LOGIN,
    { cluster: { etcd: { extraArgs: { 'election-timeout': '2000' } } } },
    { cluster: { apiServer: { extraArgs: { 'event-ttl': '2h' } } } },
    {
      apiVersion: 'v1alpha1',
      kind: 'NetworkRuleConfig',
      name: 'metrics',
      portSelector: { ports: [9100], protocol: 'tcp' },
      ingress: [{ subnet: '10.0.0.0/8' }],
    },
  ]) {
    lab.edit((file) => file.patches.push(patch), plain);

    const { text } = await lab.ichor('apply --yes --node cp-1,cp-2 --confirm reboot:cp-1,reboot:cp-2', 2);

    expect(text).toContain('until cp-3 is back');
    expect(await configOf(lab, 'cp-1')).toBe(before);
  }
});

test('status and the doctor begin with a lost quorum, and advise no replacement', async () => {
  const { lab } = await simulatedLab({ controlPlanes: 3 });
  await kill(lab, 'cp-2', 'cp-3');

  for (const command of ['status', 'doctor']) {
    const { text } = await lab.ichor(command, 3);

    expect(text).toMatch(/^\S+: (degraded, )?etcd has no quorum: 1 more control plane must return/m);
    expect(text).not.toContain('replace');
  }
});
