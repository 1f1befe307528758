/** Which of Talos' calls an upgrade uses, and what happens when the installer fails or the run is killed around it. */
import { describe, expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { broughtUp, edited, FILE, line } from '../../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { hasGrub } from '../../../../src/sim/machine/grub.ts';
import type { MachineDefinition } from '../../../../src/sim/definition.ts';

const at = (talos: string, text = FILE): string => text.replace('v1.12.11', talos).replace('v1.33.6', 'v1.35.4');
const SINGLE = FILE.replace(line('w-1', 21), '');
const EXTENSION = 'image: { extensions: [iscsi-tools] }\n';
const single = (talos: string, more = '') => once(() => broughtUp(at(talos, SINGLE) + more));
const on12 = single('v1.12.11');
const on13 = single('v1.13.8');
const on14 = single('v1.14.1');
const on147 = single('v1.14.7');
const confirmed = { confirmed: ['reboot:cp-1'] };
const newer = () => edited(at('v1.13.9', SINGLE), confirmed, on13);
const machineOf = (run: OperatorWorld, node = 'cp-1') => run.simulation.view(node).machine;
const calls = (run: OperatorWorld, method: string, node = 'cp-1') =>
  run.simulation.faults.calls.get(`${node} ${method}`) ?? 0;

test.each([
  ['v1.12.11', on12, { boots: 2, reboots: 0 }],
  ['v1.13.8', on13, { boots: 1, reboots: 1 }],
  ['v1.14.1', on14, { boots: 1, reboots: 1 }],
])(
  'a single node on %s is upgraded; only the staged upgrade of the legacy call boots twice',
  async (talos, saved, wanted) => {
    const run = await edited(at(talos, SINGLE) + EXTENSION, confirmed, saved);
    const { boots } = machineOf(run);

    const result = await run.apply();

    expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [] } });
    expect({ boots: machineOf(run).boots - boots, reboots: calls(run, 'Reboot') }).toEqual(wanted);
    expect(calls(run, 'Upgrade')).toBe(1);
  },
);

test('on Talos 1.14 a staged upgrade reboots the node and installs nothing', async () => {
  const run = await edited(at('v1.14.1', SINGLE), {}, on14);
  const { boots, installation } = machineOf(run);
  const image = 'ghcr.io/siderolabs/installer:v1.14.1';

  await run.ask('cp-1', (session) => session.upgrade({ image, stage: true }));
  await run.clock.advance(600_000);

  expect(machineOf(run)).toMatchObject({ boots: boots + 1, run: { stage: 'running' } });
  expect(machineOf(run).installation?.previous).toEqual(installation?.previous);
});

test('a node whose kernel arguments are in its config keeps the legacy call, which passes them on', async () => {
  const patch = 'patches: [{ machine: { install: { grubUseUKICmdline: false, extraKernelArgs: [iommu=pt] } } }]\n';
  const run = await edited(at('v1.13.9', SINGLE) + patch, confirmed, single('v1.13.8', patch));

  expect(await run.apply()).toMatchObject({ exit: 0 });
  expect([calls(run, 'Upgrade'), calls(run, 'Reboot')]).toEqual([1, 0]);
});

test('an installer that fails ends the run with its last line, reboots nothing, and can be run again', async () => {
  const run = await newer();
  const { boots } = machineOf(run);
  const message = 'failed to install bootloader: no space left on device';
  run.simulation.fault('cp-1', { kind: 'install-fails', message });

  const failed = await run.apply();

  expect(failed).toMatchObject({ exit: 3, message: expect.stringMatching(`exit code [17]: .*Error: ${message}`) });
  expect(machineOf(run).boots).toBe(boots);
  run.simulation.fault('cp-1', { kind: 'heal' });
  expect(await run.apply()).toMatchObject({ exit: 0 });
});

/** Kills a run while the installer runs. */
async function killedInInstaller(run: OperatorWorld): Promise<void> {
  const kill = new AbortController();
  const stop = run.simulation.onChange(() => void (machineOf(run).run?.installer !== undefined && kill.abort()));
  expect(await run.apply(kill.signal)).toMatchObject({ exit: 130 });
  stop();
}

test.each([
  ['1.13, at once', 'v1.13.8', on13, 0],
  ['1.13, later', 'v1.13.8', on13, 3_600_000],
  ['1.14, later', 'v1.14.1', on14, 3_600_000],
  ['1.14.7, at once', 'v1.14.7', on147, 0],
  ['1.14.7, later', 'v1.14.7', on147, 3_600_000],
])(
  'after a kill the installer does not run twice, which would overwrite the way back: %s',
  async (_, talos, saved, pauseMs) => {
    const run = await edited(at(talos, SINGLE) + EXTENSION, { ...confirmed, latencies: { upgrade: 120_000 } }, saved);
    const old = machineOf(run).installation?.current;
    await killedInInstaller(run);
    await run.clock.advance(pauseMs);

    const result = await run.apply();

    expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [] } });
    expect(machineOf(run).installation?.previous).toEqual(old);
    expect(calls(run, 'Reboot')).toBe(1);
  },
);

describe.each([
  ['GRUB', false],
  ['systemd-boot', true],
])('from Talos 1.14.6 on, the log does not show how an interrupted installer ended: %s', (_, hasSystemdBoot) => {
  const machine = (definition: MachineDefinition) => ({ ...definition, hasSystemdBoot });

  async function interrupted(fault?: string): Promise<OperatorWorld> {
    const first = await operatorWorld(at('v1.14.7', SINGLE), { machine, latencies: { upgrade: 120_000 } });
    await first.apply();
    const run = await operatorWorld(at('v1.14.9', SINGLE), { ...confirmed, inside: first });
    if (fault !== undefined) run.simulation.fault('cp-1', { kind: 'install-fails', message: fault });

    await killedInInstaller(run);
    await run.clock.advance(600_000);
    run.simulation.fault('cp-1', { kind: 'heal' });
    expect(hasGrub(machineOf(run))).toBe(!hasSystemdBoot);

    return run;
  }

  test('status reports the next boot, and the next run only reboots', async () => {
    const run = await interrupted();
    const installers = machineOf(run).run?.log.filter(({ text }) => text.includes('LifecycleService started'));
    run.simulation.fault('cp-1', { kind: 'install-fails', message: 'a second installer has run' });

    expect(installers).toHaveLength(1);
    expect(JSON.stringify(await run.status())).toContain('but its next boot starts');
    expect(await run.apply()).toMatchObject({ exit: 0 });
    expect(machineOf(run).installation).toMatchObject({
      current: { talos: 'v1.14.9' },
      previous: { talos: 'v1.14.7' },
    });
  });

  test('if it has failed, a rollback is refused, and the upgrade can still be finished', async () => {
    const run = await interrupted('failed to install bootloader: no space left on device');

    expect(await run.work({ verb: 'rollback', node: 'cp-1' })).toMatchObject({ exit: 4 });

    // With GRUB, only the reboot shows that nothing was installed.
    if (!hasSystemdBoot) expect(await run.apply()).toMatchObject({ exit: 3 });
    expect(await run.apply()).toMatchObject({ exit: 0 });
    expect(machineOf(run).installation).toMatchObject({
      current: { talos: 'v1.14.9' },
      previous: { talos: 'v1.14.7' },
    });
  });
});

test('another image than the one that waits for the next boot is refused until a rollback has dropped that one', async () => {
  const first = await newer();
  await killedInInstaller(first);
  await first.clock.advance(300_000);
  const run = await operatorWorld({ text: at('v1.13.9', SINGLE) + EXTENSION }, { ...confirmed, inside: first });

  expect(await run.apply()).toMatchObject({ exit: 4, hint: expect.stringContaining('ichor rollback cp-1') });
  expect(await run.work({ verb: 'rollback', node: 'cp-1' })).toMatchObject({ exit: 0 });
  expect(await run.apply()).toMatchObject({ exit: 0 });
  expect(machineOf(run).installation?.previous?.talos).toBe('v1.13.8');
});

test('a control plane is not rebooted when another one has gone while its installer ran', async () => {
  const text = SINGLE + line('cp-2', 12) + line('cp-3', 13);
  const run = await edited(at('v1.13.9', text), {}, () => broughtUp(at('v1.13.8', text)));
  const planes = ['cp-1', 'cp-2', 'cp-3'];
  const stop = run.simulation.onChange(() => {
    const upgrading = planes.find((name) => machineOf(run, name).run?.installer !== undefined);
    if (upgrading === undefined) return;
    stop();
    run.simulation.fault(upgrading === 'cp-3' ? 'cp-2' : 'cp-3', { kind: 'dead' });
  });

  const result = await run.apply();

  expect(result.exit).not.toBe(0);
  expect(planes.map((name) => calls(run, 'Reboot', name))).toEqual([0, 0, 0]);
});

test('after a reset the plan lists the upgrade of the Talos on the disk, and asks for its confirmation before anything is sent', async () => {
  const run = await edited(
    at('v1.13.9', SINGLE),
    { confirmed: ['reboot:cp-1', 'erase:cp-1', 'forget:home/etcd'] },
    on13,
  );
  await run.work({ verb: 'reset', node: 'cp-1', what: [], graceful: false, off: false });
  const unconfirmed = await operatorWorld({ text: at('v1.13.9', SINGLE) }, { inside: run });

  const { plan } = await unconfirmed.plan();

  expect(plan.steps).toContainEqual(expect.objectContaining({ id: 'upgrade/cp-1', impact: 'upgrade' }));
  expect(JSON.stringify(plan.findings)).not.toContain('another cluster');
  expect(await unconfirmed.apply()).toMatchObject({ exit: 4, hint: expect.stringContaining('--confirm reboot:cp-1') });
  expect(machineOf(run).run?.stage).toBe('maintenance');
  expect(await run.apply()).toMatchObject({ exit: 0, plan: { steps: [] } });
  expect(machineOf(run).run?.image.talos).toBe('v1.13.9');
});
