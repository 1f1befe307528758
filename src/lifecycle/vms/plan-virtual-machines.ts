/** Plans the creation or the start of a node's virtual machine. */
import { describeVm } from '../../providers/proxmox/vm-options.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { factDigests, wasPlanned, type Draft } from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { createVm, startVm } from './steps/make-machine.ts';

/** Runs before the step that finds the node. Plans nothing for a machine that answers, whichever host it is on. */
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
    const isAdopted = wasPlanned(draft, `adopt-vm/${node.name}`);
    if (!(found.isOurs || isAdopted) || found.isRunning) return;

    const edits =
      found.isCopy === true && !isAdopted ? [] : found.differences.filter(({ change }) => change !== 'replace');
    const changes = edits.map(({ key, from, to }) => `${key}: ${from} -> ${to}`);
    startVm.add(draft, {
      ...common,
      args: { vmid: found.vmid, host: found.host ?? '', changes: changes.length > 0 ? changes : undefined },
      because: `the virtual machine ${found.vmid} exists, but is stopped`,
      estimateMs: ESTIMATES_MS.startVm,
    });

    return;
  }

  createVm.add(draft, {
    ...common,
    args: { vmid: proxmox.vmid ?? 0, host: proxmox.host ?? '', hardware: describeVm(node, proxmox) },
    because:
      fact.kind === 'read'
        ? `no VM in that Proxmox cluster has the ID ${proxmox.vmid}`
        : `Ichor cannot tell whether the machine ${proxmox.vmid} exists: ${fact.why}`,
    preconditions: ['no VM or container has this VM ID', 'the storages accept disks and ISO images'],
    estimateMs: ESTIMATES_MS.createVm,
  });
}
