/** Plans `ichor rebuild` and `ichor destroy` for a VM that Ichor manages. */
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { managedVm } from '../../observe/inventory/virtual-machine.ts';
import type { FoundMachine } from '../../providers/proxmox/machines.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { reachNode } from '../bring-up/index.ts';
import { confirmText, consentToken, type Consent } from '../core/consent/consent.ts';
import { requestConsent, configOf, type Draft } from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import { stalePeerFindings } from '../membership/index.ts';
import { planSystemDiskReplacement, planVmDeletion, type VmWork } from '../vms/index.ts';
import { planSystemVolumeWipe } from '../volumes/index.ts';

/** Returns undefined for bare metal, an unmanaged VM or a missing VM. Throws for a VM that Ichor may not touch. */
export function ownVm({ inventory }: Draft, { name }: NodeSpec): FoundMachine | undefined {
  const binding = inventory.binding(name);
  return binding.vm.kind === 'none' ? undefined : managedVm(binding);
}

/** True if a VM in maintenance mode has an unused system disk. A qcow2 image has Talos preinstalled. */
export function hasNewDisk({ proxmox }: NodeSpec, { facts }: NodeObservation): boolean {
  const system = valueOf(facts.systemDisk);
  if (system == null) return true;
  const contents = valueOf(facts.disks)?.find(({ devPath }) => devPath === system.devPath)?.contents ?? [];
  return proxmox?.source === 'qcow2' && contents.every((label) => label === 'STATE');
}

/** True if an interrupted run attached the new system disk but did not delete the old one. */
export function isHalfReplaced({ disks }: FoundMachine): boolean {
  return disks.some(({ role }) => role === 'replaced');
}

/**
 * The consent to replace the disk of a VM that does not answer. It names the volume: the new disk has another name, so the same command
 * cannot wipe the VM a second time.
 */
function unseenDiskConsent(node: string, { disks }: FoundMachine): Consent {
  const volume = disks
    .find(({ role }) => role === 'system')
    ?.volume.split(/[:/]/)
    .at(-1);
  const loss = `${node} gets a new system disk although it does not answer`;
  return { action: 'erase', subject: `${node}/${volume}`, node, loss, need: 'override' };
}

export function mayReplaceUnseen(draft: Draft, node: string, machine: FoundMachine): boolean {
  return requestConsent(draft, unseenDiskConsent(node, machine));
}

export function unseenDiskText(node: string, machine: FoundMachine): string {
  return `To replace the disk although the node does not answer, add ${confirmText([consentToken(unseenDiskConsent(node, machine))])}.`;
}

/** Plans the steps that leave the VM in maintenance mode or delete it. */
export function planVmWipe(
  draft: Draft,
  node: NodeSpec,
  machine: FoundMachine,
  { isRebuilt, hasLeft = false, waitsFor = [] }: { readonly isRebuilt: boolean } & Pick<VmWork, 'hasLeft' | 'waitsFor'>,
): void {
  const { name } = node;
  const { facts } = draft.inventory.binding(name).seen;
  const system = valueOf(facts.systemDisk)?.devPath;
  const lostDisks = (valueOf(facts.disks) ?? []).flatMap(({ devPath }) =>
    !isRebuilt || devPath === system ? devPath : [],
  );
  draft.findings.push(...keptDisks(name, machine, isRebuilt));
  if (!isRebuilt) return void planVmDeletion(draft, name, { lostDisks, hasLeft, waitsFor });

  const replaced = planSystemDiskReplacement(draft, name, { lostDisks, hasLeft, waitsFor });
  reachNode.add(draft, {
    node: name,
    because: 'it boots its image with an empty disk',
    waitsFor: replaced === undefined ? [] : [replaced],
    waitingFor: `${name} to come up in maintenance mode`,
    estimateMs: ESTIMATES_MS.reachVirtual,
  });
  if (hasLeft) return;

  planSystemVolumeWipe(draft, name, [`reach-node/${name}`]);
  draft.findings.push(...stalePeerFindings(node, configOf(draft, name)));
}

export function keptDisks(node: string, { disks }: FoundMachine, isRebuilt: boolean): readonly Finding[] {
  const kept = disks.filter(({ role }) => role === 'foreign' || (isRebuilt && role === 'data'));
  if (kept.length === 0) return [];
  const message = `these disks of ${node} keep their data: ${kept.map(({ key, volume }) => `${key} (${volume})`).join(', ')}`;
  return [{ ...byRule('volumes-stay'), message, node }];
}
