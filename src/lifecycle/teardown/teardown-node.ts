/** Wipes one machine of a running cluster. The node is drained and leaves etcd first, under the usual disruption rules. */
import { IchorError } from '../../base/errors.ts';
import { isVoter } from '../../observe/facts/node-state.ts';
import { isTarget } from '../../observe/inventory/inventory.ts';
import { controlPlanes, type NodeSpec } from '../../spec/model.ts';
import { confirmText } from '../core/consent/consent.ts';
import type { Draft } from '../core/step/draft.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import { planVmPreparation } from '../vms/index.ts';
import { planSystemVolumeWipe } from '../volumes/index.ts';
import { planLeaving, planRemove } from './plan-remove.ts';
import { planReset } from './plan-reset.ts';
import {
  addAfterExistingSteps,
  isForgotten,
  wipeTargets,
  planDeadOrSilent,
  planUnreachableMachine,
  checkReachableAfterWipe,
  classifyMachine,
  type Teardown,
} from './plan-teardown.ts';
import { isSettled } from './steps/await-machine.ts';
import { keptDisks, ownVm, planVmWipe } from './teardown-vm.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';
import { reinstallText } from '../../catalog/reinstall.ts';

/** Always backs up etcd before the wipe, even for a worker. */
export function planNodeTeardown(draft: Draft, node: NodeSpec, work: Teardown): void {
  (work.isRebuilt ? planNodeRebuild : planNodeDestroy)(draft, node, work);
  for (const [index, step] of draft.steps.entries())
    if (traitsOf(step).destroys) draft.steps[index] = { ...step, args: { ...step.args, needsBackup: true } };
}

/** Plans the wipe of a node that is being rebuilt. Adds no step if the machine has no cluster data left. */
function planNodeRebuild(draft: Draft, node: NodeSpec, work: Teardown): void {
  const state = classifyMachine(draft, node, work);
  if (state === 'empty') return;

  refuseLastCopy(draft, node, work);
  if (state === 'half-wiped') return planSystemVolumeWipe(draft, node.name);
  if (work.mayBeInstalling === true && !isSettled(draft.inventory.binding(node.name).seen))
    return planUnreachableMachine(
      draft,
      node,
      work,
      'It may be installing after an earlier rebuild, so Ichor does not wipe it without reaching it. If its console shows that it is dead, add `--again`.',
    );

  if (state === 'unseen') return planDeadOrSilent(draft, node, work);

  checkReachableAfterWipe(draft, node, work);
  if (ownVm(draft, node) === undefined) planGracefulReset(draft, node, work);
  else planVm(draft, node, work);
}

function planNodeDestroy(draft: Draft, node: NodeSpec, work: Teardown): void {
  const { name } = node;
  const { seen, vm } = draft.inventory.binding(name);
  const state = classifyMachine(draft, node, work);
  const machine = ownVm(draft, node);
  if (state !== 'empty') refuseLastCopy(draft, node, work);
  const isSilent = seen.reached.kind === 'unreachable';

  // Wait for a running VM to answer, since it may have pods to drain.
  const mayAnswer =
    machine === undefined ? state === 'unseen' && !(work.off && isSilent) : machine.isRunning && !isSettled(seen);
  if (mayAnswer && !(isSilent && isForgotten(draft, name)))
    return planUnreachableMachine(
      draft,
      node,
      work,
      `If the machine is gone for good, add ${confirmText([`forget:${name}`])}.`,
    );

  if (machine !== undefined) {
    draft.findings.push(...keptDisks(name, machine, false), ...planRemove(draft, name, false, true));
    return;
  }

  if (state === 'half-wiped') planSystemVolumeWipe(draft, name);
  if (state === 'used') checkReachableAfterWipe(draft, node, work);
  const wipe = { what: wipeTargets(node, seen, work), off: work.off, mustAnswer: true } as const;
  draft.findings.push(...planLeaving(draft, name, { keepsDisk: false, isStopped: vm.kind === 'absent', wipe }));
}

/** Resets the node through Talos before its VM is stopped, so that the node is drained and leaves etcd. */
function planVm(draft: Draft, node: NodeSpec, work: Teardown): void {
  const binding = draft.inventory.binding(node.name);
  const machine = ownVm(draft, node);
  if (machine === undefined) return;
  if (machine.isRunning && 'why' in binding.seen.reached && binding.registered?.ready === true)
    throw new IchorError('refused', `${node.name} still runs pods, but its Talos API does not answer`, {
      hint: `${NOTHING_CHANGED} Drain the node with kubectl and stop its VM, then run this again.`,
    });

  planVmPreparation(draft, node.name, 'replace');
  if (isTarget(binding))
    addAfterExistingSteps(draft, () => planGracefulReset(draft, node, { ...work, off: true, wholeDisk: false }));
  addAfterExistingSteps(draft, () => planVmWipe(draft, node, machine, { isRebuilt: true, hasLeft: isTarget(binding) }));
}

function planGracefulReset(draft: Draft, node: NodeSpec, work: Teardown): void {
  const { seen } = draft.inventory.target(node.name);
  // An unhealthy member cannot leave etcd by itself; it is removed afterwards.
  const graceful = node.role === 'worker' || isVoter(seen);
  planReset(draft, { node: node.name, what: wipeTargets(node, seen, work), graceful, off: work.off, mustAnswer: true });
}

function refuseLastCopy(
  { input: { cluster }, inventory }: Draft,
  { name, role }: NodeSpec,
  { isRebuilt, wholeDisk }: Teardown,
): void {
  if (role === 'worker' || inventory.etcd.voters.some(({ node, healthy }) => healthy && node !== name)) return;

  const isOnly = controlPlanes(cluster).length === 1;
  const verb = isRebuilt ? 'rebuild' : 'destroy';
  const way = reinstallText(name, { wholeDisk, isAlone: true });
  const alone = isRebuilt ? `To reinstall it and keep the cluster, run ${way}. ` : '';
  throw new IchorError(
    'refused',
    `${name} may have the last copy of etcd: ${isOnly ? 'it is the only control plane' : 'no other control plane has a working etcd'}`,
    {
      hint: `${NOTHING_CHANGED} ${isOnly ? alone : 'Bring the other control planes back first. '}To wipe the whole cluster, run \`ichor ${verb}\` without --node.`,
    },
  );
}
