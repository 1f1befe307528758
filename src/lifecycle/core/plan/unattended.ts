/**
 * What may run with nobody watching. The runner cuts every plan of an unattended run down to this, in every round. It reads traits and
 * impacts, never names of kinds: a step that changes something is left to a person unless its kind says `isRoutine`.
 */
import { wordOf, type Consent } from '../consent/consent.ts';
import { isHolderOf } from '../../../observe/facts/holder.ts';
import { registeredNode } from '../../../observe/facts/kubernetes-nodes.ts';
import { windowsOf } from '../../../observe/facts/waves.ts';
import { criticalPathMs } from '../step/estimates.ts';
import { kindOf, onlyWaits, traitsOf } from '../step/step-kind.ts';
import type { Impact, Step } from '../step/step.ts';
import type { Traits } from '../step/traits.ts';
import { holdDisruptions, isIndependent, withoutPostponed } from './held-steps.ts';
import { consentsOf, type InvariantInput } from './invariants.ts';
import { withoutPrecautions, type LeftStep, type Plan } from './plan.ts';

/** As Leases and cordons name such a run. */
export const UNATTENDED_COMMAND = 'ichor watch --apply';

export type UnattendedInput = Pick<InvariantInput, 'cluster' | 'observation'>;

const LOSES_DATA = 'it erases data';

/** Each new impact has to be decided here. */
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

/** Also where the kind is routine. */
const BARRED_TRAITS: readonly (readonly [keyof Traits, string])[] = [
  ['startsEtcd', 'it bootstraps etcd'],
  ['goesBack', 'it is a downgrade'],
  ['destroys', LOSES_DATA],
  ['wipes', LOSES_DATA],
  ['emptiesEtcd', LOSES_DATA],
  ['givesUpQuorum', 'it ends the cluster'],
  ['sharesOutage', 'it stops the control plane'],
  ['leavesCluster', 'it takes a node out of the cluster'],
  ['leavesEtcd', 'it takes a member out of etcd'],
  ['followsBoot', 'it belongs to an install'],
  ['isOnlyShown', 'Ichor only shows it'],
];

/** Undefined where the step may run unattended, as far as it depends on the step itself. */
export function whyNotUnattended(step: Step, input: UnattendedInput): string | undefined {
  const traits = traitsOf(step);
  const barred = BARRED_TRAITS.find(([trait]) => Boolean(traits[trait]))?.[1] ?? BARRED_IMPACTS[step.impact];
  if (barred !== undefined) return barred;
  if (traits.isRoutine !== true && !onlyWaits(step)) return 'it never runs unattended';
  const [consent] = ownConsents(step, input);
  if (consent !== undefined) return consent.loss;
  const hasWindow = windowsOf(input.cluster, step.node ?? '').length > 0;
  if (traits.disruptsPods === true && !hasWindow)
    return 'it changes the pod network or the storage, and the file has no maintenance window';
  return traits.takesNodeDown === true && !hasWindow
    ? 'it takes the node down, and the file has no maintenance window for it'
    : undefined;
}

/** The plan with the steps that may run. The others are in `left`, also those that a window would hold. */
export function unattendedPart(whole: Plan, input: UnattendedInput): Plan {
  const plan = holdDisruptions({ ...whole, steps: withoutPrecautions(whole.steps) }, input);
  const { held: waiting = [], consents = [], ...rest } = plan;
  const required = consents.filter(({ need }) => need === 'required');
  const left = new Map<string, LeftStep>();
  for (const step of [...plan.steps, ...waiting.map((one) => one.step)]) {
    const found = leftStep(step, { ...input, required, left });
    if (found !== undefined) left.set(step.id, found);
  }
  const stepsOfLeft = (): readonly Step[] => [...left.values()].map(({ step }) => step);
  for (const step of idleWaits(withoutPostponed(plan.steps, stepsOfLeft())))
    left.set(step.id, { step, to: 'cluster', why: `waiting for ${step.waitingFor}`, confirm: [] });
  const steps = withoutPostponed(plan.steps, stepsOfLeft());
  const held = waiting.filter(({ step }) => !left.has(step.id));
  const offers = consents.filter(({ need }) => need !== 'required');
  return {
    ...rest,
    steps,
    ...(held.length > 0 && { held }),
    ...(left.size > 0 && { left: [...left.values()] }),
    ...(offers.length > 0 && { consents: offers }),
    estimateMs: criticalPathMs(steps),
  };
}

interface Context extends UnattendedInput {
  /** Consents that the plan needs, and no single step. */
  readonly required: readonly Consent[];
  readonly left: ReadonlyMap<string, LeftStep>;
}

function leftStep(step: Step, context: Context): LeftStep | undefined {
  const before = isIndependent(step) ? [] : step.waitsFor.flatMap((id) => context.left.get(id) ?? []);
  // The plan for a node that does not answer assumes a blank machine. Most often it only reboots.
  if (before.length > 0 && before.every(({ to }) => to === 'cluster')) return { step, to: 'cluster', confirm: [] };
  if (before.length === 0 && traitsOf(step).milestone === 'answers')
    return { step, to: 'cluster', why: `waiting for ${step.waitingFor}`, confirm: [] };
  const asked = context.required.filter(({ node }) => node === undefined || node === step.node);
  const confirm = [...ownConsents(step, context), ...asked].map(wordOf);
  const why = whyNotUnattended(step, context) ?? asked[0]?.loss;
  if (why !== undefined) return { step, to: 'person', why: `${kindOf(step).describe(step)}: ${why}`, confirm };
  return before.length === 0 ? undefined : { step, to: 'person', confirm };
}

function ownConsents(step: Step, { cluster, observation }: UnattendedInput): readonly Consent[] {
  return consentsOf(step, { cluster, observation, confirmed: new Set() });
}

/** Waits that come neither before nor after a change. A node that is not Ready for reasons of its own must not fail a commit. */
function idleWaits(steps: readonly Step[]): readonly Step[] {
  const changes = steps.filter((step) => !onlyWaits(step) || traitsOf(step).endsEarlierRun).map(({ id }) => id);
  const [after, before] = [new Set(changes), new Set(changes)];
  for (const { id, waitsFor } of steps) if (waitsFor.some((other) => after.has(other))) after.add(id);
  for (const { id, waitsFor } of steps.toReversed())
    if (before.has(id)) for (const other of waitsFor) before.add(other);
  return steps.filter(({ id }) => !after.has(id) && !before.has(id));
}

/** The nodes that an unattended run has cordoned and not given back. A person's cordon, or that of a person's run, allows nothing. */
export function begunNodes({ cluster, observation }: UnattendedInput): ReadonlySet<string> {
  const isBegun = (name: string): boolean =>
    isHolderOf(UNATTENDED_COMMAND, registeredNode(name, observation)?.cordonedBy);
  return new Set(cluster.nodes.map(({ name }) => name).filter(isBegun));
}
