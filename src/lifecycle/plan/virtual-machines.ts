/** Virtual machines that the spec wants: plans missing ones, and reports on those that exist. */
import { isMeant } from '../checks/virtual-machines.ts';
import { describeVm } from '../../providers/proxmox/vm-options.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { factDigests, type Draft, type NodeDifference } from '../steps/draft.ts';
import { ESTIMATES_MS } from '../steps/estimates.ts';
import type { ConfigDifference } from '../machine-config/diff.ts';
import { valueOf, type NodeObservation } from '../facts/observation.ts';
import { createVm, startVm } from '../steps/make-machine.ts';

/** Before the node is searched for on the network. A machine that answers exists, on any host. */
export function planMachine(draft: Draft, node: NodeSpec, observed: NodeObservation): void {
  const { proxmox } = node;
  const fact = observed.facts.virtualMachine;
  if (proxmox?.api === undefined || observed.reached.kind !== 'unreachable') return;
  if (fact.kind === 'read' && fact.value === null) return;
  const found = valueOf(fact);
  const common = {
    node: node.name,
    facts: factDigests(draft, observed, ['virtualMachine']),
    waitingFor: `the virtual machine of ${node.name} to run`,
  };
  if (found?.kind === 'there') {
    if (!found.isOurs || found.isRunning) return;
    startVm.add(draft, {
      ...common,
      args: { vmid: found.vmid, host: found.host ?? '' },
      because: `the virtual machine ${found.vmid} is there, and switched off`,
      estimateMs: ESTIMATES_MS.startVm,
    });
    return;
  }
  createVm.add(draft, {
    ...common,
    args: { vmid: proxmox.vmid ?? 0, host: proxmox.host ?? '', hardware: describeVm(node, proxmox) },
    because:
      fact.kind === 'read'
        ? `no machine of that Proxmox cluster has the number ${proxmox.vmid}`
        : `Ichor cannot tell whether the machine ${proxmox.vmid} exists: ${fact.why}`,
    preconditions: ['no machine or container has its number', 'its storages take disks and ISO images'],
    estimateMs: ESTIMATES_MS.createVm,
  });
}

/** Hardware of machines that are there: shown, and left alone. */
export function machineDifferences(node: NodeSpec, observed: NodeObservation): readonly NodeDifference[] {
  const machine = valueOf(observed.facts.virtualMachine);
  if (machine?.kind !== 'there' || !isMeant(node, machine) || machine.differences.length === 0) return [];
  const differences = machine.differences.map(({ key, from, to, change }): ConfigDifference => ({
    document: 'proxmox',
    path: key,
    change: 'changed',
    from,
    to: `${to} (${CHANGES[change]})`,
  }));
  return [{ node: node.name, differences, why: 'Ichor does not change the hardware of a virtual machine yet' }];
}

const CHANGES = {
  live: 'can be changed while it runs',
  network: 'can be changed while it runs',
  cold: 'needs it stopped and started in Proxmox; a reboot from inside is not enough',
  replace: 'needs a new machine',
} as const;
