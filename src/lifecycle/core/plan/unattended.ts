/**
 * Decides which steps may run unattended; the runner applies this filter in every round. It uses traits and impacts, never kind names: a step
 * that changes anything is left to the user unless it has `isRoutine`.
 */
import { consentToken, type Consent } from '../consent/consent.ts';
import { isHolderOf } from '../../../observe/facts/holder.ts';
import { registeredNode } from '../../../observe/facts/kubernetes-nodes.ts';
import { windowsOf } from '../../../observe/facts/waves.ts';
import { criticalPathMs } from '../step/estimates.ts';
import { kindOf, onlyWaits, traitsOf } from '../step/step-kind.ts';
import type { Impact, Step } from '../step/step.ts';
import type { PlanInput } from '../step/draft.ts';
import type { Traits } from '../step/traits.ts';
import { holdDisruptions, withoutPostponed } from './held-steps.ts';
import { consentsOf, countsTowardDisruptionLimit, isOnlyVoter } from './invariants.ts';
import { withoutPrecautions, type LeftStep, type Plan } from './plan.ts';
import { refusalOfSteps } from './refusal.ts';
import { awaitedOwner } from './version-owners.ts';
import { activityText } from '../../../kubernetes/version-owners.ts';
import { whyCorrectionWaits } from '../corrections/waiting-corrections.ts';
import { upgradeTargetOf, WHY_HELD } from './held-edits.ts';

export const UNATTENDED_COMMAND = 'ichor watch --apply';

export type UnattendedInput = Pick<PlanInput, 'cluster' | 'observation' | 'heldEdits'>;

const LOSES_DATA = 'it erases data';

/** Lists every impact, so that adding one forces a decision here. */
const BARRED_IMPACTS: Readonly<Record<Impact, string | undefined>> = {
  none: undefined,
  live: undefined,
  restart: undefined,
  network: undefined,
  reboot: undefined,
  resize: undefined,
  upgrade: undefined,
  reinstall: 'it installs Talos',
  destroys: LOSES_DATA,
};

/** Traits that bar a step even if it is routine. */
const BARRED_TRAITS: readonly (readonly [keyof Traits, string])[] = [
  ['startsEtcd', 'it bootstraps etcd'],
  ['downgrade', 'it is a downgrade'],
  ['destroys', LOSES_DATA],
  ['wipes', LOSES_DATA],
  ['emptiesEtcd', LOSES_DATA],
  ['givesUpQuorum', 'it destroys the cluster'],
  ['sharesOutage', 'it stops the control plane'],
  ['leavesCluster', 'it removes a node from the cluster'],
  ['leavesEtcd', 'it removes a member from etcd'],
  ['followsBoot', 'it is part of an install'],
  ['isOnlyShown', 'Ichor shows this step but cannot run it'],
];

/** Returns undefined if the step may run unattended, ignoring its dependencies. */
export function whyNotUnattended(step: Step, input: UnattendedInput): string | undefined {
  const traits = traitsOf(step);
  const target = upgradeTargetOf(step);
  if (target !== undefined && input.heldEdits?.some((edit) => edit.target === target)) return WHY_HELD;
  if (traits.takesFrom !== undefined) return `it unmounts or hides the data of ${traits.takesFrom.join(', ')}`;
  if (traits.waitsWith !== undefined)
    return `it belongs together with a change that never runs unattended (${traits.waitsWith.join(', ')})`;

  const barred =
    traits.needsPerson ?? BARRED_TRAITS.find(([trait]) => Boolean(traits[trait]))?.[1] ?? BARRED_IMPACTS[step.impact];
  if (barred !== undefined) return barred;
  if (traits.isRoutine !== true && !onlyWaits(step)) return 'it never runs unattended';

  const [consent] = ownConsents(step, input);
  if (consent !== undefined) return consent.loss;

  const correction = whyCorrectionWaits(step, input);
  if (correction !== undefined) return correction;

  const hasWindow = windowsOf(input.cluster, step.node ?? '').length > 0;
  if (traits.disruptsPods === true && !hasWindow)
    return 'it changes the pod network or the storage, and the file has no maintenance window';

  return traits.takesNodeDown === true && !hasWindow
    ? 'it takes the node down, and the file has no maintenance window for it'
    : undefined;
}

/** Keeps the steps that may run unattended and moves the rest to `left`, even if a window holds them. */
export function unattendedSubplan(whole: Plan, input: UnattendedInput): Plan {
  const plan = holdDisruptions(withAllowedOutage({ ...whole, steps: withoutPrecautions(whole.steps) }, input), input);
  const { held: waiting = [], consents = [], ...rest } = plan;
  const required = consents.filter(({ need }) => need === 'required');
  const left = new Map<string, LeftStep>();

  for (const step of [...plan.steps, ...waiting.map((heldStep) => heldStep.step)]) {
    const found = leftStep(step, { ...input, required, left });
    if (found !== undefined) left.set(step.id, found);
  }

  const stepsOfLeft = (): readonly Step[] => [...left.values()].map(({ step }) => step);
  const due = withoutPostponed(plan.steps, stepsOfLeft());
  const failure = refusalOfSteps(plan, due);

  if (failure !== undefined)
    for (const step of due.filter((candidate) => traitsOf(candidate).cleansUp !== true))
      left.set(step.id, { step, to: 'person', why: failure.message, confirm: [] });

  for (const step of idleWaits(withoutPostponed(plan.steps, stepsOfLeft())))
    left.set(step.id, { step, to: 'cluster', why: `waiting for ${step.waitingFor}`, confirm: [] });
  const steps = withoutPostponed(plan.steps, stepsOfLeft());
  const held = waiting.filter(({ step }) => !left.has(step.id));
  const offers = consents.filter(({ need }) => need !== 'required');

  return {
    ...rest,
    steps,
    held: held.length > 0 ? held : undefined,
    ...(left.size > 0 && { left: [...left.values()] }),
    consents: offers.length > 0 ? offers : undefined,
    estimateMs: criticalPathMs(steps),
  };
}

/** Applies `limits.upgradeOnlyControlPlane`. It grants no `reboot` consent, which would allow other reboots too. */
function withAllowedOutage(plan: Plan, { cluster, observation }: UnattendedInput): Plan {
  if (cluster.limits.upgradeOnlyControlPlane === undefined) return plan;

  const isAllowed = (node = ''): boolean => isOnlyVoter(node, observation) && windowsOf(cluster, node).length > 0;
  const allow = (step: Step): Step =>
    (traitsOf(step).upgrades === 'control-plane' || traitsOf(step).leavesFailedImage === true) && isAllowed(step.node)
      ? { ...step, args: { ...step.args, isAllowedOutage: true } }
      : step;

  // Every other step that reboots the node still asks for its own consent.
  const isOfOutage = ({ action, need, node }: Consent): boolean =>
    action === 'reboot' && need === 'required' && isAllowed(node);

  return {
    ...plan,
    steps: plan.steps.map(allow),
    held: (plan.held ?? []).map((heldStep) => ({ ...heldStep, step: allow(heldStep.step) })),
    consents: (plan.consents ?? []).filter((consent) => !isOfOutage(consent)),
  };
}

interface Context extends UnattendedInput {
  /** The required consents of the plan as a whole. */
  readonly required: readonly Consent[];
  readonly left: ReadonlyMap<string, LeftStep>;
}

function leftStep(step: Step, context: Context): LeftStep | undefined {
  const before = traitsOf(step).isIndependent ? [] : step.waitsFor.flatMap((id) => context.left.get(id) ?? []);
  // The plan assumes that an unreachable node is blank, but usually the node is just rebooting.
  if (before.length > 0 && before.every(({ to }) => to === 'cluster')) return { step, to: 'cluster', confirm: [] };
  if (before.length === 0 && traitsOf(step).milestone === 'answers')
    return { step, to: 'cluster', why: `waiting for ${step.waitingFor}`, confirm: [] };

  const owner = awaitedOwner(step, context.observation, new Set());
  if (owner !== undefined && countsTowardDisruptionLimit(step, context.observation))
    return { step, to: 'cluster', why: `waiting for ${activityText(owner)}`, confirm: [] };

  const asked = context.required.filter(({ node }) => node === undefined || node === step.node);
  const confirm = [...ownConsents(step, context), ...asked].map(consentToken);
  const why = whyNotUnattended(step, context) ?? asked[0]?.loss;
  if (why !== undefined) return { step, to: 'person', why: `${kindOf(step).describe(step)}: ${why}`, confirm };

  return before.length === 0 ? undefined : { step, to: 'person', confirm };
}

function ownConsents(step: Step, { cluster, observation }: UnattendedInput): readonly Consent[] {
  return consentsOf(step, { cluster, observation, confirmed: new Set() });
}

/** Finds wait steps that are unrelated to any change, so that an unrelated NotReady node does not fail a commit. */
function idleWaits(steps: readonly Step[]): readonly Step[] {
  const changes = steps.filter((step) => !onlyWaits(step) || traitsOf(step).endsEarlierRun).map(({ id }) => id);
  const after = new Set(changes);
  const before = new Set(changes);
  for (const { id, waitsFor } of steps) if (waitsFor.some((other) => after.has(other))) after.add(id);
  for (const { id, waitsFor } of steps.toReversed())
    if (before.has(id)) for (const other of waitsFor) before.add(other);

  return steps.filter(({ id }) => !after.has(id) && !before.has(id));
}

/** Returns the nodes that an unattended run left cordoned. Cordons set by a user or a manual run do not count. */
export function begunNodes({ cluster, observation }: UnattendedInput): ReadonlySet<string> {
  const isBegun = (name: string): boolean =>
    isHolderOf(UNATTENDED_COMMAND, registeredNode(name, observation)?.cordonedBy);
  return new Set(cluster.nodes.map(({ name }) => name).filter(isBegun));
}
