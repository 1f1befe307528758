/** Decides whether the Proxmox VM with a node's VMID is that node's machine, and whether Ichor may change it. */
import { IchorError } from '../../base/errors.ts';
import type { FoundMachine } from '../../providers/proxmox/machines.ts';
import type { MachineSpec } from '../facts/machine-spec.ts';
import { valueOf, type NodeObservation } from '../facts/observation.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

export type VmOwnership =
  /** `none`: the file gives Ichor no VM to manage. `absent`: no VM has the node's VMID. */
  | { readonly kind: 'none' | 'absent' }
  | { readonly kind: 'unread'; readonly why: string }
  /** `managed`: the VM has Ichor's mark, and no evidence contradicts it. `adoptable`: it lacks the mark, but has the node's UUID or MAC. */
  | { readonly kind: 'managed' | 'adoptable'; readonly machine: FoundMachine }
  /** The VM cannot be confirmed as this node's machine. `why` completes a sentence that starts with the VM, such as "VM 301 …". */
  | { readonly kind: 'other'; readonly machine: FoundMachine; readonly why: string };

export function classifyVm(spec: MachineSpec, seen: NodeObservation): VmOwnership {
  const fact = seen.facts.virtualMachine;
  if (spec.proxmox?.api === undefined) return { kind: 'none' };
  if (fact.kind === 'unread') return { kind: 'unread', why: fact.why };

  const machine = fact.value;
  if (machine?.kind !== 'there') return { kind: machine === null ? 'none' : 'absent' };

  const why = whyVmIsForeign(spec, seen, machine);
  if (why !== undefined) return { kind: 'other', machine, why };

  return { kind: machine.isOurs && machine.isCopy !== true ? 'managed' : 'adoptable', machine };
}

function whyVmIsForeign(
  { name, identity }: MachineSpec,
  { reached, facts }: NodeObservation,
  machine: FoundMachine,
): string | undefined {
  if (machine.host === undefined) return 'is not visible to the API token';
  if (machine.ofCluster !== undefined) return `is marked as belonging to the cluster ${machine.ofCluster}`;

  // Two clusters with the same name have the same marks and UUIDs.
  if (reached.kind === 'foreign' && machine.isRunning) return `may belong to another cluster: ${reached.why}`;

  const answers = reached.kind === 'secure' || reached.kind === 'maintenance';
  const uuid = answers ? valueOf(facts.identity)?.uuid?.toLowerCase() : undefined;
  if (uuid !== undefined && uuid !== machine.uuid)
    return `is not the machine that answers as ${name}: their UUIDs differ`;
  if (machine.uuid === undefined) return 'has no UUID';
  if (machine.isOurs && machine.isCopy !== true) return undefined;
  if (machine.uuid === (uuid ?? identity.uuid) || machine.macs.some((mac) => identity.macs.includes(mac)))
    return undefined;

  return machine.isOurs
    ? "is a copy: it has Ichor's marker, but a different UUID"
    : `has neither the UUID nor the MAC address of ${name}`;
}

/** The VM that a step may stop or delete, or undefined if no VM has the node's VMID. Throws in every other case. */
export function managedVm({
  spec,
  vm,
}: {
  readonly spec: MachineSpec;
  readonly vm: VmOwnership;
}): FoundMachine | undefined {
  const { name } = spec;
  const refusal = (message: string, hint: string, code: 'refused' | 'unreachable' = 'refused'): IchorError =>
    new IchorError(code, message, { hint: `${NOTHING_CHANGED} ${hint}` });

  switch (vm.kind) {
    case 'managed':
      return vm.machine;
    case 'absent':
      return undefined;
    case 'none':
      throw refusal(
        `Ichor manages no VM for ${name}`,
        'The node must be in the file, with `proxmox.url` and `proxmox.vmid`.',
      );
    case 'unread':
      throw refusal(
        `Ichor cannot read the VM of ${name}: ${vm.why}`,
        "Check `proxmox.url` and the token, and that the VM's host is on. `proxmox.url` can point to any host of the Proxmox cluster.",
        'unreachable',
      );
    case 'adoptable':
      throw refusal(
        `VM ${vm.machine.vmid} of ${name} was not created by Ichor`,
        `Adopt it first: \`ichor apply --confirm adopt:${name}\`.`,
      );
    default:
      throw refusal(`VM ${vm.machine.vmid} ${vm.why}`, `Check \`proxmox.vmid\` of ${name}.`);
  }
}
