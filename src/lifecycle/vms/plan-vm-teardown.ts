/**
 * Plans the steps that stop a node's VM, delete it, or replace its system disk. Each function returns the id of its step, or undefined when
 * there is nothing to do. It throws for a VM that Ichor may not touch. The caller drains the node first.
 */
import { isDeepStrictEqual } from 'node:util';
import { IchorError } from '../../base/errors.ts';
import { isCsiVolume, type VmDisk } from '../../providers/proxmox/disks.ts';
import { plannedVm, findDeletionBlocker } from '../../providers/proxmox/guard.ts';
import type { FoundMachine } from '../../providers/proxmox/machines.ts';
import { SYSTEM_DISK_LINK } from '../../spec/virtual-machine.ts';
import { valueOf } from '../../observe/facts/observation.ts';
import { directoryVolumes } from '../../observe/facts/volumes.ts';
import { managedVm } from '../../observe/inventory/virtual-machine.ts';
import { isVolumeOf } from '../../talos/volume-ids.ts';
import { requestConsent, type Draft } from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import { deleteVm, prepareVm, replaceSystemDisk, stopVm, type VmArguments } from './steps/vm-teardown.ts';
import { dataLoss } from '../core/consent/consent.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

export interface VmWork {
  readonly because?: string;
  readonly waitsFor?: readonly string[];
  /** The whole cluster is torn down, so disruption limits and the quorum check do not apply. */
  readonly givesUpQuorum?: boolean;
  /** Earlier steps remove the node from the cluster, so this step disrupts nothing. */
  readonly hasLeft?: boolean;
  /** The Talos device paths of the erased disks, used to list the affected claims. */
  readonly lostDisks?: readonly string[];
}

/** Verifies permissions, storages and devices for a later step, and has the host download the image. Changes no VM. */
export function planVmPreparation(
  draft: Draft,
  node: string,
  purpose: 'replace' | 'delete',
  work: VmWork = {},
): string | undefined {
  const machine = vmOf(draft, node, purpose === 'delete' ? 'vm' : 'disk');
  if (machine === undefined) return undefined;

  prepareVm.add(draft, {
    ...vmStepSketch(
      node,
      { because: 'the later steps must be known to work before anything is erased', ...work },
      'the checks on Proxmox',
    ),
    args: { ...vmStepArguments(machine, {}), purpose },
  });

  return `prepare-vm/${node}`;
}

export function planVmStop(draft: Draft, node: string, work: VmWork = {}): string | undefined {
  const machine = vmOf(draft, node);
  if (machine?.isRunning !== true) return undefined;

  stopVm.add(draft, {
    ...vmStepSketch(node, work, `VM ${machine.vmid} to stop`),
    args: vmStepArguments(machine, work),
    impact: 'reboot',
  });

  return `stop-vm/${node}`;
}

/** Plans the VM's deletion. It needs the consent `erase:NODE`, plus one such as `erase:NODE/scsi1` for each data disk. */
export function planVmDeletion(draft: Draft, node: string, work: VmWork = {}): string | undefined {
  const machine = vmOf(draft, node, 'vm');
  if (machine === undefined) return undefined;

  for (const disk of machine.disks.filter(({ role }) => role === 'data')) {
    const loss = dataLoss(node, `the data disk ${disk.key} (${diskText(disk)})`);
    const hint = 'To keep a disk, reassign it to another VM in Proxmox first.';
    requestConsent(draft, { action: 'erase', subject: `${node}/${disk.key}`, ...loss, hint, need: 'required' });
  }

  deleteVm.add(draft, {
    ...vmStepSketch(node, work, `VM ${machine.vmid} to be deleted`),
    args: {
      ...vmStepArguments(machine, work),
      destroys: [`VM ${machine.vmid} with its system disk`, ...lostVolumes(draft, node, work)],
      confirm: node,
      lostDisks: work.lostDisks,
    },
    impact: 'destroys',
  });

  return `delete-vm/${node}`;
}

/** Plans a new system disk, with the consent `erase:NODE`. The step ends when the VM runs again; Talos then comes up in maintenance. */
export function planSystemDiskReplacement(draft: Draft, node: string, work: VmWork = {}): string | undefined {
  const machine = vmOf(draft, node, 'disk');
  if (machine === undefined) return undefined;

  const system = machine.disks.find(({ role }) => role === 'system');
  if (system === undefined)
    throw new IchorError('refused', `VM ${machine.vmid} of ${node} does not boot from a disk that it owns`, {
      hint: `${NOTHING_CHANGED} Check the boot order of the VM in Proxmox.`,
    });

  refuseUnclearInstall(draft, node, machine, system);
  replaceSystemDisk.add(draft, {
    ...vmStepSketch(node, work, `VM ${machine.vmid} to run with a new system disk`),
    args: {
      ...vmStepArguments(machine, work),
      system: system.volume,
      destroys: [`its system disk (${diskText(system)})`, ...lostVolumes(draft, node, work)],
      confirm: node,
      lostDisks: work.lostDisks,
    },
    impact: 'destroys',
  });

  return `replace-system-disk/${node}`;
}

/** Names the user and raw volumes on the erased disks, since a Proxmox disk's name does not show its contents. */
function lostVolumes({ inventory }: Draft, node: string, { lostDisks = [] }: VmWork): readonly string[] {
  const volumes = valueOf(inventory.binding(node).seen.facts.volumes) ?? [];
  const directories = directoryVolumes(volumes);
  return volumes.flatMap(({ id, disk = '' }) =>
    directories.includes(id) || (isVolumeOf(id, 'user', 'raw') && lostDisks.includes(disk)) ? `the volume ${id}` : [],
  );
}

/** Refuses an ambiguous `install.disk` before the old disk is deleted, since `apply` would then refuse to install. */
function refuseUnclearInstall({ input }: Draft, node: string, { vmid, disks }: FoundMachine, system: VmDisk): void {
  const install = input.cluster.nodes.find(({ name }) => name === node)?.install;
  const others = disks.filter((disk) => disk !== system && /^(scsi|virtio)/.test(disk.key) && !isCsiVolume(disk));
  const isAny = isDeepStrictEqual(install?.disk, { type: 'virtio' }) && others.length > 0;
  if (!isAny && (install?.device !== SYSTEM_DISK_LINK || system.key === 'scsi0')) return;

  throw new IchorError(
    'refused',
    `\`install.disk\` of ${node} does not distinguish the system disk of VM ${vmid} from its other disks`,
    {
      hint: `${NOTHING_CHANGED} ${system.key === 'scsi0' ? 'List the other disks under `proxmox.disks`' : 'Select the system disk in `install.disk`, by its size for example'}.`,
    },
  );
}

export function vmStepArguments(machine: FoundMachine, { givesUpQuorum, hasLeft }: VmWork = {}): VmArguments {
  return {
    ...plannedVm(machine),
    host: machine.host ?? '',
    ...(givesUpQuorum === true && { givesUpQuorum }),
    ...(hasLeft === true && { hasLeft }),
  };
}

function vmOf({ inventory }: Draft, node: string, loses?: 'vm' | 'disk'): FoundMachine | undefined {
  const machine = managedVm(inventory.binding(node));
  const refusal = machine && loses && findDeletionBlocker(machine, node, loses);
  if (refusal !== undefined) throw refusal;
  return machine;
}

function vmStepSketch(
  node: string,
  { because = 'you requested it', waitsFor = [] }: VmWork,
  waitingFor: string,
): Required<Pick<VmWork, 'because' | 'waitsFor'>> & {
  node: string;
  waitingFor: string;
  preconditions: string[];
  estimateMs: number;
} {
  const preconditions = ['the mark, UUID and disks of the VM still match the plan'];
  return { node, because, waitsFor, waitingFor, preconditions, estimateMs: ESTIMATES_MS.startVm };
}

function diskText({ volume, sizeBytes }: VmDisk): string {
  return sizeBytes === undefined ? `${volume}, detached` : `${volume}, ${Math.ceil(sizeBytes / 2 ** 30)} GiB`;
}
