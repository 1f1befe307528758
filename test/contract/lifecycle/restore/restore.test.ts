/** `ichor restore` on simulated machines: from each state of the cluster, and what it refuses before any wipe. */
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { describe, expect, test } from 'vitest';
import type { SnapshotContents } from '../../../../src/backup/contents.ts';
import type { DatabaseFile } from '../../../../src/backup/database-file.ts';
import { once } from '../../../../src/base/once.ts';
import { outcomeOf } from '../../../../src/lifecycle/core/step/step-kind.ts';
import { recover, restore } from '../../../../src/lifecycle/restore/restore-operation.ts';
import { broughtUp, edited, FILE, line } from '../../../support/edited-cluster.ts';
import type { WorldOptions } from '../../../support/example-world.ts';
import { objectsWithData } from '../../../support/pods-with-data.ts';
import { createMemoryDatabaseFile } from '../../../support/memory-store.ts';

const TEXT = FILE + line('cp-2', 12) + line('cp-3', 13) + line('w-2', 22);
const saved = once(() => broughtUp(TEXT));
const SET_BACK = ['overwrite:etcd', 'erase:cp-1'];

/** `secrets`: the data of those that kube-system has at the time of the backup. */
async function backedUp(
  options: WorldOptions,
  secrets: Record<string, object> = {},
  operation: typeof recover = restore,
  text = TEXT,
) {
  const copies: Buffer[] = [];
  const save = async (chunks: AsyncIterable<Uint8Array>) => `copy-${copies.push(await buffer(Readable.from(chunks)))}`;
  const world = await edited(text, { snapshots: { save }, ...options }, text === TEXT ? saved : () => broughtUp(text));

  for (const [name, data] of Object.entries(secrets))
    world.put(`/api/v1/namespaces/kube-system/secrets/${name}`, {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name, namespace: 'kube-system' },
      data,
    });

  const file = createMemoryDatabaseFile('saved.db');
  await world.ask('cp-1', (session) => file.save(session.etcdSnapshot({})));

  if (operation === recover) {
    for (const name of ['cp-2', 'cp-3']) world.simulation.fault(name, { kind: 'dead' });
    await world.clock.advance(30_000);
  }

  const called = (method: string) =>
    world.simulation.names.filter((name) => world.simulation.faults.calls.has(`${name} ${method}`)).toSorted();
  const run = (snapshot: DatabaseFile = file, signal = new AbortController().signal) =>
    world.using((opened) => opened.run(operation({ snapshot }), {}, signal));

  /** The same file, as if it held something else. */
  const holding = (change: (contents: SnapshotContents) => Partial<SnapshotContents>): DatabaseFile => ({
    ...file,
    async look() {
      const look = await file.look();
      return look?.kind === 'whole' ? { ...look, contents: { ...look.contents, ...change(look.contents) } } : look;
    },
  });

  return { world, copies, called, run, holding };
}

test('a healthy cluster is set back with one wipe, after its data is saved, and its workers reboot one at a time', async () => {
  const { world, copies, called, run } = await backedUp({ confirmed: SET_BACK });
  let mostAway = 0;
  world.simulation.onChange(() => {
    const away = world.simulation.inspect().filter(({ name, stage }) => name.startsWith('w') && stage !== 'running');
    mostAway = Math.max(mostAway, away.length);
  });

  const result = await run();

  expect(result.exit, result.message).toBe(0);
  expect(copies).toHaveLength(1);
  expect(['Reset', 'EtcdLeaveCluster', 'Reboot', 'ServiceRestart'].map(called)).toEqual([
    ['cp-1'],
    ['cp-2', 'cp-3'],
    ['cp-2', 'cp-3', 'w-1', 'w-2'],
    ['w-2'],
  ]);
  expect(mostAway).toBe(1);
  expect((await world.plan()).plan.steps).toEqual([]);
});

const UNDISCOVERED = TEXT.replace('network: {', 'network: { discovery: false,');

test.each([
  ['the one with data is spared', TEXT, [], 'cp-2', ''],
  [
    'a consent for the one with data is honoured',
    TEXT,
    ['erase:cp-1'],
    'cp-1',
    '`--confirm erase:cp-2` erases it instead',
  ],
  ['among several consents it loses least', TEXT, ['erase:cp-1', 'erase:cp-3'], 'cp-3', ''],
  ['without discovery it is the endpoint', UNDISCOVERED, [], 'cp-1', 'only at the endpoint'],
])('the erased control plane: %s', async (...[, text, confirmed, erased, said]) => {
  const { world, called, holding } = await backedUp({ confirmed }, {}, restore, text);
  for (const [path, object] of Object.entries(objectsWithData('cp-1'))) world.put(path, object);
  const operation = restore({ snapshot: holding(() => ({})) });
  const { signal } = new AbortController();

  const { plan, note } = await world.using((opened) => opened.preview(operation, signal));
  const result = await world.using((opened) => opened.run(operation, { askConsent: async () => true }, signal));

  expect(result.exit, result.message).toBe(0);
  expect(called('Reset')).toEqual([erased]);
  expect(plan.findings.some(({ rule }) => rule === 'volumes-lost')).toBe(erased === 'cp-1');
  expect(note).toContain(said);
  expect(note?.includes('would lose less')).toBe(said !== '');

  const outages = plan.steps.flatMap((step) => outcomeOf(step).unavailable || []);
  expect([...new Set(outages.map(({ what }) => what))]).toEqual([
    'the Kubernetes API and every pod on the control planes',
    'every pod on each worker',
  ]);
});

test('a cluster without its majority is restored on the survivor, once the lost members are given up', async () => {
  const lose = async (confirmed: readonly string[]) => {
    const own = await backedUp({ confirmed });
    for (const name of ['cp-1', 'cp-3']) own.world.simulation.fault(name, { kind: 'dead' });
    await own.world.clock.advance(30_000);
    return { result: await own.run(), wiped: own.called('Reset') };
  };

  expect(await lose(['erase:cp-2'])).toMatchObject({
    result: { exit: 4, hint: expect.stringContaining('forget:cp-1,forget:cp-3') },
    wiped: [],
  });
  expect(await lose(['erase:cp-2', 'forget:cp-1', 'forget:cp-3'])).toMatchObject({
    result: { exit: 0 },
    wiped: ['cp-2'],
  });
});

test('a restore checks the remaining nodes, and does not wait for the forgotten ones', async () => {
  const { world, run } = await backedUp({ confirmed: ['erase:cp-1', 'forget:cp-2', 'forget:cp-3'] });
  for (const name of ['cp-2', 'cp-3']) world.simulation.fault(name, { kind: 'dead' });
  await world.clock.advance(30_000);

  const { conditions, message } = await run();

  expect(message).toContain('without cp-2, cp-3');
  expect(conditions.filter(({ state }) => state !== 'succeeded' && state !== 'skipped')).toEqual([]);
  expect(conditions.find(({ name }) => name === 'coredns')?.state).toBe('succeeded');

  const checks = world.events.filter(({ kind }) => kind === 'condition').map(({ time }) => time);
  expect((world.events.at(-1)?.time ?? Infinity) - Math.min(...checks)).toBeLessThan(60_000);
});

test.each(['cp-3 EtcdLeaveCluster', 'cp-1 Reset', 'cp-1 Bootstrap'])(
  'a restore that is killed after %s is finished by the same command',
  async (call) => {
    const { world, run } = await backedUp({ confirmed: SET_BACK });
    const stop = new AbortController();
    const unwatch = world.simulation.onChange(() => world.simulation.faults.calls.has(call) && stop.abort());
    expect(await run(undefined, stop.signal)).toMatchObject({ exit: 130 });

    unwatch();
    await world.clock.advance(10 * 60_000);

    const result = await run();

    expect(result.exit, result.message).toBe(0);
    expect(world.simulation.inspect().filter(({ isVoter }) => isVoter)).toHaveLength(3);
  },
);

const withKey =
  (more: object) =>
  ({ secretKeys }: SnapshotContents) => ({ secretKeys: secretKeys.map((key) => ({ ...key, ...more })) });
const OTHER_KEY = { sample: { key: '/registry/secrets/a/b', value: Buffer.alloc(99, 'k8s:enc:secretbox:v1:key2:') } };
const OTHER_CA = { kubernetesCa: '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----' };

describe.each([
  ['restore', restore, SET_BACK],
  ['recover', recover, ['erase:cp-1', 'forget:cp-2', 'forget:cp-3']],
])('%s', (_name, operation, confirmed) => {
  test.each<[string, (contents: SnapshotContents) => Partial<SnapshotContents>, string]>([
    [
      'of another cluster',
      (contents) => ({ ...withKey(OTHER_KEY)(contents), ...OTHER_CA }),
      'is not a backup of this cluster',
    ],
    ['of no Kubernetes', () => ({ kubernetesCa: undefined, secretKeys: [] }), 'not of a Kubernetes cluster'],
    ['under another Secrets key', withKey(OTHER_KEY), 'another key under that name'],
    ['under a key that was dropped', withKey({ name: 'key7' }), 'no key of that name'],
    ['of a newer etcd', () => ({ etcd: '3.7.0' }), 'data of etcd 3.7, and etcd 3.6'],
    ['of an etcd two minors back', () => ({ etcd: '3.4.0' }), 'cannot start on it'],
    ['of a newer Kubernetes', () => ({ kubernetes: 'v1.34.0' }), 'may be unable to read it'],
    ['of a Kubernetes two minors back', () => ({ kubernetes: 'v1.31.0' }), 'skips a minor'],
    ['of a corrupt etcd', () => ({ alarms: ['CORRUPT'] }), 'CORRUPT'],
  ])('a backup %s is refused before anything changes', async (_, change, message) => {
    const { copies, called, run, holding } = await backedUp({ confirmed }, {}, operation);

    expect(await run(holding(change))).toMatchObject({ exit: 4, message: expect.stringContaining(message) });
    expect([copies, called('Reset'), called('EtcdLeaveCluster')]).toEqual([[], [], []]);
  });

  test('a backup from before rotations, an upgrade and a full etcd is restored, and its token and alarm are taken away', async () => {
    const tokens = { 'bootstrap-token-old123': {}, 'bootstrap-token-own456': { expiration: 'MjA0MA==' } };
    const { world, called, run, holding } = await backedUp({ confirmed }, tokens, operation);
    const older = {
      ...OTHER_CA,
      kubernetes: 'v1.32.9',
      etcd: '3.5.0',
      bootstrapTokens: ['old123', 'own456'],
      alarms: ['NOSPACE'],
    };

    const result = await run(holding(() => older));

    expect(result.exit, result.message).toBe(0);
    expect(result.plan?.findings.map(({ rule }) => rule)).toContain('restore-upgrades');
    const left = await world.withKubernetes(({ objects }) => objects.list({ apiVersion: 'v1', plural: 'secrets' }));
    expect(left.map(({ metadata }) => metadata.name).filter((name) => name in tokens)).toEqual([
      'bootstrap-token-own456',
    ]);
    expect(called('EtcdAlarmDisarm')).toEqual(['cp-1']);
    expect(called('Reboot')).toEqual(expect.arrayContaining(['w-1', 'w-2']));
  });

  test('data from the middle of a Kubernetes upgrade fits the control planes that are still behind', async () => {
    const { run, holding } = await backedUp({ confirmed }, {}, operation);

    expect(await run(holding(() => ({ kubernetes: 'v1.34.0', olderKubernetes: 'v1.33.6' })))).toMatchObject({
      exit: 0,
    });
  });

  test('a file that is replaced while a person reads the plan wipes nothing', async () => {
    const { called, run, holding } = await backedUp({ confirmed }, {}, operation);
    const file = holding(() => ({}));
    let revision = 0;
    const look = async () => Object.assign({}, await file.look(), { revision: (revision += 1) });

    expect(await run({ ...file, look })).toMatchObject({ exit: 4, message: expect.stringContaining('has changed') });
    expect(called('Reset')).toEqual([]);
  });

  test('a cluster whose data cannot be saved is not wiped', async () => {
    const snapshots = { save: () => Promise.reject(new Error('the disk is full')) };
    const { called, run } = await backedUp({ confirmed, snapshots }, {}, operation);

    expect(await run()).toMatchObject({ exit: 4, hint: expect.stringContaining('skip:backup/cp-1') });
    expect([called('Reset'), called('EtcdLeaveCluster')]).toEqual([[], []]);
  });
});
