/** Every plan that erases Longhorn's replicas says where they are. Here they are on EPHEMERAL, beside a volume that Longhorn does not use. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import type { Operation } from '../../../../src/lifecycle/core/runner/operation.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { createMemoryDatabaseFile } from '../../../support/memory-store.ts';
import { saveWorld } from '../../../support/saved-world.ts';

const VOLUME = 'volumes: { longhorn-data: { disk: nvme, size: 40GB } }';
const FILE = `${fileOf({ controlPlanes: 3, workers: 1 }).replaceAll(/^ {4}role: .*\n/gm, `$&    ${VOLUME}\n`)}scheduling: true
features: { longhorn: { install: true } }
`;
const place = (node: string): string =>
  `${node}: Longhorn keeps its replicas in /var/lib/longhorn, on EPHEMERAL, and they are wiped`;
const PLANES = ['cp-1', 'cp-2', 'cp-3'];

const installed = once(async () => {
  const world = await operatorWorld(FILE);
  const result = await world.apply();
  expect(result.exit, result.message).toBe(0);
  return saveWorld(world);
});
const open = async (): Promise<OperatorWorld> => operatorWorld(FILE, { inside: (await installed())() });

/** Adds a volume with a complete replica on each of the nodes. */
async function addVolume(world: OperatorWorld, nodes: readonly string[]): Promise<void> {
  for (const kind of ['Volume', 'Replica']) {
    const plural = `${kind.toLowerCase()}s`;
    const versions = [{ name: 'v1beta2', served: true, storage: true }];
    world.put(`/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${plural}.longhorn.io`, {
      metadata: { name: `${plural}.longhorn.io` },
      spec: { group: 'longhorn.io', scope: 'Namespaced', names: { kind, plural }, versions },
    });
  }

  await world.clock.advance(10_000);
  const put = (kind: string, name: string, spec: object) => {
    const metadata = { name, namespace: 'longhorn-system' };
    const object = { apiVersion: 'longhorn.io/v1beta2', kind, metadata, spec };
    const address = { apiVersion: object.apiVersion, plural: `${kind.toLowerCase()}s`, ...metadata };
    return world.withKubernetes(({ objects }) => objects.apply(address, object, { manager: 'test', force: true }));
  };
  const replica = { volumeName: 'photos', diskPath: '/var/lib/longhorn/', healthyAt: '2026-01-01T00:00:00Z' };
  await put('Volume', 'photos', {});
  for (const nodeID of nodes) await put('Replica', `photos-${nodeID}`, { ...replica, nodeID });
}

async function said(world: OperatorWorld, operation: Operation) {
  const request = { approve: async () => false };
  const { plan, message } = await world.using((opened) => opened.run(operation, request, new AbortController().signal));
  const of = (id: string) =>
    (plan ?? expect.unreachable(message)).findings.flatMap((one) => (one.rule === id ? one.message : [])).toSorted();
  return { places: of('replicas-wiped'), lost: of('volumes-lost').filter((text) => text.includes('last complete')) };
}

const reset = (...what: string[]) => operations.reset({ node: 'w-1', what, graceful: false, off: false });

test.each<[string, Operation, readonly string[]]>([
  ['rebuild', operations.rebuildAll(), [...PLANES, 'w-1']],
  ['destroy', operations.destroyAll(), [...PLANES, 'w-1']],
  ['rebuild --node', operations.rebuild({ node: 'w-1' }), ['w-1']],
  ['destroy --node', operations.destroy({ node: 'w-1' }), ['w-1']],
  ['reset', reset(), ['w-1']],
  ['reset system-disk', reset('system-disk'), ['w-1']],
  ['wipe EPHEMERAL', operations.wipe({ node: 'w-1', volume: 'EPHEMERAL' }), ['w-1']],
  ['a reset of the unused volume', reset('longhorn-data'), []],
])('%s names the place of the replicas that it erases', async (_, operation, nodes) => {
  expect(await said(await open(), operation)).toEqual({ places: nodes.map(place), lost: [] });
});

test.each([
  [PLANES, [], 0],
  [PLANES, ['cp-2', 'cp-3'], 0],
  [['cp-1'], ['cp-2', 'cp-3'], 1],
])('a restore with replicas on %j and %j dead names their place, and %i lost volumes', async (nodes, dead, lost) => {
  const world = await open();
  const snapshot = createMemoryDatabaseFile('saved.db');
  await world.ask('cp-1', (session) => snapshot.save(session.etcdSnapshot({})));
  await addVolume(world, nodes);
  for (const name of dead) world.simulation.fault(name, { kind: 'dead' });
  await world.clock.advance(30_000);

  expect(await said(world, operations.restore({ snapshot }))).toEqual({
    places: [place('cp-1')],
    lost: Array.from({ length: lost }, () => expect.stringContaining('photos')),
  });
});

test('a restore that must wipe every member names the volume whose replicas are all on them', async () => {
  const world = await open();
  const snapshot = createMemoryDatabaseFile('saved.db');
  await world.ask('cp-1', (session) => snapshot.save(session.etcdSnapshot({})));
  await addVolume(world, PLANES);
  world.simulation.fault('cp-1', { kind: 'etcd-size', fileBytes: 2.4e9, usedBytes: 1e8 });
  await world.clock.advance(60_000);

  expect(await said(world, operations.restore({ snapshot }))).toEqual({
    places: PLANES.map(place),
    lost: [expect.stringContaining('photos')],
  });
});

test.each([
  [[], 1],
  [['w-1'], 0],
])('a rebuild that keeps %j names %i volumes that lose their replicas on several nodes', async (keep, count) => {
  const world = await open();
  await addVolume(world, ['cp-1', 'cp-2', 'w-1']);

  expect((await said(world, operations.rebuildAll({ keep }))).lost).toHaveLength(count);
});

test('a change that wipes one node after another names the volume whose replicas are all on them', async () => {
  const inside = await open();
  await addVolume(inside, ['cp-1', 'w-1']);
  const smaller = FILE.replaceAll('volumes: { ', '$&EPHEMERAL: { maxSize: 30GiB }, ');
  const world = await operatorWorld(smaller, {
    inside,
    confirmed: [...PLANES, 'w-1'].map((name) => `erase:${name}/EPHEMERAL`),
  });

  expect(await said(world, operations.apply())).toEqual({
    places: [...PLANES, 'w-1'].map(place),
    lost: [expect.stringContaining('photos')],
  });
});
