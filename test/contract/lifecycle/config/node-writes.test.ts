/** Taints and labels that Talos does not bring onto a Node that is there: `ichor apply` writes them, and nothing else of it. */
import { expect, test } from 'vitest';
import { editNode } from '../../../../src/sim/cluster/node-edit.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';

function world(talos: string, worker: string, options: WorldOptions = {}, role = 'worker'): Promise<OperatorWorld> {
  const text = `
ichor: 1
name: home
endpoint: https://10.0.4.11:6443
talos: ${talos}
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1] }
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.11, mac: "00:23:24:00:00:11", install: { disk: { serial: S11 } } }
  w-1: { role: ${role}, platform: metal, address: 10.0.4.21, mac: "00:23:24:00:00:21", install: { disk: { serial: S21 } }, ${worker} }
`;
  return operatorWorld({ text, path: 'cluster.yaml' }, options);
}

test.each(['v1.13.9', 'v1.14.1'])('%s: taints and labels of a registered worker follow the file', async (talos) => {
  const before = await world(talos, 'taints: { gpu: NoSchedule, old: NoSchedule }');
  await before.apply();
  const foreign = { key: 'example.org/busy', effect: 'NoSchedule' };
  const taints = [{ key: 'gpu', effect: 'NoSchedule' }, { key: 'old', effect: 'NoSchedule' }, foreign];
  editNode(before.simulation, 'w-1', { metadata: { labels: { tier: 'db' } } }, 'kubectl-label');
  editNode(before.simulation, 'w-1', { spec: { taints } }, 'operator');
  const after = await world(talos, 'labels: { tier: web }, taints: { gpu: "a:NoSchedule" }', { inside: before });

  const { plan } = await after.plan();
  const result = await after.apply();
  const [node] = (await after.kubernetesNodes()).filter(({ name }) => name === 'w-1');

  expect(plan.steps.map(({ id, args }) => [id, args['changes']])).toEqual([
    ['write-node/w-1', ['taint gpu=a:NoSchedule', 'without taint old']],
    // Talos does not change a label that somebody has set: that is seen, and written, in the next round.
    ['change-config/w-1', [expect.stringContaining('tier')]],
  ]);
  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [] } });
  expect(node?.labels['tier']).toBe('web');
  expect(node?.taints).toEqual([foreign, { key: 'gpu', value: 'a', effect: 'NoSchedule' }]);
  expect(node?.writers['taints']).toMatchObject({ manager: 'ichor' });
});

test('a taint that came to a running worker goes when the file has it no more', async () => {
  const plain = await world('v1.13.9', 'labels: {}');
  await plain.apply();
  const tainted = await world('v1.13.9', 'taints: { later: "x:PreferNoSchedule" }', { inside: plain });
  const worker = async () => (await plain.kubernetesNodes()).find(({ name }) => name === 'w-1');

  await tainted.apply();
  const meanwhile = await worker();
  const result = await plain.apply();

  expect(meanwhile?.taints).toEqual([{ key: 'later', value: 'x', effect: 'PreferNoSchedule' }]);
  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], findings: [] } });
  expect((await worker())?.taints).toEqual([]);
  expect((await worker())?.annotations).not.toHaveProperty(['ichor.dev/owned-taints']);
});

test('a node with another role in the file gets no step, and the way out', async () => {
  const before = await world('v1.13.9', 'labels: {}');
  await before.apply();
  const after = await world('v1.13.9', 'labels: {}', { inside: before }, 'controlplane');

  const result = await after.apply();

  expect(result).toMatchObject({
    exit: 4,
    message: 'w-1 runs as worker, but the file says controlplane: changing a role requires a reset',
    hint: expect.stringContaining('ichor reset w-1'),
    outcomes: [],
    plan: { differences: [] },
  });
});
