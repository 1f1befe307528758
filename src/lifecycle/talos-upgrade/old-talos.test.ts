/** The simulator starts at Talos 1.11, so these plans come from its observation with other versions written in. */
import { expect, test } from 'vitest';
import { broughtUp, edited, FILE, line } from '../../../test/support/edited-cluster.ts';
import { once } from '../../base/once.ts';
import { read, valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { converge } from '../apply/converge-operation.ts';
import { planCluster } from '../apply/planner.ts';
import type { PlanInput } from '../core/step/draft.ts';

const TEXT = FILE.replace('v1.12.11', 'v1.11.6').replace('v1.33.6', 'v1.30.14') + line('cp-2', 12) + line('cp-3', 13);

const observed = once(async () => {
  const world = await edited(TEXT, {}, () => broughtUp(TEXT));
  const inputs: PlanInput[] = [];
  const plan = (input: PlanInput) => {
    inputs.push(input);
    return planCluster(input);
  };
  await world.using((opened) => opened.run({ ...converge(), plan }, {}, new AbortController().signal));

  return inputs[0] ?? expect.unreachable();
});

/** A state is a Talos version, optionally with a pinned etcd version, or `blank`. */
function inState(seen: NodeObservation, state: string): NodeObservation {
  if (state === 'blank') return { ...seen, reached: { kind: 'maintenance', address: '10.0.4.13' } };

  const [talos = '', etcd] = state.split(' ');
  const kinds = valueOf(seen.facts.configKinds) ?? expect.unreachable();
  const configKinds = read(
    { ...kinds, etcd: { args: [], ...(etcd && { image: `registry.k8s.io/etcd:${etcd}` }) } },
    'test',
  );

  return { ...seen, facts: { ...seen.facts, talos: read(talos, 'test'), configKinds } };
}

async function planWith(others: string, third: string) {
  const input = await observed();
  const nodes = input.observation.nodes.map((seen) => inState(seen, seen.node === 'cp-3' ? third : others));
  const { steps, findings } = planCluster({ ...input, observation: { ...input.observation, nodes } });
  const upgrades = steps.filter(({ id }) => id.startsWith('upgrade/cp'));

  return {
    upgrades: upgrades.map(({ node, args }) => `${node} ${String(args['talos'])}`).toSorted(),
    errors: findings.filter(({ rule }) => rule.endsWith('-too-old')),
  };
}

const all = (text: string) => ['cp-1', 'cp-2', 'cp-3'].map((node) => `${node} ${text}`);

test.each([
  ['v1.7.7', 'v1.7.7', [], [...all('talos-too-old'), 'w-1 talos-too-old']],
  ['v1.8.4', 'v1.7.7', [], ['cp-3 talos-too-old']],
  ['v1.8.0', 'v1.8.0', all('v1.9.6'), []],
  ['v1.10.3', 'v1.10.3', all('v1.10.9'), []],
  ['v1.10.9', 'v1.10.8', ['cp-3 v1.10.9'], []],
  ['v1.10.9', 'v1.10.9 v3.5.26', all('v1.11.6'), []],
  ['v1.10.9', 'v1.10.9 v3.5.21', [], all('etcd-too-old')],
  ['v1.10.3', 'blank', [], ['cp-3 etcd-too-old']],
])('with nodes at %s and cp-3 at %s, the upgrades are %j', async (others, third, upgrades, errors) => {
  const plan = await planWith(others, third);

  expect(plan.upgrades).toEqual(upgrades);
  expect(plan.errors.map(({ node, rule }) => `${node} ${rule}`).toSorted()).toEqual(errors);
});

test('the commands for an old node keep EPHEMERAL until Talos does so by itself', async () => {
  const { errors } = await planWith('v1.6.2', 'v1.6.2');

  const preserving = errors[0]?.hint?.split('\n').filter((text) => text.includes('--preserve'));

  expect(preserving?.map((text) => text.split(':').at(-1))).toEqual(['v1.7.7', 'v1.8.4']);
});
