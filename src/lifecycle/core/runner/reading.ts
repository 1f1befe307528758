/** Builds an operation's plan without changing anything: observes and identifies machines, refuses conflicts, plans, and matches consents. */
import { addonNames } from '../../../addons/index.ts';
import { IchorError } from '../../../base/errors.ts';
import { shellWord } from '../../../base/shell-word.ts';
import { FEATURES } from '../../../catalog/features/features.ts';
import { factoryHost } from '../../../images/node-image.ts';
import { STORAGE_GATES } from '../../../kubernetes/gates/storage.ts';
import type { MachineSpec } from '../../../observe/facts/machine-spec.ts';
import { nodeIn, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import { hostnameOf } from '../../../observe/inventory/binding.ts';
import { identify } from '../../../observe/inventory/inventory.ts';
import { machineNamed, specOfUnlisted, unlistedMachines } from '../../../observe/inventory/unlisted.ts';
import { ALL_FACTS } from '../../../observe/observer/node-facts.ts';
import type { Finding } from '../../../spec/finding.ts';
import type { Cluster } from '../../../spec/model.ts';
import { confirmText, consentToken } from '../consent/consent.ts';
import type { GivenConsents, Subjects } from '../consent/given-consents.ts';
import { whyNoLease } from '../engine/run-lease.ts';
import {
  consentsOf,
  violationsOf,
  violationsOfStart,
  type InvariantInput,
  type Violation,
} from '../plan/invariants.ts';
import { withPendingVolumes } from '../plan/pending-volumes.ts';
import type { Plan } from '../plan/plan.ts';
import { publishConsents } from '../plan/pulled-images.ts';
import { coverSystemDisks } from '../plan/system-disks.ts';
import { unattendedSubplan } from '../plan/unattended.ts';
import { withPrecautions } from '../precautions/precautions.ts';
import { openProbeMemory } from '../precautions/probe-note.ts';
import { fleetOf, type PlanInput } from '../step/draft.ts';
import type { Step } from '../step/step.ts';
import { operationGuard, type BundleGuard } from './bundle-guard.ts';
import { withClaimBackups } from './claim-backups.ts';
import { readOverwrittenClaims, withDrainFindings } from './drain-findings.ts';
import type { Operation, Reading, RunDeps } from './operation.ts';
import { withConsequences } from '../plan/consequences.ts';
import { emptiedIfRefused, withViolations, wouldBeRefused } from '../plan/refusal.ts';
import { withMountUse, withoutStoppedUsers } from './mount-guard.ts';
import { withBackupObstacle, withObstacles } from './obstacles.ts';
import { VERSION_CONTROLLERS } from '../../../kubernetes/version-owners.ts';
import { withWaitFindings } from './wait-findings.ts';
import { revertFindings } from '../plan/revert-findings.ts';
import { NOTHING_CHANGED } from '../../../base/no-change.ts';

export interface ReadOptions {
  readonly bundleGuard?: BundleGuard;
  /** The plan only measures drift, so it keeps its steps even if no run could take them. */
  readonly isForDrift?: boolean;
  /** The plan is only shown, so its run may still be given consents. */
  readonly isPreview?: boolean;
  /** Gets the events `observed` and `plan`. */
  readonly emit?: RunDeps['emit'];
}

/** Observes the cluster, lets the operation plan, and passes that plan through the guards that all operations share. */
export async function readOperation<Facts>(
  deps: RunDeps,
  operation: Operation<Facts>,
  signal: AbortSignal,
  { bundleGuard = operationGuard(deps, operation), emit = deps.emit, isForDrift = false, isPreview }: ReadOptions = {},
): Promise<Reading<Facts>> {
  const input = await readPlanInput(deps, operation, signal);
  const { observation } = input;
  emit({ kind: 'observed', nodes: observation.nodes, complete: true });
  bundleGuard.admit(observation);
  preflight(deps, operation, input);

  // A preview lists the probe that an earlier run has left open, as its run would. That probe is not drift.
  const converges = operation.converges === true;
  const probes = isForDrift ? undefined : (deps.tools.probes ?? openProbeMemory(deps, converges));
  await probes?.recall?.();

  // An operation without `read` has no facts.
  const facts = (await operation.read?.(deps, input, signal)) as Facts;
  const mayRefuse = converges && !isForDrift;
  const review: Review = { deps, operation, input, signal, converges, mayRefuse, isForDrift, isPreview };

  let plan = bundleGuard.review(operation.plan(input, facts), observation);
  plan = (await operation.review?.(deps, plan, signal, input)) ?? plan;
  plan = await withRunnableSteps(plan, review);
  plan = await withSafeguards(plan, review, probes);
  plan = await withLiveFindings(plan, review);

  const title = plan.steps.length === 0 ? undefined : (operation.goal ?? deps.headlineOf?.(plan, observation));
  emit({ kind: 'plan', plan, title });

  return { input, facts, plan, note: operation.note?.(input, facts) };
}

interface Review {
  readonly deps: RunDeps;
  readonly operation: Operation;
  readonly input: PlanInput;
  readonly signal: AbortSignal;
  /** Only operations that apply the file stop for its warnings. A restore, rollback or shutdown must work in an emergency. */
  readonly converges: boolean;
  /** A step that is certain to fail empties the plan. */
  readonly mayRefuse: boolean;
  readonly isForDrift: boolean;
  readonly isPreview: boolean | undefined;
}

/** Finds what stands in the way of the steps, and leaves out those that an unattended run may not take. */
async function withRunnableSteps(draft: Plan, review: Review): Promise<Plan> {
  const { deps, operation, input, signal, converges, mayRefuse } = review;
  const { observation } = input;

  let plan = await withMountUse(draft, { ...deps.tools, observation, signal });
  plan = withConsequences(withPendingVolumes(plan, input, converges), input, { canStop: converges });
  if (operation.isUnattended) plan = unattendedSubplan(plan, input);

  return mayRefuse ? withObstacles(deps.tools, { plan, observation }, signal) : plan;
}

/** Adds the gates, backups, probes and consents that the steps need. */
async function withSafeguards(draft: Plan, review: Review, probes: RunDeps['tools']['probes']): Promise<Plan> {
  const { deps, operation, input, signal, converges, mayRefuse, isForDrift } = review;

  let plan = withPrecautions(draft, input, probes, converges);
  if (!isForDrift) plan = await withClaimBackups(await withBackupObstacle(deps.tools, plan), input, deps.tools, signal);
  if (!isForDrift) plan = (await operation.protectData?.(deps, plan, signal, input)) ?? plan;
  plan = await withoutStoppedUsers(plan, { ...deps.tools, observation: input.observation, signal });
  plan = withConsents(plan, input, deps.consents);

  return mayRefuse ? withoutRefusedWork(plan, input) : plan;
}

/** Adds the findings that need more reads than the observation, such as those about files, drains and lost data. */
async function withLiveFindings(draft: Plan, review: Review): Promise<Plan> {
  const { deps, operation, input, signal, converges, mayRefuse, isForDrift, isPreview } = review;
  const { observation } = input;

  const findings = [...draft.findings, ...((await operation.readFindings?.(deps, draft, signal, input)) ?? [])];
  if (!isForDrift) findings.push(...((await operation.checkFiles?.(deps, draft, signal)) ?? []));
  if (mayRefuse || operation.rotates !== undefined) findings.push(...revertFindings(input.cluster, draft.steps));
  findings.push(...(await readOverwrittenClaims(deps.tools, { observation, plan: draft }, signal)));

  let plan = await withDrainFindings(
    deps.tools,
    { observation, plan: { ...draft, findings }, converges, isPreview },
    signal,
  );
  if (isPreview && !operation.isUnattended) plan = withBudgetsOpen(plan);

  return isForDrift ? plan : withWaitFindings(deps, { observation, plan: emptiedIfRefused(plan) }, signal);
}

/** A budget stops only a run without the consent to suspend it, so the plan keeps its steps, as for any other missing consent. */
function withBudgetsOpen(plan: Plan): Plan {
  const findings = plan.findings.map((finding) => {
    const { stops, ...open } = finding;
    if (finding.rule !== 'drain-budget' || stops === undefined) return finding;

    return {
      ...open,
      holdsRun: true as const,
      hint: `${finding.hint} Ichor refuses the run as long as the PodDisruptionBudget blocks the drain.`,
    };
  });
  return { ...plan, findings };
}

/** Empties the plan if one of its findings, or an invariant, refuses its run. */
export function withoutRefusedWork(plan: Plan, input: PlanInput): Plan {
  return emptiedIfRefused(withViolations(plan, toInvariantInput(input)));
}

/** Observes all nodes, whichever the plan targets, and any unlisted etcd members, which also count towards quorum. */
async function readPlanInput(deps: RunDeps, operation: Operation, signal: AbortSignal): Promise<PlanInput> {
  const { cluster, clock, rendered, images, tools, consents } = deps;
  const observe = (machines: readonly MachineSpec[]): Promise<Observation> =>
    deps.observer.observe(
      { nodes: machines.map(({ name }) => name), facts: ALL_FACTS, kubernetes: true, effort: 'thorough' },
      signal,
    );
  const first = await observe(cluster.nodes);

  // A converging operation admits no unlisted members: its changes wait until the file lists them.
  const admitted =
    operation.converges || first.bundleOwner !== undefined ? [] : machinesToAdmit(cluster, operation, first);
  deps.admit?.(admitted);
  const observation = admitted.length === 0 ? first : await observe([...cluster.nodes, ...admitted]);
  const { digest } = tools;
  const input = {
    cluster,
    admitted,
    rendered,
    images,
    observation,
    now: clock.now(),
    digest,
    confirmed: consents.words,
    hasNewSecrets: deps.hasNewSecrets,
    isSimulated: tools.addons?.sources.isSimulated,
    reviewedSteps: deps.reviewedSteps,
    reviewedSends: deps.reviewedSends,
    isUnattended: operation.isUnattended,
  };

  return operation.completeInput?.(deps, input, signal) ?? input;
}

function machinesToAdmit(cluster: Cluster, operation: Operation, observation: Observation): readonly MachineSpec[] {
  const { node, takesUnlisted } = operation;
  const members = unlistedMachines(cluster, observation).filter(
    ({ name, member, isRunning }) => member !== undefined && isRunning && name !== node,
  );
  if (node === undefined || cluster.nodes.some(({ name }) => name === node))
    return members.map((machine) => specOfUnlisted(machine, cluster));

  const hint = `The file has ${cluster.nodes.map(({ name }) => name).join(', ')}.`;
  if (takesUnlisted !== true) throw new IchorError('not-found', `${cluster.file} has no node ${node}`, { hint });

  const renamed = observation.nodes.find((seen) => hostnameOf(seen) === node)?.node;
  if (renamed !== undefined)
    throw new IchorError('refused', `${node} is the machine that the file calls ${renamed}`, {
      hint: `${NOTHING_CHANGED} ${confirmText([`rename:${renamed}`], 'ichor apply')} renames it, and deletes its old Node. \`ichor remove ${shellWord(renamed)}\` removes it from the cluster.`,
    });

  const named = machineNamed(node, cluster, observation);
  if (named !== undefined) return [named, ...members].map((machine) => specOfUnlisted(machine, cluster));

  const { kubernetes } = observation;
  if (kubernetes.kind === 'read')
    throw new IchorError('not-found', `neither ${cluster.file} nor the cluster has a node ${node}`, { hint });

  throw new IchorError(
    'unreachable',
    `${cluster.file} has no node ${node}, and the cluster cannot be queried: ${kubernetes.why}`,
    { hint: '`ichor status` shows what is missing.' },
  );
}

function preflight({ at }: RunDeps, { node, withoutLease, command }: Operation, input: PlanInput): void {
  const { cluster, observation, admitted } = input;
  if (node !== undefined) {
    const named = at?.get(node);
    const reached = nodeIn(observation, node)?.reached;
    if (named !== undefined && reached?.kind === 'secure' && reached.address !== named)
      throw new IchorError('refused', `the node ${node} answers at ${reached.address}, not at ${named}`, {
        hint: `${NOTHING_CHANGED} If you mean the machine at ${named}, set its address and MAC in the cluster file. Otherwise omit \`--at\`.`,
      });

    identify(cluster, observation, admitted).binding(node);
  }

  const why = withoutLease === 'refused' ? whyNoLease(observation) : undefined;
  if (why !== undefined)
    throw new IchorError('unreachable', `\`${command}\` needs a cluster that accepts writes: ${why}`, {
      hint: `${NOTHING_CHANGED} Bring the control planes back first. If most of them are gone for good, \`ichor backup\` saves what is left, and \`ichor restore FILE\` starts etcd from it.`,
    });
}

/** Adds all consents to the plan, each with the `--confirm` value that grants it, and warns about unknown values. */
export function withConsents(plan: Plan, input: PlanInput, given: GivenConsents): Plan {
  const all = [...(plan.consents ?? []), ...plan.steps.flatMap((step) => consentsOf(step, toInvariantInput(input)))];
  // Add publish consents only if the plan has none. A rebuild has already added them for the images of its later rounds.
  if (!all.some(({ action }) => action === 'publish')) all.push(...publishConsents(input, plan.steps));
  const distinct = [...new Map(all.map((consent) => [`${consentToken(consent)} ${consent.loss}`, consent])).values()];
  const consents = given.match(coverSystemDisks(distinct, plan.steps, input));
  const refusal = given.refusalOfBareValues(consents);
  const findings = [
    ...plan.findings,
    ...(given.words.size === 0 ? [] : given.unknownWords(consentSubjects(input), consents)),
    ...(refusal === undefined ? [] : [wouldBeRefused(refusal)]),
  ];

  return { ...plan, findings, ...(consents.length > 0 && { consents }) };
}

function consentSubjects({ cluster, observation }: PlanInput): Subjects {
  const installed = (observation.platform && valueOf(observation.platform))?.addons ?? [];
  return {
    cluster: cluster.name,
    machines: [...cluster.nodes, ...unlistedMachines(cluster, observation)].map(({ name }) => name),
    addons: [...addonNames(cluster), ...[...installed, ...FEATURES].map(({ name }) => name)],
    gates: [...STORAGE_GATES, ...(cluster.gates ?? [])].map(({ name }) => name).concat(VERSION_CONTROLLERS),
    factories: cluster.nodes.map(factoryHost),
  };
}

function toInvariantInput(input: PlanInput): InvariantInput {
  return { cluster: fleetOf(input), observation: input.observation, confirmed: input.confirmed ?? new Set() };
}

/** Returns the invariants that these steps would violate. */
export function violationsIn({ input, plan }: Reading, steps: readonly Step[]): readonly Violation[] {
  return violationsOf(steps, toInvariantInput(input), plan.consents);
}

/** Adds findings to a dry run's plan that explain why a real run would be refused or would wait. */
export function withRefusals(reading: Reading): Plan {
  const { plan, input } = reading;
  // Deduplicate the violations, since several steps may need the same consent.
  const violations = new Map(
    violationsIn(reading, plan.steps).map((violation) => [`${violation.message} ${violation.hint}`, violation]),
  );
  const refusals = [...violations.values()].map(wouldBeRefused);
  const waits = plan.steps
    .flatMap((step) => violationsOfStart(step, [], toInvariantInput(input)))
    .filter(({ invariant }) => invariant === 'max-unavailable')
    .map((violation): Finding => ({
      ...wouldBeRefused(violation),
      rule: 'would-wait',
      message: `this would wait: ${violation.message}`,
    }));

  return { ...plan, findings: [...plan.findings, ...(refusals.length > 0 ? refusals : waits)] };
}
