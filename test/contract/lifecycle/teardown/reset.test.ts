/** `ichor reset` on nodes with several disks: the plan lists, and a person confirms, exactly what Talos wipes. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import type { ResetWork } from '../../../../src/lifecycle/teardown/plan-reset.ts';
import { broughtUp, edited, FILE } from '../../../support/edited-cluster.ts';
import type { NodeWork, OperatorWorld } from '../../../support/example-world.ts';

/** Each node has a boot disk, EPHEMERAL and a volume on a second disk, and a volume on a third. */
const TEXT = FILE.replaceAll(
  /(serial: S\d+ \} \})/g,
  '$1, volumes: { EPHEMERAL: { maxSize: 100GiB, disk: { serial: BIG } }, data: { minSize: 10GB, maxSize: 200GB, disk: { serial: BIG } }, other: { size: 50GB, disk: { serial: THIRD } } }',
);
const saved = once(() => broughtUp(TEXT));
const reset = (node: string, what: readonly string[], more: Partial<ResetWork> = {}): NodeWork => ({
  verb: 'reset',
  node,
  what,
  graceful: false,
  off: false,
  ...more,
});

function diskWith(run: OperatorWorld, node: string, label: string): string | undefined {
  const { contents } = run.simulation.view(node).machine;
  return Object.keys(contents).find((disk) => contents[disk]?.partitions.some((one) => one.label === label));
}

test('a reset of the system disk lists the disk of EPHEMERAL too, and wipes it only when that is confirmed', async () => {
  const look = await edited(TEXT, {}, saved);
  const [system, big, third] = ['STATE', 'u-data', 'u-other'].map((label) => diskWith(look, 'w-1', label));
  const half = await edited(TEXT, { confirmed: [`erase:w-1/${system}`] }, saved);
  const whole = await edited(TEXT, { confirmed: [`erase:w-1/${system}`, `erase:w-1/${big}`] }, saved);

  const refused = await half.work(reset('w-1', ['system-disk']));
  const result = await whole.work(reset('w-1', ['system-disk']));

  expect(new Set([system, big, third]).size).toBe(3);
  expect(refused).toMatchObject({ exit: 4, hint: expect.stringContaining(`w-1/${big}`) });
  expect(refused.message).toMatch(new RegExp(`/dev/${big} .*u-data.*because it has EPHEMERAL`));
  expect(diskWith(half, 'w-1', 'u-data')).toBe(big);
  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(['STATE', 'u-data', 'u-other'].map((label) => diskWith(whole, 'w-1', label))).toEqual([
    undefined,
    undefined,
    third,
  ]);
});

test("the disk that has the only control plane's EPHEMERAL is the only copy of etcd, and another disk is not", async () => {
  const look = await edited(TEXT, {}, saved);
  const [big, third] = ['u-data', 'u-other'].map((label) => diskWith(look, 'cp-1', label));
  const run = await edited(TEXT, { confirmed: ['erase:cp-1', 'reboot:cp-1', `erase:cp-1/${big}`] }, saved);
  const lossesOf = async (disk?: string) =>
    (await run.preview(reset('cp-1', [`${disk}`]))).steps.at(-1)?.args['destroys'];

  expect(await lossesOf(big)).toContainEqual(expect.stringContaining('the only copy of etcd'));
  expect(await lossesOf(third)).toHaveLength(1);
  expect(await run.work(reset('cp-1', [`${big}`]))).toMatchObject({
    exit: 0,
    hint: expect.stringContaining('empty cluster'),
  });
  expect(run.simulation.view('cp-1').machine.installation?.etcd).toBeUndefined();
});

test.each([
  ['the config stays', 'STATE', true, 'has rebooted instead of switching off'],
  ['EPHEMERAL stays', 'EPHEMERAL', true, 'has rebooted instead of switching off'],
  ['EPHEMERAL stays in maintenance', 'EPHEMERAL', false, 'still has EPHEMERAL as before'],
])('a wipe that fails after the API has stopped is no success: %s', async (_, label, off, message) => {
  const run = await edited(TEXT, { confirmed: ['erase:w-1'], latencies: { firmware: 150_000 } }, saved);
  const disk = diskWith(run, 'w-1', label) ?? '';
  const { boots } = run.simulation.view('w-1').machine;

  // The disk is gone for the moment of the wipe.
  const stop = run.simulation.onChange(() => {
    const { machine, run: now } = run.simulation.view('w-1');
    if (now?.stage === 'resetting' && machine.missingDisks.length === 0)
      run.simulation.fault('w-1', { kind: 'disk-missing', disk });
    if (now !== undefined || machine.missingDisks.length === 0) return;
    stop();
    run.simulation.fault('w-1', { kind: 'heal' });
  });

  const result = await run.work(reset('w-1', [], { off }));

  expect(result).toMatchObject({ exit: 3, message: expect.stringContaining(message) });
  expect(run.simulation.view('w-1').machine.boots).toBe(boots + 1);
  expect(diskWith(run, 'w-1', label)).toBe(disk);
});
