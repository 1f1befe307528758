/** A node that is back and Ready has not always done what it was asked. */
import { describe, expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { broughtUp, edited, FILE, line, rulesOf } from '../../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';

const WITH_CANARY = `${FILE.replace('v1.12.11', 'v1.13.8')}${line('w-2', 22)}limits: { canary: w-1 }\n`;

const withCanary = once(() => broughtUp(WITH_CANARY));

/** Stopped while the canary is in a first boot that fails. */
async function stopped(): Promise<OperatorWorld> {
  const run = await edited(WITH_CANARY.replace('v1.13.8', 'v1.13.9'), { confirmed: ['reboot:cp-1'] }, withCanary);
  run.simulation.fault('w-1', { kind: 'boot-fails', talos: 'v1.13.9', message: 'no such disk' });
  const stop = new AbortController();
  run.simulation.onChange(
    () =>
      void (
        run.simulation.faults.calls.has('w-1 Reboot') &&
        run.simulation.view('w-1').run === undefined &&
        stop.abort()
      ),
  );
  await run.apply(stop.signal);
  await run.clock.advance(600_000);

  return run;
}

test.each([
  ['v1.13.8', []],
  ['v1.13.7', ['downgrade:cp-1', 'downgrade:w-1', 'downgrade:w-2']],
])('with %s in the file by then, the next run tells why the canary goes back, and goes on', async (talos, words) => {
  const text = WITH_CANARY.replace('v1.13.8', talos);
  const run = await operatorWorld({ text }, { inside: await stopped(), confirmed: ['reboot:cp-1', ...words] });

  const result = await run.apply();

  expect(result.exit, result.message).toBe(0);
  expect(JSON.stringify(run.events.filter(({ kind }) => kind === 'step-replanned'))).toContain('no such disk');
});

test('a canary that goes back during the next run ends the rollout, with the reason', async () => {
  const run = await stopped();

  const result = await run.apply();

  expect(result).toMatchObject({ exit: 3, message: expect.stringMatching(/w-1 rolled back to v1.13.8.*no such disk/) });
  expect([...run.simulation.faults.calls].filter(([call]) => call.endsWith(' Upgrade'))).toEqual([['w-1 Upgrade', 1]]);
});

test.each([
  ['v1.12.11', 3, 'still has EPHEMERAL as before'],
  ['v1.11.6', 5, 'cannot tell whether'],
])('on Talos %s a reboot beside a lost reset is no wipe', async (talos, exit, text) => {
  const file = FILE.replace('v1.12.11', talos);
  const run = await edited(
    file,
    { confirmed: ['erase:w-1'] },
    once(() => broughtUp(file)),
  );
  const work = { verb: 'reset', node: 'w-1', what: ['EPHEMERAL'], graceful: false, off: false } as const;
  run.simulation.faults.add({ machine: 'w-1', method: 'Reset', nth: 1, fault: { kind: 'silent' } });
  run.clock.setTimer(10_000, () => run.simulation.fault('w-1', { kind: 'restart' }));

  expect(await run.work(work)).toMatchObject({ exit, message: expect.stringContaining(text) });
  expect(await run.work(work)).toMatchObject({ exit: 0 });
});

const three = `${FILE}${line('cp-2', 12)}${line('cp-3', 13)}`;
const withThree = once(() => broughtUp(three));

test('a dead member of etcd is named although a worker of the file has its address', async () => {
  const before = await edited(three, { confirmed: ['erase:cp-3'] }, withThree);
  await before.work({ verb: 'reset', node: 'cp-3', what: [], graceful: false, off: false });

  const run = await operatorWorld({ text: three.replace(line('cp-3', 13), line('w-3', 13)) }, { inside: before });

  expect((await run.plan()).plan.findings).toContainEqual(
    expect.objectContaining({ rule: 'etcd-member-unnamed', hint: expect.stringContaining('ichor remove cp-3') }),
  );
});

test('a dead member whose name a worker has is named, and taken off the list on request', async () => {
  const before = await edited(three, { confirmed: ['erase:cp-3'] }, withThree);
  await before.work({ verb: 'reset', node: 'cp-3', what: [], graceful: false, off: false });
  const text = three.replace('cp-3: { role: controlplane', 'cp-3: { role: worker');

  const { plan } = await (await operatorWorld({ text }, { inside: before })).plan();
  const result = await (await operatorWorld({ text }, { inside: before, confirmed: ['forget:member/cp-3'] })).apply();

  expect(plan.steps.map(({ kind }) => kind)).not.toContain('remove-member');
  expect(plan.findings).toContainEqual(
    expect.objectContaining({ hint: expect.stringContaining('--confirm forget:member/cp-3') }),
  );
  expect(result.exit, result.message).toBe(0);
});

test.each([[[]], [['forget:cp-3']]])(
  'a running member is not removed for a former worker that wants its address (confirmed: %j)',
  async (confirmed) => {
    const before = await edited(three, { confirmed: ['erase:w-1'] }, withThree);
    await before.work({ verb: 'reset', node: 'w-1', what: [], graceful: true, off: false });
    const text = three
      .replace(line('cp-3', 13), '')
      .replace(
        'role: worker, platform: metal, address: 10.0.4.21',
        'role: controlplane, platform: metal, address: 10.0.4.13',
      );

    const { plan } = await (await operatorWorld({ text }, { inside: before, confirmed })).plan();

    expect(plan.steps).toEqual([]);
    expect(plan.findings).toContainEqual(expect.objectContaining({ message: expect.stringContaining('still runs') }));
  },
);

test('a dead member is taken off the list after the worker with its name has joined', async () => {
  const before = await edited(three, { confirmed: ['erase:cp-3'] }, withThree);
  await before.work({ verb: 'reset', node: 'cp-3', what: [], graceful: false, off: false });
  const text = three.replace('cp-3: { role: controlplane', 'cp-3: { role: worker');
  const joined = await operatorWorld({ text }, { inside: before, confirmed: ['erase:cp-3'] });
  await joined.apply();
  expect(await rulesOf(joined)).toContain('etcd-member-unnamed');

  const result = await (await operatorWorld({ text }, { inside: joined, confirmed: ['forget:member/cp-3'] })).apply();

  expect(result.exit, result.message).toBe(0);
});

describe('without a Kubernetes API, a member that runs stays one', () => {
  const spare = (name: string, role: string, last: number) =>
    three
      .replace(line('cp-3', 13), '')
      .replace(
        'w-1: { role: worker, platform: metal, address: 10.0.4.21',
        `${name}: { role: ${role}, platform: metal, address: 10.0.4.${last}`,
      );

  async function without(text: string): Promise<OperatorWorld> {
    const before = await edited(three, { confirmed: ['erase:w-1'] }, withThree);
    await before.work({ verb: 'reset', node: 'w-1', what: [], graceful: true, off: false });
    return operatorWorld(
      { text },
      { inside: before, confirmed: ['forget:cp-3', 'forget:member/cp-3'], isWithoutKubernetes: true },
    );
  }

  test.each([
    ['its address', spare('cp-4', 'controlplane', 13), 'address-of-a-member'],
    ['its name', spare('cp-3', 'controlplane', 21), 'node-still-runs'],
    ['its name, as a worker', spare('cp-3', 'worker', 21), 'node-still-runs'],
  ])('when a new machine is to get %s', async (_, text, rule) => {
    const { plan, observation } = await (await without(text)).plan();

    expect(observation.kubernetes.kind).toBe('unread');
    expect(plan.steps.filter(({ node }) => node !== undefined && !['cp-1', 'cp-2'].includes(node))).toEqual([]);
    expect(plan.findings).toContainEqual(expect.objectContaining({ rule, message: expect.stringContaining('runs') }));
  });
});

test('`remove` does not tell to wipe a machine that is another node by now', async () => {
  const before = await edited(FILE, { confirmed: ['erase:w-1'] });
  await before.work({ verb: 'reset', node: 'w-1', what: [], graceful: false, off: false });
  const text = FILE.replace('w-1: {', 'w-2: {').replace('10.0.4.21', '10.0.4.22');
  const gone = line('w-1', 21).replace(':00:21', ':00:99').replace('S21', 'S99');
  const run = await operatorWorld({ text: text + gone }, { inside: before, confirmed: ['forget:w-1'] });

  const result = await run.work({ verb: 'remove', node: 'w-1', keepsDisk: false });

  expect(result).toMatchObject({ exit: 0, message: 'w-1 was removed from the cluster' });
  expect(result.hint).toBeUndefined();
});

test('`--node` does not go on while the first boot of the canary fails', async () => {
  const run = await stopped();

  const result = await run.using((opened) =>
    opened.apply({ command: 'ichor apply', nodes: new Set(['w-2']) }, new AbortController().signal),
  );

  expect(result).toMatchObject({ exit: 3, message: expect.stringContaining('no such disk') });
  expect(run.simulation.faults.calls.has('w-2 Upgrade')).toBe(false);
});

test('a dead worker counts for the limit, and holds an upgrade of Kubernetes, also when it has left the file', async () => {
  const text = WITH_CANARY.replace(line('w-1', 21), '').replace('limits: { canary: w-1 }', '');
  const run = await edited(text.replace('v1.13.8', 'v1.13.9'), { confirmed: ['reboot:cp-1'] }, withCanary);
  run.simulation.fault('w-1', { kind: 'dead' });
  await run.clock.advance(120_000);
  const newer = await operatorWorld({ text: text.replace('v1.33.6', 'v1.33.7') }, { inside: run });

  expect((await newer.plan()).plan.steps).toEqual([]);
  expect(await run.apply()).toMatchObject({ exit: 5, hint: expect.stringContaining('ichor remove w-1') });
  expect(run.simulation.faults.calls.has('w-2 Upgrade')).toBe(false);
});

test('`--node` is not done while its kubelet waits for the Talos of other nodes', async () => {
  const run = await edited(WITH_CANARY.replace('v1.13.8', 'v1.13.9').replace('v1.33.6', 'v1.34.3'), {}, withCanary);

  const result = await run.using((opened) =>
    opened.apply({ command: 'ichor apply', nodes: new Set(['w-1']) }, new AbortController().signal),
  );

  expect(result).toMatchObject({ exit: 2, hint: expect.stringContaining('Run the command without --node') });
});
