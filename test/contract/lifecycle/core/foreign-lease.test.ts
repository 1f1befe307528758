/** Another run's Lease × every operation of the registry, and the Leases that must block nobody. */
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { anyOperation, OPERATION_NAMES, runConsenting } from '../../../support/any-operation.ts';
import { broughtUp } from '../../../support/edited-cluster.ts';
import { activeText, operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { homeCluster } from '../../../support/home-cluster.ts';

type Name = (typeof OPERATION_NAMES)[number];

const TEXT = homeCluster({ workers: 1 }).replaceAll(
  /address: 10\.0\.4\.(\d+),/g,
  '$& power: { redfish: { address: 10.0.9.$1 } },',
);
const PLACE = { namespace: 'kube-system', name: 'ichor' };
const HOUR = 3_600_000;
const up = once(() => broughtUp(TEXT));

const withSysctl = (value: string): string =>
  `${TEXT}patches: [{ machine: { sysctls: { fs.file-max: "${value}" } } }]\n`;
const open = async (options: WorldOptions = {}) =>
  operatorWorld(withSysctl('1111'), { inside: (await up())(), ...options });
const snapshotOf = (world: OperatorWorld) => world.ask('cp-1', (session) => buffer(session.etcdSnapshot({})));
const leaseOf = (world: OperatorWorld) => world.withKubernetes((session) => session.lease(PLACE));
const run = (world: OperatorWorld, name: Name, snapshot = Buffer.alloc(0)) =>
  runConsenting(world, anyOperation(name, 'w-1', snapshot), new AbortController().signal);

async function putLease(world: OperatorWorld, ageMs = 0): Promise<void> {
  const at = world.clock.now() - ageMs;
  const terms = { holder: 'a colleague', durationMs: HOUR, acquiredAt: at, renewedAt: at, transitions: 0 };
  await world.withKubernetes((session) => session.writeLease({ place: PLACE, before: undefined, terms }));
}

/** The operations that go ahead, each in the state that it repairs. */
const EXCEPTIONS: Partial<Record<Name, (world: OperatorWorld) => void>> = {
  // The holder may be waiting for this machine.
  powerOn: ({ simulation }) => simulation.power('w-1', 'off'),
  // In these two states nobody can renew a Lease.
  clearAlarms: ({ simulation }) => simulation.fault('cp-1', { kind: 'etcd-size', fileBytes: 2.4e9, usedBytes: 1e8 }),
  recover: ({ simulation }) => ['cp-2', 'cp-3'].forEach((node) => simulation.fault(node, { kind: 'dead' })),
};

test.each(OPERATION_NAMES.filter((name) => !(name in EXCEPTIONS)))(
  '%s names the holder, gives up, and starts no step',
  async (name) => {
    const world = await open({ rotates: name === 'rotate' ? 'talos-ca' : undefined });
    const snapshot = await snapshotOf(world);
    await putLease(world);
    const objects = (): string => JSON.stringify(world.simulation.view('cp-1').cluster?.kubernetes.written);
    const before = objects();
    const since = world.clock.now();

    const result = await run(world, name, snapshot);

    expect(result).toMatchObject({ exit: 4, message: expect.stringContaining('locked by a colleague'), outcomes: [] });
    expect(world.events.filter(({ kind }) => kind.startsWith('step-'))).toMatchObject([
      { message: expect.stringContaining('waiting for a colleague') },
    ]);
    expect(world.clock.now() - since).toBeLessThan(90_000);
    expect([world.changes(), objects()]).toEqual([[], before]);
  },
);

test.each(Object.keys(EXCEPTIONS) as Name[])('%s is a repair that no Lease holds up', async (name) => {
  const world = await open();
  await putLease(world);
  const snapshot = await snapshotOf(world);
  EXCEPTIONS[name]?.(world);
  await world.clock.advance(60_000);

  const result = await run(world, name, snapshot);

  expect(result.exit, result.message).toBe(0);
  expect(result.outcomes).toContainEqual(expect.objectContaining({ kind: 'done' }));
});

test('the Node of a dead machine is not removed under a foreign Lease', async () => {
  const world = await open({ confirmed: ['forget:w-1'] });
  world.simulation.fault('w-1', { kind: 'dead' });
  await world.clock.advance(5 * 60_000);
  await putLease(world);

  expect((await run(world, 'remove')).message).toContain('a colleague');
  expect(await world.kubernetesNodes()).toHaveLength(4);
});

test('a restore takes over an expired Lease, and the Lease that the backup brings back', async () => {
  const world = await open();
  await putLease(world);
  const snapshot = await snapshotOf(world);
  const lease = await leaseOf(world);
  await world.withKubernetes(async (session) => lease && session.deleteLease(PLACE, lease));
  await putLease(world, 2 * HOUR);

  const result = await run(world, 'restore', snapshot);

  expect(result.exit, result.message).toBe(0);
  expect(await leaseOf(world)).toBeUndefined();
});

test('of two runs with different values, one is in effect and the other names it', async () => {
  const one = await open({ computer: 'one' });
  const two = await operatorWorld(withSysctl('2222'), { inside: one, computer: 'two' });

  const results = await Promise.all([one.apply(), two.apply()]);

  expect(results.map(({ exit }) => exit).toSorted()).toEqual([0, 4]);
  const [winner, value] = results[0].exit === 0 ? ['one', '"1111"'] : ['two', '"2222"'];
  expect(results.find(({ exit }) => exit === 4)?.message).toContain(`on ${winner}`);
  for (const { name } of one.cluster.nodes) expect(await activeText(one, name)).toContain(value);
});

test('a bring-up takes the Lease as soon as Kubernetes answers, and releases it at the end', async () => {
  const world = await operatorWorld({ controlPlanes: 1, workers: 0 });
  let wasHeld = false;
  world.simulation.onChange(() => {
    const written = world.simulation.view('cp-1').cluster?.kubernetes.written ?? {};
    wasHeld ||= Object.keys(written).some((key) => key.includes('lease'));
  });

  expect(await world.apply()).toMatchObject({ exit: 0 });
  expect([wasHeld, await leaseOf(world)]).toEqual([true, undefined]);
});
