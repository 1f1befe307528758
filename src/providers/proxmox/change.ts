/** Changes a VM's hardware to match the cluster file, and adopts VMs that another tool created. */
import { IchorError } from '../../base/errors.ts';
import { awaitPower, edit, requireVm, stop, update } from './calls.ts';
import { checkBridges } from './cards.ts';
import { emptyDriveOf, installDriveOf, isoOptions } from './cd-drive.ts';
import { checkMappings } from './devices.ts';
import { ownedVolumes } from './disks.ts';
import { refuseIfChanged, whyNotPlanned, whyNotSame, type PlannedVm } from './guard.ts';
import type { VmReading, VmContext } from './observe-vm.ts';
import { ACCEPTED, editAndStart, restore, retryIfLocked, type VmOutcome } from './make.ts';
import { withMark } from './marker.ts';

type VmIdentity = Pick<PlannedVm, 'vmid' | 'uuid'>;

/** Only differences with these keys are applied; the others may still need consent. */
export type PlannedChange = PlannedVm & { keys: readonly string[] };

async function readVerifiedVm(work: VmContext, planned: VmIdentity): Promise<VmReading> {
  const reading = await requireVm(work);
  refuseIfChanged(work, whyNotSame(reading.machine, planned));
  return reading;
}

export async function changeLive(work: VmContext, planned: PlannedChange): Promise<VmOutcome> {
  const reading = await readVerifiedVm(work, planned);
  const locked = retryIfLocked(reading);
  if (locked !== undefined) return locked;
  await checkDevices(work, reading);
  await edit(work, reading, ({ key, change }) => change === 'live' && planned.keys.includes(key));
  return ACCEPTED;
}

/** Changes the VM's NICs, and reverts the change unless `isReachable` finds the node on the new network. */
export async function changeNetwork(
  work: VmContext,
  planned: VmIdentity,
  isReachable: () => Promise<boolean>,
): Promise<VmOutcome> {
  const before = await readVerifiedVm(work, planned);
  const locked = retryIfLocked(before);
  if (locked !== undefined) return locked;

  const edits = before.edits.filter(({ change }) => change === 'network');
  const undo = (): Promise<void> =>
    restore(
      work,
      before,
      edits.map(({ option }) => option),
    );

  try {
    await edit(work, before, (one) => edits.includes(one));
  } catch (reason) {
    // Undo a failed hot-plug, because Proxmox keeps the new value as a pending change.
    if (reason instanceof IchorError && reason.code === 'failed') await undo();
    throw reason;
  }

  if (await isReachable()) return ACCEPTED;

  await undo();
  const tried = edits.map(({ key, to }) => `${key} ${to}`).join(', ');
  throw new IchorError(
    'failed',
    `${work.node.name} did not answer after the change to ${tried}; VM ${work.vmid} is back on its previous network`,
    {
      hint: `Check that this network carries the node's subnet on ${before.host} and on the switch.`,
    },
  );
}

/** The lifecycle's callbacks for a change that needs a power-off. */
export interface GuestCallbacks {
  /** Drains the node. Resolves with the reason if it may not go down yet. */
  clear(): Promise<string | undefined>;
  /** Shuts Talos down through its API. False if the node does not accept the call, as in maintenance mode. */
  shutDown(): Promise<boolean>;
}

/** Stops the VM, changes it and starts it. Nothing is written while it runs: a pending value would take effect at any later start. */
export async function changeCold(work: VmContext, planned: PlannedChange, guest: GuestCallbacks): Promise<VmOutcome> {
  const first = await readVerifiedVm(work, planned);
  if (first.machine.isRunning) {
    await checkDevices(work, first);
    const why = retryIfLocked(first) ?? (await guest.clear());
    if (why !== undefined) return typeof why === 'string' ? { kind: 'retry', why } : why;

    const { machine, host } = await requireVm(work);
    // An earlier step may have added data disks from the cluster file.
    const added = machine.disks.filter(({ serial }) => work.vm.disks?.some(({ name }) => name === serial));
    refuseIfChanged(
      work,
      whyNotPlanned(machine, { ...planned, volumes: [...planned.volumes, ...ownedVolumes(added)] }),
    );

    // HA would restart a VM that powers itself off.
    if (machine.isHaManaged === true) await stop(work, host, true);
    else await ((await guest.shutDown()) ? awaitPower(work, host, false) : stop(work, host));
  }

  const stopped = await readVerifiedVm(work, planned);
  const locked = retryIfLocked(stopped);
  if (locked === undefined) await editAndStart(work, stopped, ({ key }) => planned.keys.includes(key));
  return locked ?? ACCEPTED;
}

async function checkDevices({ session, vm, signal }: VmContext, { host, edits }: VmReading): Promise<void> {
  if (edits.some(({ key }) => key === 'hostpci' || key === 'usb')) await checkMappings(session, { host, vm }, signal);
  if (edits.some(({ property }) => property === 'mtu')) await checkBridges(session, { host, vm }, signal);
}

/** Empties the drive while the VM runs. Leaves any other ISO alone. */
export async function ejectIso(work: VmContext): Promise<VmOutcome> {
  const reading = await requireVm(work);
  const { machine, config } = reading;
  refuseIfChanged(work, machine.isOurs && !machine.isCopy ? undefined : 'it is not the VM that Ichor has marked');
  const drive = installDriveOf(config);
  const locked = retryIfLocked(reading);
  if (drive !== undefined && locked === undefined)
    await update(work, reading, { set: isoOptions(config['description'], drive, undefined) });

  return locked ?? ACCEPTED;
}

/** Puts the node's ISO into the empty drive while the VM runs. The host downloads it if necessary. */
export async function insertIso(work: VmContext, planned: VmIdentity): Promise<VmOutcome> {
  const { host } = await readVerifiedVm(work, planned);
  const iso = await work.provideImage(host);
  const reading = await readVerifiedVm(work, planned);
  if (reading.host !== host) return { kind: 'retry', why: `the ISO to be on ${reading.host}, where the VM is now` };

  const drive = emptyDriveOf(reading.config);
  const locked = retryIfLocked(reading);
  if (drive !== undefined && locked === undefined)
    await update(work, reading, { set: isoOptions(reading.config['description'], drive, iso) });

  return locked ?? ACCEPTED;
}

/** Adds Ichor's mark to the description, and changes nothing else. */
export async function adopt(work: VmContext, { uuid }: VmIdentity): Promise<VmOutcome> {
  const reading = await requireVm(work);
  const { machine, config } = reading;
  refuseIfChanged(work, machine.uuid === uuid ? undefined : `its UUID is ${machine.uuid ?? 'missing'}, not ${uuid}`);
  refuseIfChanged(work, machine.ofCluster && `it is marked as belonging to the cluster ${machine.ofCluster}`);
  const locked = retryIfLocked(reading);
  if (locked !== undefined) return locked;

  const owner = { cluster: work.cluster.name, node: work.node.name };
  await update(work, reading, { set: { description: withMark(config['description'], owner, uuid) } });
  return ACCEPTED;
}
