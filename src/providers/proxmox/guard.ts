/** The check right before a VM is stopped, changed or deleted: mark, UUID and disks are read again and compared with the plan. */
import { IchorError } from '../../base/errors.ts';
import { plural } from '../../base/plural.ts';
import { requireVm } from './calls.ts';
import { ownedVolumes } from './disks.ts';
import type { FoundMachine, VmReading, VmContext } from './observe-vm.ts';

/** The VM's identity at planning time. */
export type PlannedVm = {
  vmid: number;
  uuid: string;
  /** The volumes that the VM owns. The CSI driver's volumes come and go, and are not compared. */
  volumes: readonly string[];
};

export function plannedVm({ vmid, uuid = '', disks }: FoundMachine): PlannedVm {
  return { vmid, uuid, volumes: ownedVolumes(disks) };
}

/** Throws unless the VM is the planned one. */
export async function readPlanned(work: VmContext, planned: PlannedVm): Promise<VmReading> {
  const reading = await requireVm(work);
  refuseIfChanged(work, whyNotPlanned(reading.machine, planned));
  return reading;
}

export function refuseIfChanged({ vmid, node }: VmContext, why: string | undefined): void {
  if (why === undefined) return;
  throw new IchorError('refused', `VM ${vmid} of ${node.name} has changed since the plan: ${why}`, {
    hint: 'Ichor did not change the VM. Check the VM in Proxmox, then run the command again for a new plan.',
  });
}

export function whyNotSame(
  machine: FoundMachine,
  { vmid, uuid }: Pick<PlannedVm, 'vmid' | 'uuid'>,
): string | undefined {
  if (!machine.isOurs || machine.vmid !== vmid) return 'its description lacks the ownership marker of this node';
  return machine.uuid === uuid ? undefined : `its UUID is ${machine.uuid ?? 'missing'}, not ${uuid}`;
}

export function whyNotPlanned(machine: FoundMachine, planned: PlannedVm): string | undefined {
  const volumes = ownedVolumes(machine.disks);
  const added = volumes.find((volume) => !planned.volumes.includes(volume));
  const gone = planned.volumes.find((volume) => !volumes.includes(volume));
  return (
    whyNotSame(machine, planned) ?? (added && `it has the new disk ${added}`) ?? (gone && `its disk ${gone} is gone`)
  );
}

/**
 * The reason why Proxmox would refuse to delete the VM or its system disk. Checked by the plan and again by each step. Only the user can
 * remove these obstacles.
 */
export function findDeletionBlocker(machine: FoundMachine, node: string, loses: 'vm' | 'disk'): IchorError | undefined {
  const { vmid, isProtected } = machine;
  if (isProtected !== true)
    return loses === 'vm' ? (whyUnderHa(machine, node) ?? whyReplicated(machine, node)) : whyInSnapshots(machine, node);
  return new IchorError('refused', `VM ${vmid} of ${node} is protected in Proxmox`, {
    hint: `Set \`proxmox: { protection: false }\` and run \`ichor apply\`, or run \`qm set ${vmid} --protection 0\` on its host.`,
  });
}

function whyInSnapshots({ vmid, systemSnapshots = [] }: FoundMachine, node: string): IchorError | undefined {
  if (systemSnapshots.length === 0) return undefined;

  const snapshots = `${plural(systemSnapshots.length, 'snapshot', 'snapshots')} ${systemSnapshots.join(', ')}`;
  return new IchorError(
    'refused',
    `VM ${vmid} of ${node} has the ${snapshots}, so Proxmox cannot delete its system disk`,
    {
      hint: `Delete each snapshot first: \`qm delsnapshot ${vmid} ${systemSnapshots[0]}\` on its host. To be able to roll back, take a Proxmox backup of the VM.`,
    },
  );
}

function whyReplicated({ vmid, replicationJobs: [job] = [] }: FoundMachine, node: string): IchorError | undefined {
  if (job === undefined) return undefined;
  return new IchorError(
    'refused',
    `VM ${vmid} of ${node} has the replication job ${job}, so Proxmox cannot delete it`,
    {
      hint: `Run \`pvesr delete ${job}\` on a Proxmox host first, and wait until the job is gone.`,
    },
  );
}

export function whyUnderHa({ vmid, isHaManaged }: FoundMachine, node: string): IchorError | undefined {
  if (isHaManaged !== true) return undefined;
  return new IchorError('refused', `VM ${vmid} of ${node} is an HA resource`, {
    hint: `Run \`ha-manager remove vm:${vmid}\` on a Proxmox host first.`,
  });
}
