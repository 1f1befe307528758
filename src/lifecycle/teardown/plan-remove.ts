/** Plans a node's permanent removal: its pods, its etcd member, its Node and optionally its disk. */
import { IchorError } from '../../base/errors.ts';
import type { MachineSpec } from '../../observe/facts/machine-spec.ts';
import { hasOpenPort, isVoter } from '../../observe/facts/node-state.ts';
import type { NodeObservation } from '../../observe/facts/observation.ts';
import { isTarget } from '../../observe/inventory/inventory.ts';
import { managedVm } from '../../observe/inventory/virtual-machine.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes, wantedIp, type Cluster } from '../../spec/model.ts';
import { requestConsent, factDigests, fleetOf, type Draft } from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import { addMemberRemoval, addNodeRemoval } from '../membership/index.ts';
import { shutDown } from '../power/index.ts';
import { planVmDeletion, planVmPreparation, planVmStop } from '../vms/index.ts';
import { planReset, type ResetWork } from './plan-reset.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

export function planRemove(draft: Draft, name: string, keepsDisk: boolean, deletesVm = false): readonly Finding[] {
  if (!deletesVm) return planLeaving(draft, name, { keepsDisk });

  const prepared = planVmPreparation(draft, name, 'delete');
  const binding = draft.inventory.binding(name);

  // Stop the VM of an unreachable node first, since it may still be running and could register its Node again.
  const stopped =
    prepared === undefined || isTarget(binding) ? undefined : planVmStop(draft, name, { waitsFor: [prepared] });
  const first = draft.steps.length;
  const isStopped = managedVm(binding)?.isRunning === false;
  const findings = planLeaving(draft, name, { keepsDisk, isStopped });
  if (prepared === undefined) return findings;

  const leaving = draft.steps
    .splice(first)
    .map((step) => ({ ...step, waitsFor: [...step.waitsFor, stopped ?? prepared] }));
  draft.steps.push(...leaving);

  // Delete the VM last, so that after a killed run the stopped VM still proves that the node is off.
  planVmDeletion(draft, name, { waitsFor: [stopped ?? prepared, ...leaving.map(({ id }) => id)], hasLeft: true });
  return [];
}

/**
 * `isStopped` means that Proxmox reports the VM as off; the next step deletes that VM. By default, the reset powers the machine off.
 * `wipe` overrides the reset's options.
 */
export function planLeaving(
  draft: Draft,
  name: string,
  { keepsDisk, isStopped = false, wipe }: { keepsDisk: boolean; isStopped?: boolean; wipe?: Partial<ResetWork> },
): readonly Finding[] {
  const binding = draft.inventory.binding(name);
  const { spec: node, seen, member, registered } = binding;
  if (node.role === 'controlplane' && !draft.inventory.etcd.voters.some(({ healthy }) => healthy))
    throw new IchorError('unreachable', `${name} cannot be removed from the cluster: etcd has no quorum`, {
      hint: `${NOTHING_CHANGED} Bring the control planes back first.`,
    });

  const isThere = isTarget(binding);
  const isUnseen = !isThere && seen.reached.kind !== 'maintenance' && (member ?? registered) !== undefined;
  if (hasOpenPort(seen) && registered?.ready === true)
    throw new IchorError('refused', `${name} still runs, but its Talos API does not answer`, {
      hint: `${NOTHING_CHANGED} Restart the node so that it can leave the cluster gracefully, or switch it off for good. Then run this again.`,
    });

  const loss = `${name} does not answer, so it cannot leave the cluster gracefully. If it boots from its old disk again, it will disturb the cluster`;
  const hint = 'Switch the node on, unless it is gone for good.';
  if (isUnseen && !isStopped)
    requestConsent(draft, { action: 'forget', subject: name, node: name, loss, need: 'required', hint });
  if (isThere && keepsDisk) addShutdown(draft, node, seen);
  else if (isThere) planReset(draft, { node: name, what: [], graceful: true, off: true, isForGood: true, ...wipe });

  // Remove the member only if there is no graceful reset, during which the node leaves etcd by itself.
  if (member !== undefined && (!isThere || keepsDisk)) addMemberRemoval(draft, node, member);
  if (registered !== undefined) addNodeRemoval(draft, node, registered.name);

  // Do not advise wiping a machine that now serves as another node.
  return (isUnseen || binding.replaces) && !binding.isReused ? [notWipedFinding(name)] : [];
}

/** Two members need each other, so they fail more often than one. */
export function toleranceFindings({ inventory }: Draft, name: string): readonly Finding[] {
  const { member } = inventory.binding(name);
  if (member === undefined || member.learner || inventory.etcd.voters.length !== 3) return [];

  return [
    {
      ...byRule('etcd-two-left'),
      message: `without ${name}, etcd has only two members. If either one goes down, the Kubernetes API goes down too`,
      hint: 'Add a third control plane, or remove another one.',
    },
  ];
}

function notWipedFinding(node: string): Finding {
  return {
    ...byRule('not-wiped'),
    message: `${node} does not answer, so this run neither drains nor wipes it`,
    hint: "Unless an earlier run has wiped this machine, wipe its disk before it boots again. The disk has the cluster's keys, so the machine would rejoin.",
    node,
  };
}

/** A hint that lists the external configuration which still refers to the node. */
export function externalCleanupHint(cluster: Cluster, name: string): string | undefined {
  const node = cluster.nodes.find((spec) => spec.name === name);
  if (node === undefined) return undefined;

  const isPlane = node.role === 'controlplane';
  const names = cluster.certSANs.filter((san) => san === wantedIp(node) || san.split('.')[0] === name);
  const left = [
    ...(isPlane ? ['talosconfigs (`ichor talosconfig`)'] : []),
    ...(isPlane && cluster.endpoint.outside !== undefined ? ['the load balancer (`ichor export balancer`)'] : []),
    ...(node.address.kind === 'reserved' ? ['DHCP reservations (`ichor export reservations`)'] : []),
    ...(names.length > 0 ? [`\`certSANs\` (${names.join(', ')})`] : []),
  ];

  return left.length === 0 ? undefined : `With the node out of the cluster file, update ${left.join(', ')}.`;
}

function addShutdown(draft: Draft, node: MachineSpec, seen: NodeObservation): void {
  const voters = draft.input.observation.nodes.filter(isVoter).length;
  if (node.role === 'controlplane' && isVoter(seen) && voters <= 2)
    throw new IchorError('refused', `etcd would have no quorum to remove ${node.name} once that node is off`, {
      hint:
        voters < controlPlanes(fleetOf(draft.input)).length
          ? `${NOTHING_CHANGED} Bring the other control planes back first.`
          : voters === 1
            ? `${NOTHING_CHANGED} Add another control plane first.`
            : `${NOTHING_CHANGED} Without \`--keep-disk\` the node leaves etcd gracefully before it is wiped.`,
    });

  shutDown.add(draft, {
    node: node.name,
    args: { force: false },
    because: `it leaves the cluster and keeps its disk. If it booted again, ${node.role === 'worker' ? 'it would join again' : 'it would register as a Node, but join etcd only once its etcd data is wiped'}`,
    impact: 'reboot',
    preconditions: ['the other control planes are up', 'etcd keeps quorum without this node'],
    facts: factDigests(draft, seen, ['stage']),
    waitingFor: `${node.name} to be off`,
    estimateMs: ESTIMATES_MS.shutdown,
  });
}
