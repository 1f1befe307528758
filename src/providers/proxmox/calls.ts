/** Proxmox calls that change a VM, each awaited until its task ends. Callers must have verified the VM's identity. */
import { pollUntil } from '../../base/poll.ts';
import { IchorError, messageOf } from '../../base/errors.ts';
import { editedOptions, type HardwareEdit } from './hardware.ts';
import { read, type VmReading, type VmContext } from './observe-vm.ts';
import type { TaskId, VmUpdate } from './port.ts';
import { followTask } from './tasks.ts';

/** Long enough to allocate or copy disks on slow storage, or for a guest to stop its pods. */
const TASK_TIMEOUT_MS = 10 * 60_000;
const POLL_MS = 2_000;

export async function awaitVmTask(
  { session, clock, signal }: VmContext,
  what: string,
  task: TaskId | undefined,
): Promise<void> {
  if (task !== undefined) await followTask({ session, clock, what, deadlineMs: TASK_TIMEOUT_MS }, task, signal);
}

/** Starts the VM. Succeeds if it is already running. */
export async function start(work: VmContext, host: string): Promise<void> {
  const { session, vmid, signal } = work;
  work.report(`starting VM ${vmid} on ${host}`);

  try {
    await awaitVmTask(work, `starting VM ${vmid} on ${host}`, await session.start(host, vmid, { signal }));
  } catch (reason) {
    // The VM was started by another client, or by an earlier call whose response was lost.
    if (!messageOf(reason).includes('already running')) throw reason;
  }

  await awaitPower(work, host, true);
}

/** Stops the VM. If `isGraceful` is set, asks the guest to shut down instead of cutting the power. */
export async function stop(work: VmContext, host: string, isGraceful = false): Promise<void> {
  const { session, vmid, signal } = work;
  work.report(`${host} ${isGraceful ? 'shuts down' : 'stops'} VM ${vmid}`);
  const task = await (isGraceful
    ? session.shutdown(host, vmid, TASK_TIMEOUT_MS / 1000 - 60, { signal })
    : session.stop(host, vmid, { signal }));
  await awaitVmTask(work, `stopping VM ${vmid} on ${host}`, task);
  await awaitPower(work, host, false);
}

/**
 * Polls until the VM reaches the power state. Under HA, a finished task means only that the request is queued, and the VM may start on another
 * host.
 */
export async function awaitPower(work: VmContext, host: string, isRunning: boolean): Promise<void> {
  const { clock, vmid, signal } = work;
  const hasPower = async (): Promise<boolean> => (await requireVm(work)).machine.isRunning === isRunning;
  if (await pollUntil(hasPower, Boolean, { clock, signal, withinMs: TASK_TIMEOUT_MS, pauseMs: POLL_MS })) return;

  throw new IchorError(
    'failed',
    `VM ${vmid} on ${host} has not ${isRunning ? 'started' : 'stopped'} after 10 minutes`,
    {
      hint: 'Check the console and tasks of the VM in Proxmox, then run the command again.',
    },
  );
}

export async function requireVm(work: VmContext): Promise<VmReading> {
  const found = await read(work);
  if (typeof found !== 'string') return found;
  throw new IchorError('not-found', `VM ${work.vmid} of ${work.node.name} does not exist, or the token cannot see it`, {
    hint: '`ichor plan` shows the current state.',
  });
}

export async function update(
  work: VmContext,
  { host, digest }: VmReading,
  change: Omit<VmUpdate, 'digest'>,
): Promise<void> {
  const { session, vmid, signal } = work;
  await awaitVmTask(
    work,
    `changing VM ${vmid} on ${host}`,
    await session.update(host, vmid, { ...change, digest }, { signal }),
  );
}

/** Applies the edits that `isChosen` accepts, and resolves with the updated VM. */
export async function edit(
  work: VmContext,
  reading: VmReading,
  isChosen: (edit: HardwareEdit) => boolean,
): Promise<VmReading> {
  const { session, vmid, signal } = work;
  const edits = reading.edits.filter((one) => one.change !== 'replace' && isChosen(one));
  if (edits.length === 0) return reading;

  work.report(`VM ${vmid}: ${edits.map(({ key, from, to }) => `${key} ${from} -> ${to}`).join(', ')}`);
  // Do not allocate a volume again if it is among the VM's pending changes: it already exists, and the next start attaches it.
  const isWaiting = ({ action, change, key }: HardwareEdit): boolean =>
    action === 'allocate' && change === 'cold' && (key !== 'tpm' || 'tpmstate0' in reading.pending);
  const of = (...actions: readonly HardwareEdit['action'][]): readonly HardwareEdit[] =>
    edits.filter((one) => actions.includes(one.action) && !isWaiting(one));
  let latest = reading;

  if (of('set', 'allocate', 'delete', 'revert').length > 0) {
    await update(work, reading, {
      set: editedOptions(of('set', 'allocate'), reading.config),
      delete: of('delete').map(({ option }) => option),
      revert: [...new Set(of('revert').map(({ option }) => option))],
    });
    latest = await requireVm(work);
  }

  for (const { option: disk, value } of of('grow')) {
    const task = await session.grow(
      latest.host,
      vmid,
      { disk, gibibytes: Number(value), digest: latest.digest },
      { signal },
    );
    await awaitVmTask(work, `growing ${disk} of VM ${vmid}`, task);
    latest = await requireVm(work);
  }

  return latest;
}
