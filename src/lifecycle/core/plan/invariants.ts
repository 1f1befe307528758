/**
 * Defines the rules that no plan may ever break. They are checked for the whole plan, and again before each action
 * against a fresh observation.
 */
import { majorityOf } from '../../../base/majority.ts';
import { plural } from '../../../base/plural.ts';
import { isNotReady, registeredNode } from '../../../observe/facts/kubernetes-nodes.ts';
import type { Fleet } from '../../../observe/facts/machine-spec.ts';
import { etcdAlarms } from '../../../observe/facts/node-state.ts';
import { nodeIn, unread, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import { etcdOf } from '../../../observe/inventory/etcd.ts';
import { unlistedMachines } from '../../../observe/inventory/unlisted.ts';
import { controlPlanes } from '../../../spec/model.ts';
import {
  confirmText,
  destroyConsent,
  consentToken,
  consentTokens,
  type Confirmed,
  type Consent,
  type ConsentToken,
  withoutCover,
  dataLoss,
  lossSentences,
} from '../consent/consent.ts';
import { isRepairOf } from '../step/repairs.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step, Texts } from '../step/step.ts';
import { absentControlPlanes, absentWorkers, awayHint, isAbsentWorker } from './absent-nodes.ts';
import { unorderedControlPlanes } from './disruption-order.ts';
import { downgradeConsents } from './downgrades.ts';
import { versionOwnerConsents } from './version-owners.ts';

export interface Violation {
  /** The nodes that fill a disruption limit although this run has not taken them down. */
  readonly absent?: readonly string[];
  /** The invariant's stable kebab-case id, such as `second-bootstrap`. */
  readonly invariant: string;
  readonly step: string;
  readonly message: string;
  readonly hint?: string;
  /** The consent that would allow the step despite this violation. */
  readonly consent?: Consent;
  /** True if other steps of this run, which have their own deadlines, will resolve the violation. */
  readonly endsInThisRun?: boolean;
}

export interface InvariantInput {
  readonly cluster: Fleet;
  readonly observation: Observation;
  readonly confirmed: Confirmed;
  /**
   * Workers that are still joining. A replacement machine that reuses an old name has no Node until it has
   * joined.
   */
  readonly joining?: readonly string[];
}

/** Checks a whole plan. `ofPlan` holds all its consents, including those that belong to no single step. */
export function violationsOf(
  steps: readonly Step[],
  input: InvariantInput,
  ofPlan: readonly Consent[] = [],
): readonly Violation[] {
  // If the user confirms machines individually, suggest the missing individual consent and not the blanket one.
  const namesMachines = ofPlan.some(
    (consent) =>
      consent.action === 'erase' && consent.coveredBy !== undefined && input.confirmed.has(consentToken(consent)),
  );
  const consents = namesMachines ? ofPlan.map(withoutCover) : ofPlan;
  const ofSteps = steps.flatMap((step) => [...consentViolations(step, input), ...quorumViolations(step, [], input)]);
  const others = consents.filter(
    (required) => required.need === 'required' && !ofSteps.some(({ consent }) => consent?.loss === required.loss),
  );

  return [
    ...startViolations(steps, input),
    ...orderViolations(steps, input),
    ...others.flatMap((consent) => missingConsentViolations(consent, '', input)),
    // Take `coveredBy` from the plan's consents, since a step's own consent lacks it.
    ...ofSteps.map((violation) => {
      const planned = consents.find(
        (consent) =>
          consent.loss === violation.consent?.loss && consentToken(consent) === consentToken(violation.consent),
      );
      return planned === undefined ? violation : { ...violation, consent: planned, hint: confirmHint([planned]) };
    }),
  ];
}

/**
 * Checks one step just before it acts, given the disruptions in progress. Violations of `limits` are temporary: the engine waits and checks
 * again.
 */
export function violationsOfStart(
  step: Step,
  inDisruption: readonly Step[],
  input: InvariantInput,
): readonly Violation[] {
  return [
    ...startViolations([step], input),
    ...consentViolations(step, input),
    ...quorumViolations(step, inDisruption, input),
    ...limitViolations(step, inDisruption, input),
  ];
}

/** Returns whether the step takes an etcd voter or a registered Node out of a cluster that is meant to keep working. */
export function isDisruption(step: Step, observation: Observation): boolean {
  const { takesNodeDown, sharesOutage } = traitsOf(step);
  if (takesNodeDown !== true || sharesOutage === true || step.node === undefined) return false;
  // Taking down an unreachable machine, or one in maintenance mode, disrupts nothing, even if Kubernetes still lists it. The engine checks
  // again right before it acts.
  if (nodeIn(observation, step.node)?.reached.kind !== 'secure') return false;
  return etcdOf(observation).voters.some((voter) => voter.node === step.node) || isRegistered(step.node, observation);
}

/** A network change does not count: its node stays up, and it sends a config of its own in try mode. */
export function takesControlPlaneAway(
  step: Step,
  cluster: Fleet,
  observation: Observation,
): step is Step & { readonly node: string } {
  const isPlane = controlPlanes(cluster).some(({ name }) => name === step.node);
  return isPlane && step.impact !== 'network' && isDisruption(step, observation);
}

/**
 * Returns true if the step is subject to the disruption limits. That includes service restarts, so that a kubelet or API server cannot
 * fail on all nodes at once.
 */
export function countsTowardDisruptionLimit(step: Step, observation: Observation): boolean {
  return isDisruption(step, observation) || (traitsOf(step).restartsService === true && step.node !== undefined);
}

/** Checks that the plan itself disrupts control planes one at a time, so that the engine need not hold any back. */
function orderViolations(steps: readonly Step[], input: InvariantInput): readonly Violation[] {
  const planes = new Set(controlPlanes(input.cluster).map((node) => node.name));
  const disruptive = steps.filter(
    (step) => step.node !== undefined && planes.has(step.node) && countsTowardDisruptionLimit(step, input.observation),
  );

  return unorderedControlPlanes(steps, disruptive).map(([left, right]) => ({
    invariant: 'control-planes-together',
    step: right.id,
    message: `${left.node ?? '?'} and ${right.node ?? '?'} would be down at the same time, but only one control plane may be down at a time`,
  }));
}

/** Ensures a single etcd cluster: it is bootstrapped once, on a control plane, and never while etcd is alive on any machine. */
function startViolations(steps: readonly Step[], { cluster, observation }: InvariantInput): readonly Violation[] {
  const planes = controlPlanes(cluster).map(({ name }) => name);
  return steps
    .filter((step) => traitsOf(step).startsEtcd !== undefined)
    .flatMap((step, index) => {
      const isEmpty = traitsOf(step).startsEtcd === 'empty';
      const evidence = isEmpty
        ? etcdOf(observation).existenceEvidence
        : etcdOf(observationAfterEtcdWipes(steps, observation)).liveEvidence;
      const elsewhere = `etcd may be bootstrapped only on a control plane, not on ${step.node ?? 'no node'}`;

      return [
        index > 0 && { invariant: 'second-bootstrap', message: 'a plan may bootstrap etcd only once' },
        isEmpty && !planes.includes(step.node ?? '') && { invariant: 'bootstrap-elsewhere', message: elsewhere },
        evidence !== undefined && {
          invariant: 'bootstrap-over-etcd',
          message: `${evidence}, so a bootstrap would create a second cluster`,
        },
      ].flatMap((violation) => (violation === false ? [] : { ...violation, step: step.id }));
    });
}

/** Returns the observation without the members that these steps wipe. The step that starts etcd is checked again just before it acts. */
function observationAfterEtcdWipes(steps: readonly Step[], observation: Observation): Observation {
  const emptied = steps.filter((step) => traitsOf(step).emptiesEtcd === true).map(({ node }) => node);
  if (emptied.length === 0) return observation;
  const nodes = observation.nodes.filter(({ node }) => !emptied.includes(node));
  return { ...observation, nodes, kubernetes: unread('its etcd is emptied') };
}

/** Returns the consents without which the step is refused. */
export function consentsOf(step: Step, { cluster, observation }: InvariantInput): readonly Consent[] {
  const { node = '' } = step;
  const { destroys, followsBoot, givesUpQuorum, isAllowedOutage, staysReachable, outage = 'reboot' } = traitsOf(step);
  const subjects = [destroys?.confirm ?? []].flat();
  const lost = dataLoss(node, destroys?.destroys.join(', ') ?? '');
  const erasures = subjects.map((subject): Consent => ({
    action: 'erase',
    subject,
    ...lost,
    need: 'required',
  }));

  // With `followsBoot` the node is not a voter yet, so check whether it will be the only one.
  const isAlone =
    followsBoot === true
      ? controlPlanes(cluster)
          .map(({ name }) => name)
          .join() === node
      : isDisruption(step, observation) && isOnlyVoter(node, observation);
  const others = [
    ...(givesUpQuorum === true ? [destroyConsent(cluster.name)] : []),
    ...erasures,
    ...downgradeConsents(step),
    ...versionOwnerConsents(step, observation),
  ];
  if (!isAlone || isAllowedOutage === true || staysReachable === true) return others;

  const loss = onlyControlPlaneLoss(node);
  return [
    ...others,
    { action: subjects.includes(node) ? 'erase' : outage, subject: node, node, loss, need: 'required' },
  ];
}

/** Returns the loss of the consent to take a cluster's only control plane down. */
export function onlyControlPlaneLoss(node: string): string {
  return `${node} is the only control plane, so etcd and the Kubernetes API are unavailable while it is down`;
}

export function isOnlyVoter(node: string, observation: Observation): boolean {
  const { size, voters } = etcdOf(observation);
  return size === 1 && voters.some((voter) => voter.node === node);
}

function consentViolations(step: Step, input: InvariantInput): readonly Violation[] {
  return consentsOf(step, input).flatMap((consent) => missingConsentViolations(consent, step.id, input));
}

function missingConsentViolations(consent: Consent, step: string, { confirmed }: InvariantInput): readonly Violation[] {
  if (confirmed.has(consentToken(consent))) return [];
  return [{ invariant: 'unconfirmed', step, message: consent.loss, hint: confirmHint([consent]), consent }];
}

/** Reports all missing consents together, because users stop reading when asked one at a time. Returns undefined if there are no violations. */
export function firstRefusal(
  violations: readonly Violation[],
  others: readonly ConsentToken[] = [],
): Pick<Violation, 'message' | 'hint'> | undefined {
  const permanent = violations.find(({ consent }) => consent === undefined);
  if (permanent !== undefined || violations.length === 0) return permanent;
  const consents = violations.flatMap(({ consent, message }) =>
    consent === undefined ? [] : { ...consent, loss: message },
  );
  return { message: lossSentences(consents).join('; '), hint: confirmHint(consents, others) };
}

function confirmHint(consents: readonly Consent[], others: readonly ConsentToken[] = []): string {
  const hints = [...new Set(consents.flatMap(({ hint }) => hint ?? []))];
  const lead = hints.length === 0 ? 'To allow that' : `${hints.join(' ')} To continue anyway`;
  return `${lead}, run the command again with ${confirmText([...consentTokens(consents), ...others])}.`;
}

export const GIVE_UP_HINT = 'To wipe the whole cluster, run `ichor rebuild` or `ichor destroy`.';

function quorumViolations(step: Step, inDisruption: readonly Step[], input: InvariantInput): readonly Violation[] {
  if (step.node === undefined || !isDisruption(step, input.observation)) return [];
  const away = inDisruption.flatMap(({ node }) => node ?? []);
  const why = quorumLossWithout(step.node, input, { away, leavesEtcd: traitsOf(step).leavesEtcd === true });
  if (why === undefined) return [];
  const isWipe = why.invariant === 'quorum' && traitsOf(step).destroys !== undefined;
  return [{ ...why, step: step.id, ...(isWipe && { hint: `${why.hint} ${GIVE_UP_HINT}` }) }];
}

/**
 * Checks that etcd keeps quorum without this node and the nodes in `away`. Unhealthy voters count towards the cluster size. A single-voter
 * cluster is exempt.
 */
export function quorumLossWithout(
  node: string,
  { cluster, observation }: Pick<InvariantInput, 'cluster' | 'observation'>,
  { away = [], leavesEtcd = false }: { readonly away?: Texts; readonly leavesEtcd?: boolean } = {},
): Omit<Violation, 'step'> | undefined {
  const isPlane = controlPlanes(cluster).some(({ name }) => name === node);
  if (isPlane && nodeIn(observation, node)?.facts.etcd.kind !== 'read')
    return {
      invariant: 'quorum-unknown',
      message: `Ichor cannot tell whether etcd works without ${node}, because it could not read the state of etcd there`,
      hint: 'Wait until etcd on that node answers.',
    };

  const { voters: present, size: known } = etcdOf(observation);
  if (known === 1 || !present.some((voter) => voter.node === node)) return undefined;

  const down = new Set([node, ...away]);
  // A member that leaves shrinks the cluster; a member that is merely down does not.
  const total = leavesEtcd ? known - 1 : known;
  const left = present.filter((voter) => voter.healthy && !down.has(voter.node)).length;
  const needed = majorityOf(total);
  if (left >= needed) return undefined;

  return {
    invariant: 'quorum',
    message: `etcd needs ${needed} of its ${total} members for quorum. Without ${[...down].join(', ')}, only ${left} would be left`,
    hint:
      known === 2
        ? 'A two-member etcd loses quorum if either member is down, so Talos refuses. Add a third control plane. If the cluster file already lists one, `ichor apply` lets it join.'
        : unlistedMachines(cluster, observation).some(({ member }) => member !== undefined)
          ? 'Some members are not in the file. Bring them back and add them to the file, or remove them with `ichor remove NODE`.'
          : 'Bring the other control planes back first.',
  };
}

function limitViolations(step: Step, inDisruption: readonly Step[], input: InvariantInput): readonly Violation[] {
  if (!countsTowardDisruptionLimit(step, input.observation)) return [];

  const roleOf = (name: string | undefined): string | undefined =>
    input.cluster.nodes.find((node) => node.name === name)?.role;
  const role = roleOf(step.node);
  const others = new Set(
    inDisruption.filter((other) => other.node !== step.node && roleOf(other.node) === role).map((other) => other.node),
  );

  return (role === 'controlplane' ? planeLimitViolations : workerLimitViolations)(step, [...others], input);
}

function workerLimitViolations(
  step: Step,
  inDisruption: readonly (string | undefined)[],
  { cluster, observation, joining = [] }: InvariantInput,
): readonly Violation[] {
  const name = step.node ?? '';
  const limit = cluster.limits.maxUnavailable;
  const full = (why: string): Violation => ({
    invariant: 'max-unavailable',
    step: step.id,
    message: `${why}, and the limit for workers is ${limit}`,
  });
  const stillJoining = joining.filter((other) => {
    const node = registeredNode(other, observation);
    return node === undefined || node.waitsForCni;
  });

  // Disrupting an already unavailable worker costs nothing, and two such workers would otherwise deadlock.
  const isAlreadyUnavailable =
    isNotReady(name, observation) ||
    stillJoining.includes(name) ||
    (isRepairOf(step, observation) && isAbsentWorker(name, observation));
  const missing = isAlreadyUnavailable
    ? []
    : absentWorkers(cluster, observation, name).filter((other) => !goesOnWithout(step, other, observation));
  const away = [...new Set([...inDisruption, ...missing])];
  if (away.length >= limit) {
    const state = missing.length === 0 ? 'being disrupted' : 'down or not Ready';
    const gone = missing.find((other) => !inDisruption.includes(other));
    const hint =
      gone === undefined
        ? {}
        : { hint: `${awayHint(gone)} A higher \`limits.maxUnavailable\` lets the run continue without it.` };

    return [
      {
        ...full(`${away.join(', ')} ${plural(away.length, 'is', 'are')} ${state}`),
        ...hint,
        ...(inDisruption.length === 0 && { absent: missing }),
      },
    ];
  }

  if (isAlreadyUnavailable || new Set([...away, ...stillJoining]).size < limit) return [];

  const why = `${stillJoining.join(', ')} ${plural(stillJoining.length, 'is', 'are')} still joining the cluster`;
  return [{ ...full(why), endsInThisRun: true }];
}

/** Allows one disrupted control plane at a time, counting disruptions by other runs, talosctl or kubectl. */
function planeLimitViolations(
  step: Step,
  inDisruption: readonly (string | undefined)[],
  { cluster, observation }: InvariantInput,
): readonly Violation[] {
  const name = step.node ?? '';
  // Let a broken control plane be repaired at once, or several broken by the same setting would deadlock.
  const isBroken =
    etcdAlarms(observation).length > 0 ||
    absentControlPlanes(cluster, observation, '').some((plane) => plane.name === name);
  const isAlreadyUnavailable = isRepairOf(step, observation) && isBroken;
  const absent = isAlreadyUnavailable
    ? []
    : absentControlPlanes(cluster, observation, name).filter((other) => !goesOnWithout(step, other.name, observation));
  const [first] = absent;
  if (first === undefined && inDisruption.length === 0) return [];

  const why =
    first === undefined ? `${inDisruption.join(', ')} is being disrupted` : absent.map((node) => node.why).join('; ');

  return [
    {
      invariant: 'max-unavailable',
      step: step.id,
      message: `${why}, and only one control plane may be down at a time`,
      absent: inDisruption.length === 0 ? absent.map((node) => node.name) : undefined,
      hint: first?.hint,
    },
  ];
}

/** A dead node that returns during the run counts again, so the step waits until it is up. */
function goesOnWithout(step: Step, node: string, observation: Observation): boolean {
  return traitsOf(step).goesOnWithout?.includes(node) === true && nodeIn(observation, node)?.reached.kind !== 'secure';
}

function isRegistered(name: string, observation: Observation): boolean {
  const node = nodeIn(observation, name);
  return (node === undefined ? undefined : valueOf(node.facts.kubernetesNode)) != null;
}
