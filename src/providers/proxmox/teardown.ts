/** Stops a VM, deletes it, or replaces its system disk. Each call reads the VM again first, and continues what a killed run has begun. */
import { IchorError } from '../../base/errors.ts';
import { edit, awaitVmTask, requireVm, start, stop, update } from './calls.ts';
import { cdDrivesOf, isoOptions } from './cd-drive.ts';
import { bootOrderOf, freeKey, isCsiVolume, ownedVolumes } from './disks.ts';
import {
  readPlanned,
  refuseIfChanged,
  findDeletionBlocker,
  whyNotPlanned,
  whyNotSame,
  type PlannedVm,
} from './guard.ts';
import type { VmReading, VmContext } from './observe-vm.ts';
import { ACCEPTED, prepare, retryIfLocked, type VmOutcome } from './make.ts';
import { withNotes } from './marker.ts';
import type { VmOptions } from './port.ts';
import { systemDisk } from './vm-options.ts';

/** Stops the VM after checking that it still matches the plan. Cuts the power unless `isGraceful` is set. */
export async function stopPlanned(work: VmContext, planned: PlannedVm, isGraceful = false): Promise<VmOutcome> {
  const reading = await readPlanned(work, planned);
  if (!reading.machine.isRunning) return ACCEPTED;
  const locked = retryIfLocked(reading);
  if (locked === undefined) await stop(work, reading.host, isGraceful);
  return locked ?? ACCEPTED;
}

export async function deletePlanned(work: VmContext, planned: PlannedVm): Promise<VmOutcome> {
  const { session, vmid, signal } = work;
  requireDeletable(work, await readPlanned(work, planned), 'vm');
  const stopped = await stopPlanned(work, planned);
  if (stopped.kind === 'retry') return stopped;

  // The destroy call takes no digest, so verify the VM again immediately before it.
  const reading = await readPlanned(work, planned);
  const locked = retryIfLocked(reading);
  if (locked !== undefined) return locked;

  const { host } = reading;
  work.report(`deleting VM ${vmid} on ${host}`);
  await awaitVmTask(work, `deleting VM ${vmid} on ${host}`, await session.destroy(host, vmid, { signal }));
  await refuseLeftovers(work, host, planned.volumes);

  return ACCEPTED;
}

/** Throws if a volume survived, since it may hold the cluster's keys. Proxmox itself only warns. */
async function refuseLeftovers(
  { session, vmid, signal }: VmContext,
  host: string,
  volumes: readonly string[],
): Promise<void> {
  const storages = [...new Set(volumes.map((volume) => volume.split(':')[0] ?? ''))];
  const listed = await Promise.all(storages.map((storage) => session.volumes(host, storage, 'images', { signal })));
  const left = listed.flat().flatMap(({ id }) => (volumes.includes(id) ? id : []));
  if (left.length === 0) return;

  throw new IchorError('failed', `VM ${vmid} is deleted, but Proxmox could not delete ${left.join(', ')}`, {
    hint: `Run \`pvesm free ${left[0]}\` on ${host}${left.length > 1 ? ', and the same for the others' : ''}. Then run the command again.`,
  });
}

/**
 * Gives the VM a new system disk, the file's image and the file's settings, and starts it. Its other disks, devices, TPM, MAC and UUID stay.
 * The old disk is deleted once the new one is attached.
 */
export async function replaceSystemDisk(work: VmContext, planned: PlannedVm & { system: string }): Promise<VmOutcome> {
  let reading = await requireVm(work);
  refuseIfChanged(work, whyNotSame(reading.machine, planned));

  if (reading.machine.disks.some(({ role, volume }) => role === 'system' && volume === planned.system)) {
    refuseIfChanged(work, whyNotPlanned(reading.machine, planned));
    requireDeletable(work, reading, 'disk');
    const source = await prepare(work, reading.host);
    const stopped = await stopPlanned(work, planned);
    if (stopped.kind === 'retry') return stopped;

    reading = await readPlanned(work, planned);
    const locked = retryIfLocked(reading);
    if (locked !== undefined) return locked;

    work.report(`creating a new system disk for VM ${work.vmid}`);
    // Detach CSI volumes, so that Talos cannot select one as its install disk. The CSI driver reattaches them when pods need them.
    const detached = reading.machine.disks.filter(isCsiVolume).map(({ key }) => key);
    await update(work, reading, { set: newSystemDiskOptions(work, reading, source), delete: detached });
    reading = await requireVm(work);
  }

  reading = await deleteReplaced(work, reading, planned);
  if (reading.machine.isRunning) return ACCEPTED;

  await edit(work, reading, () => true);
  await start(work, reading.host);
  return ACCEPTED;
}

/** Records the old volume in the description, so that the next run can distinguish it from a detached data disk. */
function newSystemDiskOptions({ vm }: VmContext, { config, machine: { disks } }: VmReading, source: string): VmOptions {
  const key = disks.find(({ role }) => role === 'system')?.key ?? 'scsi0';
  const old = ownedVolumes(disks.filter(({ role }) => role === 'system' || role === 'replaced'));
  const disk = { description: withNotes(config['description'], 'replaced', old), [key]: systemDisk(vm, source, key) };
  if (vm.source === 'qcow2') return disk;

  const keys = Object.keys(config);
  const drive =
    cdDrivesOf(config)[0]?.key ?? ['ide0', 'ide2'].find((name) => !keys.includes(name)) ?? freeKey('sata', keys);
  const others = bootOrderOf(config).filter((name) => name !== key && name !== drive);
  const boot = `order=${[key, drive, ...others].join(';')}`;

  return { ...disk, ...isoOptions(disk.description, drive, source), boot };
}

async function deleteReplaced(
  work: VmContext,
  reading: VmReading,
  { volumes, system }: PlannedVm & { system: string },
): Promise<VmReading> {
  const { disks } = reading.machine;
  if (disks.some(({ role, volume }) => role === 'system' && volume === system))
    throw new IchorError('failed', `VM ${work.vmid} still has its old system disk ${system}`, {
      hint: 'Check the tasks and pending changes of the VM in Proxmox, then run the command again.',
    });

  const old = disks.filter(({ role, volume }) => role === 'replaced' && volumes.includes(volume));
  if (old.length === 0) return reading;

  const description = withNotes(reading.config['description'], 'replaced', []);
  await update(work, reading, { set: { description }, delete: old.map(({ key }) => key) });
  return requireVm(work);
}

export function requireDeletable({ node }: VmContext, { machine }: VmReading, loses: 'vm' | 'disk'): void {
  const refusal = findDeletionBlocker(machine, node.name, loses);
  if (refusal !== undefined) throw refusal;
}
