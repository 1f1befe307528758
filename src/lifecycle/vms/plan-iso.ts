/** Plans that a VM has its ISO exactly while its system disk may be empty. */
import { managedVm } from '../../observe/inventory/virtual-machine.ts';
import { plannedStepIds, wasPlanned, type Draft } from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { vmStepArguments } from './plan-vm-teardown.ts';
import { ejectIso, insertIso, runsFromDisk } from './steps/change-iso.ts';

/** Call it once the node's other steps are planned: it comes after them, since each change of a VM outdates the digest that the next sends. */
export function planIsoEjection(draft: Draft, { name, proxmox }: NodeSpec): void {
  if (proxmox?.api === undefined || proxmox.vmid === undefined || draft.barred.has(name)) return;

  const binding = draft.inventory.bindings.find(({ spec }) => spec.name === name);
  if (binding === undefined) return;

  const { vm, seen } = binding;
  const hasIso = wasPlanned(draft, `create-vm/${name}`)
    ? proxmox.source !== 'qcow2'
    : vm.kind === 'managed' && vm.machine.hasInstallIso === true;
  const install = plannedStepIds(draft, [`wait-configured/${name}`]);
  if (!hasIso || (install.length === 0 && !runsFromDisk(seen))) return;

  const changes = draft.steps.filter(({ node, impact }) => node === name && impact !== 'none');
  ejectIso.add(draft, {
    node: name,
    args: { vmid: proxmox.vmid, endsInstall: install.length > 0 ? true : undefined },
    because: 'Proxmox does not migrate a VM with a local ISO, nor start one whose ISO is missing',
    impact: 'live',
    waitsFor: [...new Set([...install, ...changes.map(({ id }) => id)])],
    waitingFor: `the drive of VM ${proxmox.vmid} to be empty`,
    estimateMs: ESTIMATES_MS.apply,
  });
}

/** Returns the steps that a wipe of the node's system disk must wait for. Throws if Proxmox does not say whether the VM would have an ISO to boot. */
export function planIsoInsertion(draft: Draft, name: string): readonly string[] {
  const binding = draft.inventory.binding(name);
  const isKnownElsewhere = binding.vm.kind !== 'managed' && binding.vm.kind !== 'unread';
  if (isKnownElsewhere || binding.spec.proxmox?.source === 'qcow2') return [];

  const machine = managedVm(binding);
  if (machine?.hasEmptyDrive !== true) return [];

  insertIso.add(draft, {
    node: name,
    args: vmStepArguments(machine),
    because: 'the VM has nothing else to boot once its system disk is wiped',
    impact: 'live',
    waitingFor: `the drive of VM ${machine.vmid} to have the ISO`,
    estimateMs: ESTIMATES_MS.startVm,
  });

  return [`insert-iso/${name}`];
}
