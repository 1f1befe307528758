/** Stops a VM, deletes it, or replaces its system disk. Each call reads the VM again first, and continues what a killed run has begun. */
import { IchorError } from '../../base/errors.ts';
import { edit, follow, readAgain, start, stop, update } from './calls.ts';
import { bootOrderOf, freeKey, isOfCsi, ownedVolumes } from './disks.ts';
import { readPlanned, refuseOther, whyKept, whyNotPlanned, whyNotSame, type PlannedVm } from './guard.ts';
import type { Reading, Work } from './look.ts';
import { ACCEPTED, prepare, whileLocked, type Making } from './make.ts';
import { withReplaced } from './marker.ts';
import type { VmOptions } from './port.ts';
import { systemDisk } from './vm-options.ts';

/** Cuts the power. */
export async function stopPlanned(work: Work, planned: PlannedVm, isGraceful = false): Promise<Making> {
  const reading = await readPlanned(work, planned);
  if (!reading.machine.isRunning) return ACCEPTED;
  const locked = whileLocked(reading);
  if (locked === undefined) await stop(work, reading.host, isGraceful);
  return locked ?? ACCEPTED;
}

export async function deletePlanned(work: Work, planned: PlannedVm): Promise<Making> {
  const { session, vmid, signal } = work;
  refuseKept(work, await readPlanned(work, planned), 'vm');
  const stopped = await stopPlanned(work, planned);
  if (stopped.kind === 'retry') return stopped;
  // The destroy call takes no digest, so verify the VM again immediately before it.
  const reading = await readPlanned(work, planned);
  const locked = whileLocked(reading);
  if (locked !== undefined) return locked;
  const { host } = reading;
  work.report(`${host} deletes VM ${vmid}`);
  await follow(work, `deleting VM ${vmid} on ${host}`, await session.destroy(host, vmid, { signal }));
  await refuseLeftovers(work, host, planned.volumes);
  return ACCEPTED;
}

/** Throws if a volume survived, since it may hold the cluster's keys. Proxmox itself only warns. */
async function refuseLeftovers(
  { session, vmid, signal }: Work,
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
export async function replaceSystemDisk(work: Work, planned: PlannedVm & { system: string }): Promise<Making> {
  let reading = await readAgain(work);
  refuseOther(work, whyNotSame(reading.machine, planned));
  if (reading.machine.disks.some(({ role, volume }) => role === 'system' && volume === planned.system)) {
    refuseOther(work, whyNotPlanned(reading.machine, planned));
    refuseKept(work, reading, 'disk');
    const source = await prepare(work, reading.host);
    const stopped = await stopPlanned(work, planned);
    if (stopped.kind === 'retry') return stopped;
    reading = await readPlanned(work, planned);
    const locked = whileLocked(reading);
    if (locked !== undefined) return locked;
    work.report(`VM ${work.vmid} gets a new system disk`);
    // The CSI driver attaches its volumes again where pods need them. Left attached, Talos could take one for its install disk.
    const detached = reading.machine.disks.filter(isOfCsi).map(({ key }) => key);
    await update(work, reading, { set: newSystem(work, reading, source), delete: detached });
    reading = await readAgain(work);
  }
  reading = await deleteReplaced(work, reading, planned);
  if (reading.machine.isRunning) return ACCEPTED;
  await edit(work, reading, () => true);
  await start(work, reading.host);
  return ACCEPTED;
}

/** The description notes the old volume, so that the next run can tell it from a data disk that somebody has detached. */
function newSystem({ vm }: Work, { config, machine: { disks } }: Reading, source: string): VmOptions {
  const key = disks.find(({ role }) => role === 'system')?.key ?? 'scsi0';
  const old = ownedVolumes(disks.filter(({ role }) => role === 'system' || role === 'replaced'));
  const disk = { description: withReplaced(config['description'], old), [key]: systemDisk(vm, source, key) };
  if (vm.source === 'qcow2') return disk;
  const keys = Object.keys(config);
  const isDrive = (name: string): boolean => /^(none|cdrom|[^,]+:iso\/[^,]+),.*media=cdrom/.test(String(config[name]));
  const drive = keys.find(isDrive) ?? ['ide0', 'ide2'].find((name) => !keys.includes(name)) ?? freeKey('sata', keys);
  const others = bootOrderOf(config).filter((name) => name !== key && name !== drive);
  return { ...disk, [drive]: `${source},media=cdrom`, boot: `order=${[key, drive, ...others].join(';')}` };
}

async function deleteReplaced(
  work: Work,
  reading: Reading,
  { volumes, system }: PlannedVm & { system: string },
): Promise<Reading> {
  const { disks } = reading.machine;
  if (disks.some(({ role, volume }) => role === 'system' && volume === system))
    throw new IchorError('failed', `VM ${work.vmid} still has its old system disk ${system}`, {
      hint: 'Check its tasks and pending changes in Proxmox, then run the command again.',
    });
  const old = disks.filter(({ role, volume }) => role === 'replaced' && volumes.includes(volume));
  if (old.length === 0) return reading;
  const description = withReplaced(reading.config['description'], []);
  await update(work, reading, { set: { description }, delete: old.map(({ key }) => key) });
  return readAgain(work);
}

export function refuseKept({ node }: Work, { machine }: Reading, loses: 'vm' | 'disk'): void {
  const refusal = whyKept(machine, node.name, loses);
  if (refusal !== undefined) throw refusal;
}
