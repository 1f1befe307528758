/** Decides whether and how `ichor rebuild` and `ichor destroy` wipe one machine. */
import { IchorError } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { isContainer } from '../../catalog/platforms.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { confirmText, dataLoss } from '../core/consent/consent.ts';
import { requestConsent, type Draft } from '../core/step/draft.ts';
import { rebootMs } from '../core/step/estimates.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import type { StepArguments } from '../core/step/step.ts';
import { wrongMachineMessage } from '../core/step/wrong-machine.ts';
import { planNetworkWipe, planStartIfOff, whyNoNetworkWipe } from '../power/index.ts';
import { planMachine } from '../vms/index.ts';
import { hasSystemVolumesLeft } from '../volumes/index.ts';
import { keepsEphemeral } from './plan-reset.ts';
import { SYSTEM_VOLUMES } from './reset-target.ts';
import { awaitMachine, isSettled } from './steps/await-machine.ts';
import { hasNewDisk, isHalfReplaced, mayReplaceUnseen, ownVm, unseenDiskText } from './teardown-vm.ts';
import { reachabilityAfterWipeFindings } from './reachability-after-wipe.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

export interface Teardown {
  /** The machines get a config again. */
  readonly isRebuilt: boolean;
  /** Powers bare-metal machines off instead of leaving them in maintenance mode. */
  readonly off: boolean;
  /** Wipes the whole system disk of bare-metal machines, not only their config and data. */
  readonly wholeDisk: boolean;
  /** A silent machine is not taken for dead, because an earlier rebuild may have wiped it. */
  readonly mayBeInstalling?: boolean;
}

/**
 * An `empty` machine has no cluster data. A `half-wiped` one is in maintenance mode with system volumes left on another disk. `unseen` means
 * that the state is unknown.
 */
export type MachineState = 'empty' | 'half-wiped' | 'used' | 'unseen';

/** Throws if the wrong machine answers, or if Ichor cannot wipe the machine. */
export function classifyMachine(draft: Draft, node: NodeSpec, { isRebuilt }: Teardown): MachineState {
  const { seen, vm } = draft.inventory.binding(node.name);
  const { reached } = seen;
  if (reached.kind === 'foreign' || reached.kind === 'mistaken') {
    const { message, hint } = wrongMachineMessage(node.name, reached);
    throw new IchorError('refused', message, { hint });
  }

  const machine = ownVm(draft, node);
  if (reached.kind === 'unreachable' && vm.kind === 'absent') return 'empty';
  if (machine !== undefined && (!isRebuilt || isHalfReplaced(machine))) return 'used';
  if (!isSettled(seen)) return machine !== undefined && mayReplaceUnseen(draft, node.name, machine) ? 'used' : 'unseen';
  if (reached.kind !== 'maintenance') return 'used';
  if (machine !== undefined && !hasNewDisk(node, seen)) return 'used';
  if (hasSystemVolumesLeft(draft, seen)) return 'half-wiped';
  if (machine !== undefined || !keepsEphemeral(seen)) return 'empty';

  throw new IchorError('refused', `${node.name} is in maintenance mode and still has its EPHEMERAL partition`, {
    hint: `A machine in maintenance mode cannot be reset. Give it a config with \`ichor apply --node ${shellWord(node.name)}\`, then run this again.`,
  });
}

/** The targets of the reset. Since Talos 1.14, etcd, the kubelet, images and logs can have their own partitions. */
export function wipeTargets(node: NodeSpec, { facts }: NodeObservation, { wholeDisk }: Teardown): readonly string[] {
  if (wholeDisk && !isContainer(node)) return ['system-disk'];
  const own = (valueOf(facts.volumes) ?? []).flatMap(({ id, partition, phase }) =>
    SYSTEM_VOLUMES.includes(id) && partition !== undefined && phase !== 'undeclared' ? id : [],
  );
  return [...new Set(['STATE', 'EPHEMERAL', ...own])];
}

/** Checks that the machine will be reachable after the wipe. An error refuses the plan unless the user has waived the check. */
export function checkReachableAfterWipe(draft: Draft, node: NodeSpec, { off, wholeDisk, isRebuilt }: Teardown): void {
  const isVm = ownVm(draft, node) !== undefined;
  if (isVm ? !isRebuilt : off) return;

  const { seen } = draft.inventory.binding(node.name);
  const findings = reachabilityAfterWipeFindings({
    cluster: draft.input.cluster,
    node,
    seen,
    wholeDisk,
    isRebuilt,
    isVm,
    hasBootServer: draft.input.hasBootServer === true,
  });
  const obstacles = findings.filter(({ severity }) => severity === 'error');
  const subject = `way-back/${node.name}`;
  const loss = `${node.name} may not come back without manual help`;
  if (
    obstacles.length > 0 &&
    !requestConsent(draft, { action: 'skip', subject, node: node.name, loss, need: 'override' })
  )
    throw new IchorError('refused', obstacles.map(({ message }) => message).join('; '), {
      hint: `${NOTHING_CHANGED} ${obstacles.map(({ hint }) => hint).join(' ')} If you can bring the machine back yourself, add ${confirmText([`skip:${subject}`])}.`,
    });

  draft.findings.push(...findings.map((finding) => ({ ...finding, severity: 'warning' as const })));
}

/** True if the user has consented to abandon an unreachable machine. */
export function isForgotten(draft: Draft, node: string): boolean {
  const loss = `Ichor will not wait for ${node}. Never boot that machine from its old disk again`;
  return requestConsent(draft, { action: 'forget', subject: node, node, loss, need: 'override' });
}

/**
 * Plans the wait for a machine in an unknown state, powering it on if needed. The next round plans the wipe, but consent is required now.
 * `otherwise` is a hint on how to continue without the machine.
 */
export function planUnreachableMachine(draft: Draft, node: NodeSpec, work: Teardown, otherwise: string): void {
  const { isRebuilt, off, wholeDisk } = work;
  const { name } = node;
  const { seen } = draft.inventory.binding(name);
  const { reached } = seen;
  const machine = ownVm(draft, node);
  const because = 'why' in reached ? `${name} does not answer: ${reached.why}` : `${name} is starting or stopping`;
  const mayReplace = machine !== undefined && isRebuilt && work.mayBeInstalling !== true;
  const alternative = mayReplace ? unseenDiskText(name, machine) : otherwise;
  const hint =
    `\`ichor runbook ${shellWord(name)}\` has the steps for a machine that does not answer. ${alternative}`.trim();
  const before = draft.steps.length;
  if (machine !== undefined) planMachine(draft, node, seen);
  else if (!off) planStartIfOff(draft, node);
  awaitMachine.add(draft, {
    node: name,
    args: { hint, maySwitchOff: off && machine === undefined },
    because,
    waitsFor: draft.steps.slice(before).map(({ id }) => id),
    waitingFor: `${name} to answer`,
    estimateMs: rebootMs(node),
  });
  const loss = dataLoss(name, 'its config and data, unless it is already wiped');

  // Do not ask yet for a whole-disk wipe on bare metal: that consent names the disk, which is still unknown.
  if (machine !== undefined || !wholeDisk)
    requestConsent(draft, { action: 'erase', subject: name, ...loss, need: 'required' });
  if (reached.kind === 'unreachable')
    draft.findings.push(findingAboutNode(node, { ...byRule('node-unreachable'), message: because, hint }));
}

/** Wipes a machine by network boot if the user has declared it dead and its power control allows that. Otherwise waits for it. */
export function planDeadOrSilent(draft: Draft, node: NodeSpec, work: Teardown): void {
  const binding = draft.inventory.binding(node.name);
  if (binding.seen.reached.kind !== 'unreachable' || whyNoNetworkWipe(binding, node) !== undefined)
    return planUnreachableMachine(draft, node, work, '');
  if (isForgotten(draft, node.name)) return planNetworkWipe(draft, node.name);
  const otherwise = `If the machine is dead, start \`ichor serve netboot\` and add ${confirmText([`forget:${node.name}`])}: Ichor then wipes it from the network.`;
  return planUnreachableMachine(draft, node, work, otherwise);
}

/** Calls `add`, makes the new steps depend on all earlier ones, and merges `args` into their arguments. */
export function addAfterExistingSteps(draft: Draft, add: () => void, args: StepArguments = {}): void {
  const before = draft.steps.map(({ id }) => id);
  add();

  for (const step of draft.steps.splice(before.length))
    draft.steps.push({
      ...step,
      args: { ...step.args, ...args },
      waitsFor: [...new Set([...before, ...step.waitsFor])],
    });
}
