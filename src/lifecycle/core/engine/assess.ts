/**
 * Assesses a cluster with the health checks and the cheap health rules. It is used by `status`, `watch`, `doctor` and
 * the end of a run.
 */
import { monotonic, sleep, type Clock } from '../../../base/system.ts';
import type { Condition } from '../../../health/condition.ts';
import { diagnose, type Cause } from '../../../health/diagnose.ts';
import type { ActiveRun, Evidence } from '../../../health/evidence.ts';
import { gatherBasics, type Upkeep } from '../../../health/gather/basic.ts';
import { valueOf, type Observation } from '../../../observe/facts/observation.ts';
import type { Plan } from '../plan/plan.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import type { VerifyResult } from './wait-until-healthy.ts';
import { windowsOf } from '../../../observe/facts/waves.ts';
import { configOf } from '../../../render/configured.ts';
import type { Cluster } from '../../../spec/model.ts';
import { windowStateAt } from '../plan/maintenance-window.ts';
import { ESTIMATES_MS } from '../step/estimates.ts';
import type { PendingEdits } from '../../../health/pending-edits.ts';
import { notePossibleEdits } from '../../../health/possible-edits.ts';
import { clusterFindings } from '../plan/cluster-findings.ts';
import { resultsOf } from '../../../health/judge.ts';
import type { HealthResult } from '../../../health/results.ts';

export interface Planned {
  readonly observation: Observation;
  readonly plan: Plan;
}

export interface Assessment extends Planned {
  readonly conditions: readonly Condition[];
  readonly evidence: Evidence;
  readonly causes: readonly Cause[];
  /** The one list from which exit codes, headlines and alerts follow. */
  readonly results: readonly HealthResult[];
  /** Absent unless the backups of etcd were listed. */
  readonly backups?: Upkeep['backups'];
}

export interface AssessDeps {
  readonly clock: Clock;
  /** Adds further sources before the rules run. It shares the answers of Kubernetes with the checks. */
  addEvidence?(basics: Evidence): Promise<Evidence>;
  read(): Promise<Planned>;
  /** Absent if the cluster must already be as the file says. */
  findPending?(seen: Planned): Promise<PendingEdits>;
  verify(patienceMs: number, pending?: PendingEdits): Promise<VerifyResult>;
  findRun(seen: Planned & Pick<Assessment, 'conditions'>): Promise<ActiveRun | undefined>;
  readUpkeep(observation: Observation): Promise<Upkeep | undefined>;
}

export interface AssessTimeouts {
  /** This says how long to wait for the health checks. */
  readonly checksMs: number;
  /** This says how long to keep reassessing while `isOpen` returns true. */
  readonly causesMs: number;
  /** True while the result may still change by itself. */
  isOpen(result: Assessment): boolean;
}

const PAUSE_MS = 3_000;

/** Pass `known` to reuse a fresh observation and plan. */
export async function assess(
  deps: AssessDeps,
  { checksMs, causesMs, isOpen }: AssessTimeouts,
  signal: AbortSignal,
  known?: Planned,
): Promise<Assessment> {
  let result = await assessOnce(deps, checksMs, known);
  const until = monotonic(deps.clock) + causesMs;

  while (isOpen(result) && monotonic(deps.clock) < until) {
    await sleep(deps.clock, PAUSE_MS, signal);
    result = await assessOnce(deps, Math.min(checksMs, causesMs));
  }

  return result;
}

export async function assessOnce(deps: AssessDeps, checksMs: number, known?: Planned): Promise<Assessment> {
  const first = known ?? (await deps.read());
  const pending = await deps.findPending?.(first);
  const { conditions: checked, input, hasWaited } = await deps.verify(checksMs, pending);
  const conditions = notePossibleEdits(checked, pending);

  // etcd may have come up between the observation and the checks.
  const isOutdated =
    conditions.every(({ state }) => state !== 'failed') &&
    first.observation.nodes.some(({ facts }) => valueOf(facts.etcd)?.kind === 'silent');
  const { observation, plan } = hasWaited || isOutdated ? await deps.read() : first;
  const [run, upkeep] = await Promise.all([
    deps.findRun({ observation, plan, conditions }),
    deps.readUpkeep(observation),
  ]);
  const basics = await gatherBasics(input, {
    observation,
    conditions,
    run,
    upkeep,
    findings: plan.findings,
    // A run has printed them with its plan.
    clusterFindings: deps.findPending === undefined ? undefined : clusterFindings(plan, observation),
    kubernetesUpgrade: plannedKubernetesUpgrade(plan),
    closedWindows: closedWindows(input.cluster, observation),
    sealedNodes: sealedNodes(input.cluster, observation),
  });

  const evidence = (await deps.addEvidence?.(basics)) ?? basics;
  const causes = diagnose(evidence);

  return {
    observation,
    plan,
    conditions,
    evidence,
    causes,
    results: resultsOf({ evidence, causes }),
    backups: upkeep?.backups,
  };
}

function closedWindows(cluster: Cluster, { at }: Observation): Evidence['closedWindows'] {
  const closed = cluster.nodes
    .map(({ name }) => name)
    .filter((node) => windowStateAt(windowsOf(cluster, node), at, ESTIMATES_MS.restart).kind === 'closed');
  return closed.length === 0 ? undefined : closed;
}

function sealedNodes(cluster: Cluster, { nodes }: Observation): Evidence['sealedNodes'] {
  const sealed = cluster.nodes
    .filter(({ name }) => nodes.some(({ node, reached }) => node === name && reached.kind === 'unreachable'))
    .filter((node) => {
      const state = configOf(cluster, node)?.host.encrypted.find(({ name }) => name === 'STATE');
      return state?.keys.every((key) => key === 'tpm' || key === 'kms') === true;
    });
  return sealed.length === 0 ? undefined : sealed.map(({ name }) => name);
}

function plannedKubernetesUpgrade({ steps, held = [] }: Plan): Evidence['kubernetesUpgrade'] {
  const upgrades = (step: Step): boolean => traitsOf(step).upgrades === 'kubernetes';
  if (steps.some(upgrades)) return 'now';
  return held.some(({ step }) => upgrades(step)) ? 'window' : undefined;
}
