/** A system disk is not wiped if the install after it is sure to find no disk. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import type { Operation } from '../../../../src/lifecycle/core/runner/operation.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { updateMachine } from '../../../../src/sim/machine/turn.ts';
import { broughtUp, edited, FILE } from '../../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';

const LABEL = '/dev/disk/by-label/TALOS_INSTALL';
const withDisk = (disk: string): string => `${FILE.replace('{ serial: S21 }', disk)}boot: { primary: usb }\n`;
const saved = once(() => broughtUp(withDisk(LABEL)));
const labelled = (options: WorldOptions = {}) => edited(withDisk(LABEL), options, saved);
const worker = ({ simulation }: OperatorWorld) => simulation.view('w-1').machine;
const run = (world: OperatorWorld, operation: Operation) =>
  world.using((opened) => opened.run(operation, { approve: async () => true }, AbortSignal.any([])));
const preview = (world: OperatorWorld, operation: Operation) =>
  world.using((opened) => opened.preview(operation, AbortSignal.any([])));
const erase = (world: OperatorWorld) => ['erase:w-1', `erase:w-1/${worker(world).installation?.disk}`];

const REBUILD = operations.rebuild({ node: 'w-1', wipeDisk: true });
const RESET = operations.reset({ node: 'w-1', what: ['system-disk'] });
const WIPES = [
  ['rebuild --node --wipe-disk', REBUILD],
  ['rebuild --wipe-disk', operations.rebuildAll({ wipeDisk: true })],
  ['reset system-disk', RESET],
  ['reset system-disk --off', operations.reset({ node: 'w-1', what: ['system-disk'], off: true })],
] as const;
const REFUSAL = {
  code: 'refused',
  message: expect.stringContaining(`w-1 selects its install disk by its contents (${LABEL})`),
  hint: expect.stringContaining('install: { disk: '),
};

test('the install removes the label of its disk', async () => {
  expect(worker(await labelled()).definition.disks.flatMap(({ links = [] }) => links)).not.toContain(LABEL);
});

test.each(WIPES)('%s is refused if the disk is selected by its label', async (_, operation) => {
  await expect(preview(await labelled(), operation)).rejects.toMatchObject(REFUSAL);
});

test.each(WIPES)('%s is refused too if the disk still shows the label', async (_, operation) => {
  const world = await labelled();
  const { definition } = worker(world);
  const disks = definition.disks.map((disk) => ({ ...disk, links: [LABEL] }));
  world.simulation.act('w-1', (turn) => updateMachine(turn, { definition: { ...definition, disks } }));

  await expect(preview(world, operation)).rejects.toMatchObject(REFUSAL);
});

test('the selector in the hint lets the rebuild finish', async () => {
  const world = await labelled();
  const hint = await preview(world, REBUILD).then(String, (reason: { readonly hint: string }) => reason.hint);
  const [, disk = ''] = /`install: \{ disk: (.*?) \}`/.exec(hint) ?? [];
  const cured = await operatorWorld({ text: withDisk(disk) }, { inside: world, confirmed: erase(world) });

  expect(await run(cured, REBUILD)).toMatchObject({ exit: 0 });
});

test('a rebuild that leaves Talos on the disk needs no install disk', async () => {
  const world = await labelled({ confirmed: ['erase:w-1'] });

  expect(await run(world, operations.rebuild({ node: 'w-1' }))).toMatchObject({ exit: 0 });
});

test('a reset is refused for a disk that the machine lacks, unless the machine is powered off for a new one', async () => {
  const world = await edited(withDisk('{ serial: NEW }'));

  await expect(preview(world, RESET)).rejects.toMatchObject({
    message: expect.stringContaining('w-1 has no disk to install to'),
    hint: expect.stringContaining('skip:way-back/w-1'),
  });
  expect((await preview(world, WIPES[3][1])).plan.steps.map(({ id }) => id)).toContain('reset-node/w-1');
});

test("a run that waits in vain for a wiped machine ends with the boot server's answer, and with one piece of advice", async () => {
  const wipes: string[] = [];
  const bootServers = {
    announceWipe: async (node: string) => void wipes.push(node),
    follow: () => () => ({ text: 'the boot server said no', hint: 'Ask it why.' }),
  };
  const world = await edited(withDisk('{ serial: S21 }'), { bootServers, confirmed: ['erase:w-1', 'erase:w-1/sda'] });
  const { definition } = worker(world);
  world.simulation.act('w-1', (turn) => updateMachine(turn, { definition: { ...definition, bootOrder: ['disk'] } }));

  await run(world, REBUILD);

  expect(wipes).toEqual(['w-1']);
  expect(world.events.find(({ kind }) => kind === 'step-failed')).toMatchObject({
    message: expect.stringContaining('w-1 to come up in maintenance mode; the boot server said no'),
    hint: 'Ask it why.',
  });
});
