/** etcd from Talos 1.15 on, where controllers manage it: its service is listed late, and it restarts as soon as its settings change. */
import { describe, expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { withoutPrecautions } from '../../../../src/lifecycle/core/plan/plan.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { valueOf } from '../../../../src/observe/facts/observation.ts';
import { leaveEtcdCluster } from '../../../../src/sim/machine/etcd.ts';
import { runOf, updateRun } from '../../../../src/sim/machine/turn.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { broughtUp, edited } from '../../../support/edited-cluster.ts';
import { callsInTurn, operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { createMemoryDatabaseFile } from '../../../support/memory-store.ts';
import { traitsOf } from '../../../../src/lifecycle/core/step/step-kind.ts';

const talos = 'v1.15.0';
const ONE = fileOf({ controlPlanes: 1, talos });
const THREE = fileOf({ controlPlanes: 3, talos });
const one = once(() => broughtUp(ONE));
const three = once(() => broughtUp(THREE));
const { signal } = new AbortController();

function membersOf({ simulation }: OperatorWorld) {
  return simulation.view('cp-1').cluster?.etcd.members ?? [];
}

function votersOf(world: OperatorWorld): number {
  return membersOf(world).filter(({ isUp, isLearner }) => isUp && !isLearner).length;
}

function bootsOf({ simulation }: OperatorWorld): number[] {
  return simulation.names.map((name) => simulation.view(name).machine.boots);
}

/** Runs `apply` until the condition holds, and interrupts it there. */
async function interruptWhen(world: OperatorWorld, condition: () => boolean): Promise<void> {
  const stop = new AbortController();
  const unsubscribe = world.simulation.onChange(() => condition() && stop.abort());

  expect(await world.apply(stop.signal)).toMatchObject({ exit: 130 });
  unsubscribe();
}

describe('a bootstrap', () => {
  test('starts one cluster, although no control plane lists an etcd service before it', async () => {
    const world = await operatorWorld(THREE);
    const listedEarly = new Set<string>();
    world.simulation.onChange(() => {
      if (callsInTurn(world, 'Bootstrap').length > 0) return;
      for (const name of world.simulation.names)
        if (world.simulation.view(name).run?.services['etcd'] !== undefined) listedEarly.add(name);
    });

    expect(await world.apply()).toMatchObject({ exit: 0 });
    expect([...listedEarly]).toEqual([]);
    expect(callsInTurn(world, 'Bootstrap')).toEqual(['cp-1 Bootstrap 1']);
    expect(votersOf(world)).toBe(3);
  });

  test.each([
    ['has not acted on its request yet', {}, 'pending'],
    ['still pulls the image', { etcdPull: 200_000 }, 'handled'],
  ])('is not sent while another control plane %s', async (_, latencies, request) => {
    const world = await operatorWorld(THREE, { latencies });
    const stateOf = (name: string) => world.simulation.view(name).run;
    const allWait = () => world.simulation.names.every((name) => stateOf(name)?.etcd === 'waiting');
    await interruptWhen(world, allWait);
    await world.clock.advance(10_000);

    await world.ask('cp-2', (session) => session.bootstrap({}));
    if (request === 'handled') await world.clock.advance(10_000);
    expect(stateOf('cp-2')?.bootstrapRequest).toBe(request);

    expect(await world.apply()).toMatchObject({ exit: 0 });
    expect(callsInTurn(world, 'Bootstrap')).toEqual(['cp-2 Bootstrap 1']);
    expect(world.births()).toBe(1);
  });

  test('waits for an image that cannot be pulled, and says so', async () => {
    const world = await operatorWorld(ONE);
    world.simulation.fault('cp-1', { kind: 'image-missing', image: 'registry.k8s.io/etcd' });
    world.clock.setTimer(400_000, () => world.simulation.fault('cp-1', { kind: 'heal' }));

    expect(await world.apply()).toMatchObject({ exit: 0 });
    expect(JSON.stringify(world.events)).toMatch(/etcd:\S+ cannot be pulled/);
    expect(callsInTurn(world, 'Bootstrap')).toEqual(['cp-1 Bootstrap 1']);
  });
});

test.each([
  ['absent', undefined],
  ['waiting', 'none'],
  ['starting', 'silent'],
  ['failed', 'silent'],
  ['left', 'none'],
] as const)('a stopped etcd that is %s is observed as %s', async (phase, kind) => {
  const world = await edited(ONE, {}, one);
  world.simulation.act('cp-1', (turn) => {
    const { etcd: _, trustd: __, ...services } = runOf(turn).services;
    updateRun(turn, { etcd: phase, services, lacksTime: true });
  });

  const { observation } = await world.plan();

  expect(observation.nodes.map(({ facts }) => valueOf(facts.etcd)?.kind)).toEqual([kind]);
});

test('a control plane that has left etcd is rebooted, and joins again', async () => {
  const world = await edited(THREE, {}, three);
  world.simulation.act('cp-3', leaveEtcdCluster);

  expect(await world.apply()).toMatchObject({ exit: 0 });
  expect(votersOf(world)).toBe(3);
});

describe('a restore', () => {
  async function backedUp() {
    const confirmed = ['overwrite:etcd', 'erase:cp-1'];
    const world = await edited(THREE, { confirmed }, three);
    const file = createMemoryDatabaseFile('saved.db');
    await world.ask('cp-1', (session) => file.save(session.etcdSnapshot({})));
    const restore = (snapshot = file) =>
      world.using((opened) => opened.run(operations.restore({ snapshot }), {}, signal));

    return { world, file, restore };
  }

  test('brings back all three control planes', async () => {
    const { world, restore } = await backedUp();

    expect(await restore()).toMatchObject({ exit: 0 });
    expect([world.births(), votersOf(world)]).toEqual([2, 3]);
  });

  test('reports a snapshot that Talos rejects, and a good one then succeeds despite that error', async () => {
    const { world, file, restore } = await backedUp();
    async function* damaged() {
      yield Buffer.from('not a database');
    }

    const failed = await restore({ ...file, read: damaged });

    expect(failed).toMatchObject({ exit: 3, message: expect.stringContaining('failed to recover etcd') });
    expect(await restore()).toMatchObject({ exit: 0 });
    expect(votersOf(world)).toBe(3);
  });
});

describe("a change of etcd's arguments", () => {
  const withArgument = (file: string, argument: string): string =>
    `${file}patches: [{ cluster: { etcd: { extraArgs: { ${argument} } } } }]\n`;
  const QUOTA = 'quota-backend-bytes: "4294967296"';

  function trackFewestVoters(world: OperatorWorld): () => number {
    let fewest = votersOf(world);
    world.simulation.onChange(() => void (fewest = Math.min(fewest, votersOf(world))));

    return () => fewest;
  }

  test('restarts one member at a time, without a reboot', async () => {
    const world = await edited(withArgument(THREE, QUOTA), { latencies: { etcdStart: 30_000 } }, three);
    const boots = bootsOf(world);
    const fewestVoters = trackFewestVoters(world);

    const { exit, message } = await world.apply();

    expect(exit, message).toBe(0);
    expect(fewestVoters()).toBe(2);
    expect(bootsOf(world)).toEqual(boots);
    expect(membersOf(world).map(({ quota }) => quota?.bytes)).toEqual(Array(3).fill(2 ** 32));
  });

  test('is not sent while another member is down', async () => {
    const world = await edited(withArgument(THREE, QUOTA), {}, three);
    world.simulation.fault('cp-3', { kind: 'dead' });
    await world.clock.advance(120_000);
    const changes = world.changes();

    await world.using((opened) => opened.apply({ nodes: new Set(['cp-1', 'cp-2']) }, signal));

    expect(world.changes()).toEqual(changes);
    expect(votersOf(world)).toBe(2);
  });

  test('that crashes etcd is reverted before it reaches a second member', async () => {
    const world = await edited(withArgument(THREE, 'auto-compaction-mode: hourly'), {}, three);
    const fewestVoters = trackFewestVoters(world);

    expect(await world.apply()).toMatchObject({ exit: 3 });
    expect([fewestVoters(), votersOf(world)]).toEqual([2, 3]);
  });

  test('that raises the quota also clears NOSPACE', async () => {
    const world = await edited(withArgument(THREE, QUOTA), {}, three);
    world.simulation.fault('cp-1', { kind: 'etcd-size', fileBytes: 3 * 2 ** 30, usedBytes: 3 * 2 ** 30 });
    await world.clock.advance(60_000);
    expect(JSON.stringify(await world.status())).toContain('NOSPACE');

    const fewestVoters = trackFewestVoters(world);
    const { exit, message } = await world.apply();

    expect(exit, message).toBe(0);
    expect(fewestVoters()).toBe(2);
    expect(JSON.stringify(await world.status())).not.toContain('NOSPACE');
  });

  test('needs a consent on the only control plane', async () => {
    const world = await edited(withArgument(ONE, QUOTA), {}, one);
    const { plan } = await world.plan();
    const agreed = await operatorWorld(withArgument(ONE, QUOTA), { inside: world, confirmed: ['interrupt:cp-1'] });

    expect(withoutPrecautions(plan.steps).map(({ impact }) => impact)).toEqual(['restart']);
    expect(await world.apply()).toMatchObject({ exit: 4, hint: expect.stringContaining('interrupt:cp-1') });
    expect(await agreed.apply()).toMatchObject({ exit: 0 });
  });
});

test('a new minor of etcd is planned as a change that cannot be reverted', async () => {
  const patch = 'patches: [{ cluster: { etcd: { image: "registry.k8s.io/etcd:v3.8.0" } } }]\n';
  const { plan } = await (await edited(THREE + patch, {}, three)).plan();

  expect(withoutPrecautions(plan.steps).map((step) => traitsOf(step).lasts)).toEqual(
    Array(3).fill(expect.stringContaining('a new etcd minor version')),
  );
});

test('a misspelt etcd image that stalls the bootstrap is corrected through the file', async () => {
  const image = 'registry.example/etcd-typo:v3.7.5';
  const withImage = (name: string): string => `${ONE}patches: [{ cluster: { etcd: { image: "${name}" } } }]\n`;
  const world = await operatorWorld(withImage(image));
  world.simulation.fault('cp-1', { kind: 'image-missing', image });
  await interruptWhen(world, () => world.simulation.view('cp-1').run?.services['etcd']?.state === 'Preparing');
  const corrected = await operatorWorld(withImage('registry.k8s.io/etcd:v3.7.5'), { inside: world });

  const { exit, message } = await corrected.apply();

  expect(exit, message).toBe(0);
  expect(world.births()).toBe(1);
});

test('a control plane that waits to join etcd takes a corrected network setting, although its boot has ended', async () => {
  const withServer = (address: string): string =>
    fileOf({ controlPlanes: 1, talos, network: { nameservers: [address] } });
  const world = await operatorWorld(withServer('10.0.4.53'));
  await interruptWhen(world, () => world.simulation.view('cp-1').run?.etcd === 'waiting');
  await world.clock.advance(300_000);
  const corrected = await operatorWorld(withServer('10.0.4.54'), { inside: world });

  const { plan } = await corrected.plan();

  expect(world.simulation.view('cp-1').run).toMatchObject({ stage: 'running', etcd: 'waiting' });
  expect(plan.steps.filter((step) => traitsOf(step).repairs).map(({ node }) => node)).toEqual(['cp-1']);
});
