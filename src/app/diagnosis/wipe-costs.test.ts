import { expect, test } from 'vitest';
import { evidenceWith, problem, type Draft } from '../../../test/support/doctor-evidence.ts';
import { objectsWithData } from '../../../test/support/pods-with-data.ts';
import { withWipeCosts } from './wipe-costs.ts';

const CRASHING = evidenceWith(problem('crash', 'kubelet keeps crashing: exit code 2', 'kubelet'));
const refuse = () => Promise.reject(new Error('refused'));

function costsOf(evidence: Draft, list: (kind: { plural: string }) => Promise<unknown>) {
  const observation: Draft = { nodes: [], kubernetes: { kind: 'unread' } };
  const session: Draft = { nodes: async () => [], objects: { list } };
  return withWipeCosts(evidence, observation, session, new AbortController().signal);
}

test.each([
  ['w-1', ['kube-system/pinned']],
  ['cp-1', []],
])('with a claim on %s, a wipe of the failing w-1 erases %j', async (host, erased) => {
  const volume = objectsWithData(host)['/api/v1/persistentvolumes/pinned'];

  const { nodes } = await costsOf(CRASHING, async ({ plural }) => (plural === 'persistentvolumes' ? [volume] : []));

  expect(nodes.map(({ dataOnEphemeral }) => dataOnEphemeral)).toEqual([undefined, undefined, undefined, erased]);
});

test('claims that cannot be listed stay unknown', async () => {
  expect(await costsOf(CRASHING, refuse)).toEqual({ ...CRASHING, unread: ['Kubernetes: PVCs: refused'] });
});

test('a healthy cluster is not asked for its claims', async () => {
  expect((await costsOf(evidenceWith(), refuse)).unread).toEqual([]);
});
