/** What a person asks of one node, over the simulated Talos API: reboot, rollback, shutdown, and the whole cluster off and on again. */
import { beforeAll, describe, expect, test } from 'vitest';
import { CORDONED_BY } from '../../../../src/kubernetes/drain/cordon.ts';
import { editNode } from '../../../../src/sim/cluster/node-edit.ts';
import { updateMachine, machineOf } from '../../../../src/sim/machine/turn.ts';
import {
  operatorWorld,
  type OperatorWorld,
  operationOf,
  previewOn,
  type NodeWork,
} from '../../../support/example-world.ts';
import type { RunResult } from '../../../../src/lifecycle/core/runner/operation.ts';

const { signal } = new AbortController();

function ask(on: OperatorWorld, work: NodeWork): Promise<RunResult> {
  return on.using((opened) => opened.run(operationOf(work), {}, signal));
}

function bootsOf(on: OperatorWorld): readonly number[] {
  return on.simulation.inspect().map(({ boots }) => boots);
}

function powerOf(on: OperatorWorld): readonly boolean[] {
  return on.simulation.inspect().map(({ power }) => power);
}

describe('a cluster of three control planes and a worker', () => {
  let home: OperatorWorld;

  beforeAll(async () => {
    home = await operatorWorld({ controlPlanes: 3, workers: 1 });
    await home.apply();
  });

  test('a reboot is done when the node is in another boot and has its place again; no other node reboots', async () => {
    const before = bootsOf(home);

    const result = await ask(home, { verb: 'reboot', node: 'cp-2' });

    expect(result).toMatchObject({ exit: 0, message: 'cp-2 has rebooted and is back up' });
    expect(bootsOf(home)).toEqual(before.map((boots, index) => (index === 1 ? boots + 1 : boots)));
    expect(home.simulation.inspect()[1]).toMatchObject({ isVoter: true, nodeReady: true });
    expect(home.simulation.faults.calls.get('cp-2 Reboot')).toBe(1);
  });

  test('a rollback boots what ran before; where nothing did, it says so and nothing reboots', async () => {
    const before = bootsOf(home);
    // Its config names the installer that runs, as it would after an upgrade from an older minor by tuppr.
    expect((await ask(home, { verb: 'rollback', node: 'w-1' })).hint).toContain('downgrade:w-1/config');

    const sure = await operatorWorld(
      { controlPlanes: 3, workers: 1 },
      { inside: home, confirmed: ['downgrade:w-1/config'] },
    );
    const refused = await ask(sure, { verb: 'rollback', node: 'w-1' });
    home.simulation.act('w-1', (turn) => {
      const { installation } = machineOf(turn);
      if (installation !== undefined)
        updateMachine(turn, { installation: { ...installation, previous: { talos: 'v1.13.8' } } });
    });
    const result = await ask(sure, { verb: 'rollback', node: 'w-1' });

    expect(refused).toMatchObject({
      exit: 4,
      message:
        'w-1 has nothing to roll back to: it was never upgraded, or a failed installer deleted the previous image',
    });
    expect(result.exit, result.message).toBe(0);
    expect(result.message).toBe('w-1 has booted its other image, Talos v1.13.8');
    expect(home.simulation.inspect()[3]).toMatchObject({ talos: 'v1.13.8', nodeReady: true });
    expect(bootsOf(home)).toEqual([...before.slice(0, 3), (before[3] ?? 0) + 1]);
  });

  test('a shutdown drains the node and ends when nothing answers any more; a second control plane is then not spared', async () => {
    const off = await ask(home, { verb: 'shutdown', node: 'cp-3', force: false });
    const refused = await ask(home, { verb: 'reboot', node: 'cp-1' });
    home.simulation.power('cp-3', 'on');
    const back = await home.apply();

    expect(off).toMatchObject({ exit: 0, message: 'cp-3 is off' });
    expect(refused.exit).toBe(4);
    expect(refused.message).toContain('etcd needs 2 of its 3 members for quorum. Without cp-1, only 1 would be left');
    expect(back.exit, back.message).toBe(0);
    expect(home.events).toContainEqual(expect.objectContaining({ kind: 'step-done', node: 'cp-3' }));
  });

  test('the whole cluster goes off, workers first, leaves no Lease behind, and comes back when it is switched on', async () => {
    const order: string[] = [];
    home.simulation.onChange(() => {
      for (const { name, power } of home.simulation.inspect()) if (!power && !order.includes(name)) order.push(name);
    });

    const result = await ask(home, { verb: 'shutdown-all' });

    expect(result).toMatchObject({ exit: 0, message: 'home is off' });
    expect(result.hint).toContain('recover automatically once 2 of 3 run');
    expect(powerOf(home)).toEqual([false, false, false, false]);
    expect(order[0]).toBe('w-1');

    for (const { name } of home.simulation.inspect()) home.simulation.power(name, 'on');
    const back = await home.apply();
    expect(back.exit, back.message).toBe(0);
    expect(JSON.stringify(home.events)).not.toContain('its Lease to expire');
  });
});

describe('a reset', () => {
  const whole = { verb: 'reset', what: [], graceful: true, off: false } as const;
  let home: OperatorWorld;
  let sure: OperatorWorld;

  beforeAll(async () => {
    home = await operatorWorld({ controlPlanes: 3, workers: 1 });
    await home.apply();
    const confirmed = ['erase:cp-2', 'erase:w-1'];
    sure = await operatorWorld({ controlPlanes: 3, workers: 1 }, { inside: home, confirmed });
  });

  test('names what is lost and asks for the name of the node before anything is wiped', async () => {
    const result = await ask(home, { ...whole, node: 'w-1' });

    expect(result).toMatchObject({ exit: 4, hint: expect.stringContaining('--confirm erase:w-1') });
    expect(result.message).toContain('would lose the config of w-1 (STATE), images, logs and pod data on w-1');
    expect(home.simulation.faults.calls.get('w-1 Reset')).toBeUndefined();
  });

  test('ends when the control plane waits in maintenance and etcd has let it go; again it does nothing, and an apply brings it back', async () => {
    const result = await ask(sure, { ...whole, node: 'cp-2' });
    const members = Object.values(home.simulation.world().clusters)[0]?.etcd.members.map(({ name }) => name);
    const again = await ask(sure, { ...whole, node: 'cp-2' });
    const calls = home.simulation.faults.calls.get('cp-2 Reset');
    const back = await home.apply();

    expect(result.exit, result.message).toBe(0);
    expect(members).toEqual(['cp-1', 'cp-3']);
    expect(again).toMatchObject({ exit: 0, message: 'cp-2 is in maintenance mode, so there is nothing to wipe' });
    expect(calls).toBe(1);
    expect(back.exit, back.message).toBe(0);
    expect(home.simulation.inspect().map(({ isVoter }) => isVoter)).toEqual([true, true, true, false]);
  });

  test('of a member that etcd would not let go is refused before its pods are stopped', async () => {
    home.simulation.power('cp-3', 'off');

    const result = await ask(sure, { ...whole, node: 'cp-2' });

    expect(result).toMatchObject({ exit: 4, message: 'etcd would not let cp-2 leave: cp-3 is unavailable' });
    expect(home.simulation.faults.calls.get('cp-2 Reset')).toBe(1);
  });
});

describe('a node is removed', () => {
  let home: OperatorWorld;
  const known = () =>
    Object.values(home.simulation.world().clusters).flatMap(({ etcd, kubernetes }) => [
      etcd.members.map(({ name }) => name),
      Object.keys(kubernetes.nodes).toSorted(),
    ]);
  const remove = (node: string, keepsDisk = false) => ask(home, { verb: 'remove', node, keepsDisk });

  beforeAll(async () => {
    home = await operatorWorld(
      { controlPlanes: 3, workers: 1 },
      { confirmed: ['erase:cp-2', 'erase:cp-3', 'erase:w-1'] },
    );
    await home.apply();
  });

  test('from a disk that is wiped, from etcd and from Kubernetes; then nothing is left to do', async () => {
    const result = await remove('cp-3');
    const again = await remove('cp-3');

    expect(result).toMatchObject({ exit: 0, message: 'cp-3 was removed from the cluster' });
    expect(known()).toEqual([
      ['cp-1', 'cp-2'],
      ['cp-1', 'cp-2', 'w-1'],
    ]);
    expect(home.simulation.inspect()[2]).toMatchObject({ power: false });
    expect(again).toMatchObject({ exit: 0, message: 'cp-3 is no longer in the cluster' });
  });

  test('that was switched off and never comes back, or keeps its disk', async () => {
    const kept = await remove('w-1', true);
    const installed = home.simulation.inspect()[3]?.installedOn;

    expect(kept.exit, kept.message).toBe(0);
    expect(installed).toBeDefined();
    expect(known()[1]).toEqual(['cp-1', 'cp-2']);
  });

  test('from a majority of two, where only leaving by itself is possible', async () => {
    const refused = await remove('cp-2', true);
    const result = await remove('cp-2');

    expect(refused).toMatchObject({
      exit: 4,
      message: 'etcd would have no quorum to remove cp-2 once that node is off',
    });
    expect(result.exit, result.message).toBe(0);
    expect(known()).toEqual([['cp-1'], ['cp-1']]);
  });
});

test('a control plane that is gone for good is taken off the lists of the others, once that is confirmed', async () => {
  const home = await operatorWorld({ controlPlanes: 3 });
  await home.apply();
  home.simulation.power('cp-3', 'off');
  const sure = await operatorWorld({ controlPlanes: 3 }, { inside: home, confirmed: ['forget:cp-3'] });
  const work = { verb: 'remove', node: 'cp-3', keepsDisk: false } as const;

  const refused = await ask(home, work);
  const preview = await previewOn(home, { verb: 'reboot', node: 'cp-1' });
  const result = await ask(sure, work);

  expect(refused).toMatchObject({ exit: 4, hint: expect.stringContaining('--confirm forget:cp-3') });
  expect(preview.findings.at(-1)?.message).toMatch(/^this would be refused: etcd needs 2 of its 3 members/);
  expect(result).toMatchObject({
    exit: 0,
    message: expect.stringContaining('did not wipe it'),
    hint: expect.stringMatching(/wipe its disk.*ichor talosconfig/),
  });
  expect(Object.values(home.simulation.world().clusters)[0]?.etcd.members).toHaveLength(2);
});

test('the only control plane reboots when that was confirmed, and not before', async () => {
  const alone = await operatorWorld({ controlPlanes: 1 });
  await alone.apply();
  const sure = await operatorWorld({ controlPlanes: 1 }, { inside: alone, confirmed: ['reboot:cp-1'] });

  const refused = await ask(alone, { verb: 'reboot', node: 'cp-1' });
  const result = await ask(sure, { verb: 'reboot', node: 'cp-1' });

  expect(refused).toMatchObject({ exit: 4, hint: expect.stringContaining('--confirm reboot:cp-1') });
  expect(result.exit, result.message).toBe(0);
  expect(bootsOf(alone)).toEqual([3]);
});

test('a control plane that was removed with its disk is told why it does not join again, and the way out works', async () => {
  const home = await operatorWorld({ controlPlanes: 3 }, { confirmed: ['erase:cp-3'] });
  await home.apply();
  await ask(home, { verb: 'remove', node: 'cp-3', keepsDisk: true });
  home.simulation.power('cp-3', 'on');
  await home.clock.advance(10 * 60_000);

  const refused = await home.apply();
  const wiped = await ask(home, { verb: 'reset', node: 'cp-3', what: ['EPHEMERAL'], graceful: false, off: false });
  const back = await home.apply();

  expect(refused).toMatchObject({ exit: 4, hint: expect.stringContaining('ichor reset cp-3 EPHEMERAL --no-graceful') });
  expect(wiped.exit, wiped.message).toBe(0);
  expect(back.exit, back.message).toBe(0);
  expect(home.simulation.inspect().map(({ isVoter }) => isVoter)).toEqual([true, true, true]);
});

test('a removal that was killed after its drain does not open the node for pods again', async () => {
  const home = await operatorWorld({ controlPlanes: 1, workers: 1 }, { confirmed: ['erase:w-1'] });
  await home.apply();
  const patch = { metadata: { annotations: { [CORDONED_BY]: 'a killed run' } }, spec: { unschedulable: true } };
  editNode(home.simulation, 'w-1', patch, 'ichor');
  const kinds = async () => {
    const work = { verb: 'remove', node: 'w-1', keepsDisk: true } as const;
    return (await previewOn(home, work)).steps.map(({ kind }) => kind);
  };

  expect(await kinds()).toContain('uncordon');
  home.simulation.power('w-1', 'off');
  expect(await kinds()).toEqual(['delete-node']);
});

test('a wipe of the only copy of etcd says so, and ends when the node has booted', async () => {
  const alone = await operatorWorld({ controlPlanes: 1 });
  await alone.apply();
  const sure = await operatorWorld({ controlPlanes: 1 }, { inside: alone, confirmed: ['erase:cp-1'] });
  const work = { verb: 'reset', node: 'cp-1', what: ['EPHEMERAL'], graceful: false, off: false } as const;

  const refused = await ask(alone, work);
  const preview = await previewOn(sure, work);
  const result = await ask(sure, work);

  expect(refused).toMatchObject({ exit: 4, message: expect.stringContaining('the only copy of etcd') });
  expect(preview.steps.at(-1)?.reason.fact).toContain('the only copy of etcd');
  expect(result, result.message).toMatchObject({ exit: 0, hint: expect.stringContaining('a new, empty cluster') });
});

test('a dry run says that it would wait for a worker that is away', async () => {
  const home = await operatorWorld({ controlPlanes: 1, workers: 2 });
  await home.apply();
  home.simulation.power('w-1', 'off');

  const preview = await previewOn(home, { verb: 'reboot', node: 'w-2' });

  expect(preview.findings.at(-1)?.message).toMatch(/^this would wait: w-1 is down or not Ready/);
});
