/** `ichor recover` and the snapshots that it depends on: no node is wiped before what replaces its data is verified. */
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import type { DatabaseFile } from '../../../../src/backup/database-file.ts';
import { verifySnapshot } from '../../../../src/backup/verify-snapshot.ts';
import { once } from '../../../../src/base/once.ts';
import { broughtUp, edited, FILE, line } from '../../../support/edited-cluster.ts';
import { operatorWorld } from '../../../support/example-world.ts';
import { createMemoryDatabaseFile, createMemorySnapshots } from '../../../support/memory-store.ts';
import { addSpareMachine } from '../../../support/spare-machine.ts';
import { inspectDatabases, saveNewestDatabase } from '../../../../src/lifecycle/core/precautions/save-database.ts';
import type { RunDeps } from '../../../../src/lifecycle/core/runner/operation.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';

const THREE = FILE + line('cp-2', 12) + line('cp-3', 13);
const PLANES = ['cp-1', 'cp-2', 'cp-3'];
const ERASED = PLANES.map((name) => `erase:${name}`);
const three = once(() => broughtUp(THREE));
const endsEarly = (method: string, machine = 'cp-1') =>
  ({ machine, method, fault: { kind: 'end-stream', afterMessages: 9 } }) as const;
const bytesOf = (chunks: AsyncIterable<Uint8Array>) => buffer(Readable.from(chunks));

function memorySnapshots() {
  const snapshots = createMemorySnapshots();
  return { kept: snapshots.kept, snapshots };
}

/** cp-2 and cp-3 are gone. `earlier` is a snapshot from before. */
async function lostMajority(confirmed: readonly string[] = []) {
  const { kept, snapshots } = memorySnapshots();
  const run = await edited(
    THREE,
    { confirmed: [...ERASED, 'forget:cp-2', 'forget:cp-3', ...confirmed], snapshots },
    three,
  );
  const earlier = await run.ask('cp-1', (session) => bytesOf(session.etcdSnapshot({})));
  for (const name of ['cp-2', 'cp-3']) run.simulation.fault(name, { kind: 'dead' });
  await run.clock.advance(30_000);
  const said: string[] = [];
  const recover = (snapshot: DatabaseFile, signal = new AbortController().signal) =>
    run.using((opened) => opened.run(operations.recover({ snapshot }), { onNote: (text) => said.push(text) }, signal));
  const calls = (method: string) => run.simulation.faults.calls.get(`cp-1 ${method}`) ?? 0;

  return { run, earlier, kept, said, recover, calls };
}

test.each([
  ['half copied', (bytes: Buffer) => bytes.subarray(0, 12_288), 'saved.db is truncated'],
  ['changed', (bytes: Buffer) => Buffer.from(bytes).fill(0x41, 13_000, 13_001), 'its checksum does not match'],
  ['no database', () => Buffer.from('text'), 'is not an etcd database'],
])('a snapshot that is %s is refused before any wipe', async (_, spoil, message) => {
  const { earlier, recover, calls } = await lostMajority();

  const result = await recover(createMemoryDatabaseFile('saved.db', spoil(earlier)));

  expect(result).toMatchObject({ exit: 1, message: expect.stringContaining(message) });
  expect(calls('Reset')).toBe(0);
});

test('no second etcd starts beside the running control planes that the file leaves out', async () => {
  const run = await edited(FILE, { askConsent: async () => true }, three);
  const earlier = await run.ask('cp-1', (session) => bytesOf(session.etcdSnapshot({})));
  run.simulation.fault('cp-1', { kind: 'boot-entry', entry: 'reset-maintenance' });
  await run.clock.advance(5 * 60_000);
  const recover = operations.recover({ snapshot: createMemoryDatabaseFile('saved.db', earlier) });

  const result = await run.using((opened) => opened.run(recover, {}, new AbortController().signal));

  expect(result).toMatchObject({ exit: 4, message: expect.stringMatching(/cp-[23]/) });
  expect(run.changes()).toEqual([]);
});

test("when the survivor's snapshot ends early with OK, etcd's own file is saved instead", async () => {
  const { run, recover } = await lostMajority();
  run.simulation.faults.add(endsEarly('EtcdSnapshot'));
  const file = createMemoryDatabaseFile('saved.db');

  const result = await recover(file);

  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(await file.look()).toMatchObject({ kind: 'whole', hasChecksum: false });
  expect(Object.keys(run.simulation.view('cp-1').cluster?.kubernetes.nodes ?? {})).toHaveLength(4);
});

test('a survivor whose database cannot be read is wiped only with a confirmation, and only for another snapshot', async () => {
  const outcomes = [];
  for (const [hasFile, confirmed] of [
    [false, ['skip:backup/cp-1']],
    [true, []],
    [true, ['skip:backup/cp-1']],
  ] as const) {
    const { run, earlier, recover, calls } = await lostMajority(confirmed);
    for (const method of ['EtcdSnapshot', 'Read']) run.simulation.faults.add(endsEarly(method));
    const result = await recover(createMemoryDatabaseFile('saved.db', hasFile ? earlier : undefined));
    outcomes.push({ ...result, resets: calls('Reset') });
  }

  expect(outcomes).toMatchObject([
    { exit: 3, resets: 0, message: expect.stringMatching(/of cp-1 could not be saved .*truncated.*truncated/) },
    { exit: 4, resets: 0, hint: expect.stringContaining('--confirm skip:backup/cp-1') },
    { exit: 0, resets: 1 },
  ]);
});

test("a recovery from an earlier snapshot keeps the survivor's database, and says where", async () => {
  const { earlier, kept, said, recover } = await lostMajority();

  const result = await recover(createMemoryDatabaseFile('saved.db', earlier));

  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(kept.map(({ how }) => how)).toEqual([{ isBeforeRecovery: true }]);
  expect(
    await verifySnapshot(
      kept.map(({ bytes }) => bytes),
      'stream',
    ),
  ).toMatchObject({ kind: 'whole' });
  expect(said).toEqual([expect.stringContaining('without a Lease')]);
  expect(result.saved).toEqual([{ what: 'etcd backup', path: 'copy-1' }]);
});

test.each([
  ['structure', (bytes: Buffer) => bytes.subarray(0, 4096), 'error verifying snapshot: file size too small'],
  ['checksum', (bytes: Buffer) => Buffer.from(bytes).fill(0, bytes.length - 32), 'expected sha256'],
])(
  'a snapshot whose %s Talos refuses ends the run at once, and the next run can take another',
  async (_, spoil, why) => {
    const { run, earlier, recover, calls } = await lostMajority(['skip:backup/cp-1']);
    const good = createMemoryDatabaseFile('saved.db', earlier);
    const since = run.clock.now();

    const refused = await recover({ ...good, read: () => Readable.from([spoil(earlier)]) });

    expect(refused).toMatchObject({ exit: 3, message: expect.stringContaining(why) });
    expect(calls('EtcdRecover')).toBe(1);
    expect(run.clock.now() - since).toBeLessThan(5 * 60_000);
    expect(await recover(good)).toMatchObject({ exit: 0 });
  },
);

test('a recovery that is killed during the wipe and run again at once resets the node only once', async () => {
  const { run, kept, recover, calls } = await lostMajority();
  const file = createMemoryDatabaseFile('saved.db');
  const kill = new AbortController();
  run.simulation.onChange(() => void (run.simulation.view('cp-1').run?.stage === 'resetting' && kill.abort()));

  const killed = await recover(file, kill.signal);
  const result = await recover(file);

  expect(killed.exit).toBe(130);
  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(calls('Reset')).toBe(1);
  expect(kept).toEqual([]);
});

test('a worker that is newer than the snapshot registers again in the same run', async () => {
  const before = await edited(FILE);
  const earlier = await before.ask('cp-1', (session) => bytesOf(session.etcdSnapshot({})));
  const run = await operatorWorld({ text: FILE + line('w-2', 22) }, { inside: before, confirmed: ['erase:cp-1'] });
  addSpareMachine(run, 'w-2', 'w-2');
  expect(await run.apply()).toMatchObject({ exit: 0 });

  await run.work({ verb: 'reset', node: 'cp-1', what: ['EPHEMERAL'], graceful: false, off: false });
  const recover = operations.recover({ snapshot: createMemoryDatabaseFile('saved.db', earlier) });

  const result = await run.using((opened) => opened.run(recover, {}, new AbortController().signal));

  expect(result, result.message).toMatchObject({ exit: 0 });
  expect((await run.kubernetesNodes()).map(({ name }) => name)).toContain('w-2');
  expect((await run.plan()).plan.steps).toEqual([]);
});

test('while the endpoint is a lost control plane, the reboots of the workers are the next step', async () => {
  const run = await edited(THREE, { confirmed: [...ERASED, 'forget:cp-1', 'forget:cp-3'] }, three);
  for (const name of ['cp-1', 'cp-3']) run.simulation.fault(name, { kind: 'dead' });
  await run.clock.advance(30_000);
  const recover = operations.recover({ snapshot: createMemoryDatabaseFile('saved.db') });

  const result = await run.using((opened) => opened.run(recover, {}, new AbortController().signal));

  expect(result, result.message).toMatchObject({ exit: 0, hint: expect.stringContaining('`ichor reboot w-1`') });
  expect(run.changes().filter((call) => call.startsWith('w-1'))).toEqual([]);
});

test('before an upgrade a snapshot that ends early is not kept: another member sends it, or no node is upgraded', async () => {
  const text = THREE.replace('v1.12.11', 'v1.13.9');
  const one = memorySnapshots();
  const all = memorySnapshots();
  const withOne = await edited(text, { snapshots: one.snapshots, confirmed: ['reboot:w-1'] }, three);
  const withAll = await edited(text, { snapshots: all.snapshots, confirmed: ['reboot:w-1'] }, three);
  withOne.simulation.faults.add(endsEarly('EtcdSnapshot'));
  for (const name of PLANES) withAll.simulation.faults.add(endsEarly('EtcdSnapshot', name));

  expect(await withOne.apply()).toMatchObject({ exit: 0 });
  expect(await withAll.apply()).toMatchObject({ exit: 3, message: expect.stringContaining('is truncated') });

  expect(
    await verifySnapshot(
      one.kept.map(({ bytes }) => bytes),
      'stream',
    ),
  ).toMatchObject({ kind: 'whole' });
  expect(all.kept).toEqual([]);
  expect(withAll.changes().filter((call) => call.includes('Upgrade'))).toEqual([]);
});

test.each(PLANES)('of survivors with different revisions, the newest is chosen and saved, here %s', async (newest) => {
  // Simulated members share one database, so each survivor serves a snapshot from another time.
  const world = await edited(THREE, {}, three);
  const databases = new Map<string, Buffer>();

  for (const name of [...PLANES.filter((other) => other !== newest), newest]) {
    world.put(`/api/v1/namespaces/default/configmaps/${name}`, {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name, namespace: 'default' },
    });
    databases.set(name, await world.ask(name, (session) => bytesOf(session.etcdSnapshot({}))));
  }

  const saved: Buffer[] = [];
  const save = async (chunks: AsyncIterable<Uint8Array>) => `copy-${saved.push(await bytesOf(chunks))}`;
  const { signal } = new AbortController();
  const chosen: unknown[] = [];
  const read = async ({ tools }: RunDeps) => {
    const reach: RunDeps['tools']['reach'] = Object.create(tools.reach);
    reach.reach = async (name, ...rest) => {
      const connection = await tools.reach.reach(name, ...rest);
      if (connection.kind === 'closed') return connection;
      const etcdSnapshot = () => Readable.from([databases.get(name)]);
      return { ...connection, session: { ...connection.session, etcdSnapshot } };
    };
    const saving = { nodes: PLANES, reach, save, signal };
    chosen.push((await inspectDatabases(saving, ({ why }) => chosen.push(why)))[0]?.node);
    chosen.push((await saveNewestDatabase(saving, ({ why }) => chosen.push(why)))?.node);
  };

  await world.using((opened) => opened.run({ ...operations.apply(), read }, {}, signal));

  expect(chosen).toEqual([newest, newest]);
  expect(saved.map((bytes) => databases.get(newest)?.equals(bytes))).toEqual([true]);
});
