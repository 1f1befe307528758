/** Talos does not report GRUB's default. Ichor finds a bad one all the same, repairs no good one, and says when it cannot tell. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { broughtUp, edited, FILE, line } from '../../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';

const PANICS = 'image: { kernelArgs: [rdinit=/missing] }\n';
const OTHER = 'image: { extensions: [util-linux-tools] }\n';
const NO_KEXEC = "patches: [{ machine: { sysctls: { kernel.kexec_load_disabled: '1' } } }]\n";
const ROLLBACK = { verb: 'rollback', node: 'cp-1' } as const;
const confirmed = ['reboot:cp-1'];

const file = (talos: string, more = ''): string => FILE.replace(line('w-1', 21), '').replace('v1.12.11', talos) + more;
const SAVED = { 'v1.11.6': once(() => broughtUp(file('v1.11.6'))), 'v1.13.9': once(() => broughtUp(file('v1.13.9'))) };
type Talos = keyof typeof SAVED;

const machineOf = ({ simulation }: OperatorWorld) => simulation.view('cp-1').machine;
const within = (inside: OperatorWorld, text: string, more: readonly string[] = []) =>
  operatorWorld({ text }, { inside, confirmed: [...confirmed, ...more] });
const stepsOf = async (world: OperatorWorld) => (await world.plan()).plan.steps.map(({ kind }) => kind);

async function boot(world: OperatorWorld, how: 'menu' | 'default'): Promise<void> {
  world.simulation.fault('cp-1', how === 'menu' ? { kind: 'boot-entry', entry: 'previous' } : { kind: 'restart' });
  await world.clock.advance(900_000);
}

/** Upgrades to an image that panics, and chooses the other one in the boot menu while the run waits. */
async function passedOver(talos: Talos) {
  const world = await edited(file(talos, PANICS), { confirmed }, SAVED[talos]);
  const good = machineOf(world).run?.image;
  const stop = world.simulation.onChange(() => {
    const { run, jobs, installation } = machineOf(world);
    if (run !== undefined || Object.keys(jobs).length > 0 || installation?.previous === undefined) return;
    stop();
    queueMicrotask(() => world.simulation.fault('cp-1', { kind: 'boot-entry', entry: 'previous' }));
  });

  return { world, good, result: await world.apply() };
}

test.each([
  ['v1.11.6', 1, ''],
  ['v1.11.6', 1, OTHER],
  ['v1.13.9', 1, OTHER],
  ['v1.13.9', 2, ''],
] as const)('on %s, after %i boots from the menu, apply keeps the good image: %s', async (talos, boots, wanted) => {
  const { world: inside, good, result } = await passedOver(talos);
  expect(result).toMatchObject({ exit: 3, message: expect.stringContaining('was started from its boot menu') });
  if (boots === 2) await boot(inside, 'menu');
  const world = await within(inside, file(talos, wanted));
  expect((await world.plan()).plan.findings).toContainEqual(expect.objectContaining({ rule: 'other-next-boot' }));

  const repair = await world.apply();

  expect(repair, repair.message).toMatchObject({ exit: 0, plan: { steps: [] } });
  const { run, installation } = machineOf(world);
  expect(installation?.current).toEqual(run?.image);
  expect(wanted === '' ? installation?.current : installation?.previous).toEqual(good);

  await boot(world, 'default');
  expect(await stepsOf(world)).toEqual([]);
});

test('after a choice in the menu, status tells, reboot is refused, and each rollback leads where its plan says', async () => {
  const { world, good } = await passedOver('v1.13.9');

  expect(JSON.stringify(await world.status())).toContain("in GRUB's slot A, but its next boot starts");
  expect(await world.work({ verb: 'reboot', node: 'cp-1' })).toMatchObject({ exit: 4 });
  expect(JSON.stringify(await world.preview(ROLLBACK))).toContain('the running image, which replaces');
  expect(await world.work(ROLLBACK)).toMatchObject({ exit: 0 });
  expect(machineOf(world).installation?.current).toEqual(good);
  expect(JSON.stringify(await world.preview(ROLLBACK))).toContain('which has failed or was rolled back before');
});

test('if no log shows the default, nothing is rolled back, and an upgrade needs consent', async () => {
  const { world: inside, good } = await passedOver('v1.11.6');
  await boot(inside, 'menu');
  const { plan } = await (await within(inside, file('v1.11.6'))).plan();
  expect(plan.steps.map(({ kind }) => kind)).not.toContain('revert-boot');
  expect(JSON.stringify(plan.findings)).toContain("cannot tell whether that is GRUB's default");

  const world = await within(inside, file('v1.11.6', OTHER));

  expect(await world.apply()).toMatchObject({ exit: 4, hint: expect.stringContaining('--confirm install:cp-1') });
  expect(JSON.stringify(await world.preview(ROLLBACK))).toContain('Ichor cannot tell');
  const rollback = await world.work(ROLLBACK);
  expect(rollback, rollback.message).toMatchObject({ exit: 0 });
  expect(await world.apply()).toMatchObject({ exit: 0 });
  expect(machineOf(world).installation?.previous).toEqual(good);
});

/** Kills the run once the installer runs, and lets that finish. */
async function installed(world: OperatorWorld): Promise<OperatorWorld> {
  const kill = new AbortController();
  const stop = world.simulation.onChange(() => void (machineOf(world).run?.installer && kill.abort()));
  await world.apply(kill.signal);
  stop();
  await world.clock.advance(600_000);
  return world;
}

test('an image that is installed but never booted is dropped once the file no longer asks for it', async () => {
  const world = await within(
    await installed(await edited(file('v1.13.9', PANICS), { confirmed }, SAVED['v1.13.9'])),
    file('v1.13.9'),
  );

  expect(await world.apply()).toMatchObject({ exit: 0 });
  expect(machineOf(world).installation?.current).toEqual(machineOf(world).run?.image);
});

test('a rollback by talosctl through the firmware is not taken for a choice in the menu', async () => {
  const first = await edited(file('v1.13.9', NO_KEXEC), { confirmed }, SAVED['v1.13.9']);
  await first.apply();
  const inside = await installed(await within(first, file('v1.13.9', NO_KEXEC + PANICS)));

  await inside.ask('cp-1', (session) => session.rollback());
  await inside.clock.advance(900_000);

  expect(machineOf(inside).run?.isStartedByGrub).toBe(true);
  expect(await stepsOf(await within(inside, file('v1.13.9', NO_KEXEC)))).not.toContain('revert-boot');
});

test("Talos' own revert is not taken for a choice in the menu", async () => {
  const inside = await edited(file('v1.13.10'), { confirmed }, SAVED['v1.13.9']);
  inside.simulation.fault('cp-1', { kind: 'boot-fails', talos: 'v1.13.10', message: 'read-only file system' });
  expect(await inside.apply()).toMatchObject({ exit: 3 });

  await inside.clock.advance(900_000);
  const world = await within(inside, file('v1.13.9', OTHER));

  expect(await stepsOf(world)).not.toContain('revert-boot');
  expect(await world.apply()).toMatchObject({ exit: 0 });
});

test('an installer that fails in grub-install has changed the default, and the next one does not overwrite the good image', async () => {
  const world = await edited(file('v1.13.9', OTHER), { confirmed }, SAVED['v1.13.9']);
  const good = machineOf(world).run?.image;
  world.simulation.fault('cp-1', { kind: 'install-fails', message: 'failed to install grub: exit status 1' });

  expect(await world.apply()).toMatchObject({ exit: 3, hint: expect.stringContaining("already GRUB's default") });
  world.simulation.fault('cp-1', { kind: 'heal' });

  expect(await world.apply()).toMatchObject({ exit: 0 });
  expect(machineOf(world).installation?.previous).toEqual(good);
});
