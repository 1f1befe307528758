/** `ichor apply` plans and runs rounds of steps until the cluster matches the file, and then checks the cluster's health. */
import { ERROR_CODES } from '../../base/errors.ts';
import { groupBy } from '../../base/node-names.ts';
import { plural } from '../../base/plural.ts';
import { unmetText, type Condition } from '../../health/condition.ts';
import type { Cause } from '../../health/diagnose.ts';
import { hasSecondNode } from '../../observe/facts/kubernetes-nodes.ts';
import type { Cluster } from '../../spec/model.ts';
import {
  awaitApplications,
  findCheckoutBehind,
  findFirstSyncProblems,
  findUnusableCredentials,
  findRepositoryProblems,
  recordRootSync,
  refetchBeforeChecks,
  withChainFindings,
  withCheckoutBehind,
  withUnsyncedRoot,
} from '../add-ons/index.ts';
import { withFormerData } from '../bring-up/index.ts';
import { notInEffectText } from '../config/index.ts';
import type { AssessTimeouts } from '../core/engine/assess.ts';
import { runSteps, type Engine, type StepOutcome } from '../core/engine/engine.ts';
import { runStepsWatched } from '../core/engine/stalled-nodes.ts';
import { holdSteps, stepWindowState } from '../core/plan/held-steps.ts';
import { skippedStepReasons, nodesWithVerb, settingsText } from '../core/plan/pending-text.ts';
import { barringFindings, pendingDifferences, withoutSteps, type Plan } from '../core/plan/plan.ts';
import { begunNodes, UNATTENDED_COMMAND } from '../core/plan/unattended.ts';
import { planForNodes } from '../core/plan/waiting-nodes.ts';
import type { Ending, Operation, Run, RunDeps } from '../core/runner/operation.ts';
import { criticalPathMs } from '../core/step/estimates.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import { keepDrained, recordInstallers } from '../talos-upgrade/index.ts';
import {
  rebuildMarkOn,
  clearEndingNote,
  forgetWipes,
  writeEndingNote,
  removeMarks,
  type RebuildScope,
} from '../teardown/index.ts';
import { confirmUndone, noteUndoing, recordCommit, recordFailedChanges, withUndoneCommits } from './applied-commits.ts';
import { awaitEffects } from './await-effects.ts';
import { findCausedFault, noteSentSettings } from './caused-faults.ts';
import { changedClause } from '../core/runner/changes-made.ts';
import { keepDailyBackup } from './daily-backup.ts';
import { withStaleMedia } from './stale-media.ts';
import { withRebootForGrowth } from './growing-volumes.ts';
import { endBeforeTransport, powersClusterOff, refusePartialMove } from './move-house.ts';
import { validateOnNodes } from './node-validation.ts';
import { planCluster } from './planner.ts';
import { confirmText, consentTokens } from '../core/consent/consent.ts';
import { isNewCluster, noteNewCluster, withKubeconfigHint } from './new-cluster-note.ts';
import { withStayingSettings } from './staying-settings.ts';
import { lacksSeveralConsents, openConsentTokens } from '../core/plan/open-consents.ts';
import { withLaterConsents } from './later-consents.ts';
import { withWhatStays } from './what-stays.ts';
import { mayHaveGatheredDns, spreadDns } from '../core/runner/spread-dns.ts';
import { asWritten } from '../../observe/machine-config/as-written.ts';
import { hasUndecidedFailure } from '../../health/failing-controllers.ts';
import { isObstacle } from '../../health/run-causes.ts';
import { unchangedEdits, withHeldEdits, type HeldEdit } from '../core/plan/held-edits.ts';
import { valueOf, type Observation } from '../../observe/facts/observation.ts';
import { clearEtcdNote } from '../core/runner/etcd-note.ts';
import { findCutNodePorts } from '../network/index.ts';
import { worstOpenItem } from '../../health/open-item.ts';
import { restoringVolumes } from '../volume-backup/index.ts';
import { withRemarks } from '../core/runner/remarks.ts';
import { findEditEffects } from './edit-effects.ts';
import { findNewWarnings, recordWarnings } from './new-warnings.ts';
import { noteRefusedWorkloads, withRefusedWorkloads } from './refused-workloads.ts';
import { findRevertedEdit, forgetSettledReverts, recordRevert } from './revert-record.ts';
import { findKubePrismClients } from './kubeprism-clients.ts';

/** This says how long to wait after the last step for components that start on their own, such as CoreDNS. */
const HEALTH_TIMEOUT_MS = 10 * 60_000;
/** This says how long to wait for the static pods of a rebuilt node. A longer failure has another cause. */
const REBUILT_TIMEOUT_MS = 3 * 60_000;

export interface ConvergeWork {
  /** The nodes to change. All nodes are still observed. */
  readonly nodes?: ReadonlySet<string>;
  /** Set if this run is the last phase of a rebuild. */
  readonly rebuilds?: RebuildScope;
}

export function converge(work: ConvergeWork = {}): Operation {
  // A rebuild restores the PVCs itself, since it knows them from before its wipes.
  return work.rebuilds === undefined ? restoringVolumes(matchFile(work)) : matchFile(work);
}

function matchFile({ nodes, rebuilds }: ConvergeWork): Operation & Required<Pick<Operation, 'perform'>> {
  let before: Observation | undefined;

  return {
    command: 'ichor apply',
    sends: 'configs',
    withoutLease: 'runs',
    converges: true,
    completeInput: async (deps, input, signal) =>
      withFormerData(deps, await withChainFindings(deps, input, signal), signal),
    review: withUndoneCommits,
    checkFiles: async (deps, plan, signal) => [
      ...(await findRepositoryProblems(deps, plan, signal)),
      ...(await findNewWarnings(deps, plan, signal)),
    ],
    readFindings: async (deps, plan, signal, input) => [
      ...findCheckoutBehind(deps, plan, input.observation),
      ...(await findUnusableCredentials(deps)),
      ...(await findCutNodePorts(deps, plan, signal, input)),
      ...(await findEditEffects(deps, plan, signal, input)),
      ...(await findKubePrismClients(deps, plan, signal, input)),
      ...(await findRevertedEdit(deps, plan, signal, input)),
      ...(await findFirstSyncProblems(deps, plan, signal, input)),
    ],
    plan: (given) =>
      withLaterConsents(given, (input) => {
        const whole = planCluster({ ...input, selected: nodes });
        if (powersClusterOff(whole)) return nodes === undefined ? whole : refusePartialMove();
        const due = holdSteps(nodes === undefined ? whole : planForNodes(whole, nodes, input), input);
        return keepDrained(due, (input.cluster.gates ?? []).length > 0);
      }),
    perform(run) {
      before ??= run.input.observation;
      return perform(run);
    },
    afterFailure,
    endsAfter: powersClusterOff,
    async end(run) {
      if (powersClusterOff(run.plan)) return endBeforeTransport(run);

      await refetchBeforeChecks(run);
      // Comes first, so that the health checks do not see a sync that has only begun.
      const applications = await awaitApplications(run);
      const ending = {
        ...withStayingSettings(
          run,
          withUnsyncedRoot(run, withWhatStays(run, await finishRun(run, { nodes, rebuilds }))),
          before,
        ),
        ...(applications.length > 0 && { applications }),
      };

      if ([0, ERROR_CODES['changes-pending'].exit].includes(ending.exit)) {
        // The run that finishes a new cluster may have had no step that tells the runner to do this.
        if (!mayHaveGatheredDns(run) && (await isNewCluster(run))) await spreadDns(run);
        await endRebuild(run, { nodes, rebuilds });
        if (nodes === undefined) await endRestore(run);
      }

      return withKubeconfigHint(run, withCheckoutBehind(run, withRebootForGrowth(run, withStaleMedia(run, ending))));
    },
  };
}

/** Lists the edits that an earlier unattended run has taken back. */
interface EditHold {
  readonly edits: readonly HeldEdit[];
  /** Gets those that the file still has unchanged. */
  onChecked(edits: readonly HeldEdit[]): void;
}

/**
 * Runs `apply` unattended. With `leftovers`, does nothing but clean up after an interrupted run. If the cluster was already unhealthy, skips the
 * wait for cluster health, which would not show whether the run worked.
 */
export function convergeUnattended(work: 'all' | 'leftovers', wasHealthy: boolean, hold?: EditHold): Operation {
  let before: Observation | undefined;

  return {
    ...matchFile({}),
    command: UNATTENDED_COMMAND,
    isUnattended: true,
    async completeInput(deps, given, signal) {
      const edits = unchangedEdits(hold?.edits ?? [], given);
      hold?.onChecked(edits);

      return withChainFindings(deps, withHeldEdits(given, edits), signal);
    },
    plan(input) {
      const whole = planCluster(input);
      if (work === 'all') return holdSteps(whole, { ...input, begun: begunNodes(input) });
      const steps = withoutSteps(whole.steps, (step) => traitsOf(step).cleansUp === true);
      return { ...whole, steps, consents: [], estimateMs: criticalPathMs(steps) };
    },
    perform(run) {
      before ??= run.input.observation;
      return work === 'all' ? perform(run, begunNodes(run.input)) : runSteps(run.engine, run.steps, run.signal);
    },
    // Keep the marks of an unfinished rebuild on the nodes: an unattended run must not finish a rebuild.
    end: async (run) =>
      work === 'all'
        ? withStayingSettings(run, await finishRun(run, {}, wasHealthy), before)
        : { exit: 0, message: 'nothing is left over from an earlier run' },
  };
}

/** `apply` also finishes an interrupted rebuild. Otherwise the next `ichor rebuild` would only resume the old one. */
async function endRebuild({ parts: deps, input, signal }: Run, { nodes, rebuilds }: ConvergeWork): Promise<void> {
  const isWhole = nodes === undefined || rebuilds === 'cluster';
  const marked = input.observation.nodes
    .filter((seen) =>
      isWhole ? rebuildMarkOn(seen) !== undefined : rebuildMarkOn(seen) === 'node' && nodes.has(seen.node),
    )
    .map(({ node }) => node);

  // The plan may have been empty, and the rebuild may still be running on another computer.
  if (marked.length > 0) await deps.lease?.acquire(input.observation, signal);
  if (marked.length > 0 && rebuilds !== undefined)
    await writeEndingNote(deps.notes, rebuilds === 'node' ? marked[0] : undefined);
  await removeMarks(deps.tools, marked);
  await clearEndingNote(deps.notes);
  await forgetWipes(deps.notes, input.observation);
}

/** A cluster that `apply` has brought into line needs the rest of an interrupted restore no longer. */
async function endRestore({ parts: deps, input: { observation }, signal }: Run): Promise<void> {
  const marked = observation.nodes.flatMap(({ node, facts }) => (valueOf(facts.config)?.restoredFrom ? node : []));

  // The restore may still be running on another computer.
  if (marked.length > 0) await deps.lease?.acquire(observation, signal);
  await removeMarks(deps.tools, marked);
  await clearEtcdNote(deps.notes);
}

async function perform(run: Run, begun: ReadonlySet<string> = new Set()): Promise<readonly StepOutcome[]> {
  const { parts: deps, input, steps, request, signal } = run;
  await validateOnNodes(run);
  await keepDailyBackup(run);
  noteSentSettings(run);
  await noteRefusedWorkloads(run);

  // Record which settings come from the file before sending any, in case the run is killed.
  await deps.recordApplied?.('begun', input.observation, signal, steps);
  await recordInstallers(run);
  await noteUndoing(run);
  const isCommitRecorded = await recordCommit(run);
  await noteNewCluster(run);

  // Like `ichor shutdown`, a move to another place does not wait for a window.
  if (powersClusterOff(run.plan)) return runSteps(run.engine, steps, signal);

  // Check the window again for each step: it may close while the run prepares or waits.
  const isInTime: Engine['isInTime'] = (step, observation) =>
    stepWindowState(step, { ...input, begun, observation, now: deps.clock.now() }).kind === 'open';
  const round = { steps, observation: input.observation };
  const { outcomes, refusal } = await runStepsWatched({ ...run.engine, isInTime }, round, request.askToWait, signal);
  if (signal.aborted) return outcomes;

  // Kubernetes, which stores the record, may have come up during this round.
  if (!isCommitRecorded) await recordCommit(run);
  await recordRootSync(run, outcomes);
  if (refusal !== undefined) throw refusal;

  return outcomes;
}

async function afterFailure(run: Run, outcomes: readonly StepOutcome[]): Promise<void> {
  const { parts: deps, input, progress, signal } = run;
  await recordFailedChanges(run, outcomes);
  await recordRevert(run, outcomes);

  const hasUnsent = outcomes.some(({ kind, step }) => kind !== 'done' && (traitsOf(step).sends ?? []).length > 0);
  const isRecordStale = hasUnsent || progress.heldEdits !== undefined || input.observation.kubernetes.kind === 'unread';
  if (isRecordStale) await recordAppliedAfterFailure(deps, signal);

  // After a revert, the nodes are meant to differ from the file.
  const asApplied = progress.heldEdits && (await deps.verifyAsApplied?.(signal));
  progress.conditions = asApplied ?? (await deps.verify(0, signal));
}

/** Records what a failed round has really applied. Kubernetes, which stores the record, may have come up only during that round. */
async function recordAppliedAfterFailure(deps: RunDeps, signal: AbortSignal): Promise<void> {
  const nodes = deps.cluster.nodes.map(({ name }) => name);
  const seen = await deps.observer.observe(
    { nodes, facts: ['identity', 'config', 'talos', 'schematic', 'extensions', 'kernelArgs'], kubernetes: true },
    signal,
  );
  await deps.recordApplied?.('begun', seen, signal);
}

/** Records the run, waits for the cluster's health, and returns the ending. Of several things to say, the worst wins. */
async function finishRun(run: Run, work: ConvergeWork, wasHealthy = true): Promise<Ending> {
  const { parts: deps, plan, progress, signal } = run;
  const { observation } = run.input;

  confirmUndone(run);
  await deps.recordApplied?.('done', observation, signal);
  await recordInstallers(run);
  await recordRootSync(run);
  if (work.nodes === undefined) await forgetSettledReverts(run);

  const [barring] = barringFindings(plan);
  // An interrupted rename leaves a duplicate NotReady Node, which remains while the step waits for its window.
  const holdsSecondNode = plan.held !== undefined && hasSecondNode(observation);

  // When a part of the cluster was left out, its health is reported but not waited for.
  const isWhole = barring === undefined && work.nodes === undefined && !holdsSecondNode && wasHealthy;
  const partialTimeoutMs = work.rebuilds !== undefined && barring === undefined ? REBUILT_TIMEOUT_MS : 0;
  const policy = healthWaitPolicy(run, isWhole ? HEALTH_TIMEOUT_MS : partialTimeoutMs);
  const health = await deps.assess({ observation, plan }, policy, signal);

  // Omit `run-unfinished`, because the rebuild marks that cause it are removed right after this.
  const causes = health.causes.filter(({ rule }) => rule !== 'run-unfinished');
  Object.assign(progress, { conditions: health.conditions, causes });
  if (barring !== undefined) {
    const { message, hint } = barring;
    const reason = { kind: 'plan-error', finding: barring } as const;
    return withChanged(run, { exit: ERROR_CODES.refused.exit, message, hint, reason });
  }

  const failedCheck = firstFailedCheck(health.conditions, plan);
  const unhealthy = isWhole ? unhealthyEnding(failedCheck, health.causes, plan) : undefined;
  if (unhealthy !== undefined) return withOpenConsents(unhealthy, plan);

  const caused = findCausedFault(run, { causes: health.causes, evidence: health.evidence });
  if (caused !== undefined) return causedEnding(caused);

  progress.plan = await awaitEffects(run);
  const pending = pendingEnding(progress.plan, deps.cluster);
  if (pending !== undefined) return withRefusedWorkloads(run, withChanged(run, pending));

  if (work.nodes === undefined) await recordWarnings(run);
  return withRefusedWorkloads(run, successfulEnding(run, work, { ...health, failedCheck, plan: progress.plan }));
}

/** Skips the checks of image and feature components while steps that may install them are deferred. */
function firstFailedCheck(conditions: readonly Condition[], { held, left }: Plan): Condition | undefined {
  const hasDeferredSteps = (held ?? left) !== undefined;
  return conditions.find(({ state, stage }) => state === 'failed' && !(hasDeferredSteps && stage === 'parts'));
}

interface FinalState {
  readonly conditions: readonly Condition[];
  readonly causes: readonly Cause[];
  readonly failedCheck: Condition | undefined;
  readonly plan: Plan;
}

/** The run has done its work, so it exits with 0. Its message still names a fault that the cluster has. */
function successfulEnding(
  run: Run,
  { nodes }: ConvergeWork,
  { conditions, causes, failedCheck, plan }: FinalState,
): Ending {
  const { cluster } = run.parts;
  const isFault = ({ severity, rule }: Cause): boolean => severity === 'error' && rule !== 'volume-not-restored';
  const fault = causes.find((cause) => isFault(cause) && cause.rule !== 'run-unfinished');
  const faultText = failedCheck === undefined ? fault?.summary : unmetText(failedCheck);
  if (nodes !== undefined) return { exit: 0, message: partialRunText(cluster, nodes, faultText) };

  // With `cni: none` the cluster is meant to wait for its owner, and the check says for what.
  const awaited = conditions.find(({ name, state }) => name === 'nodes-ready' && state === 'waiting');
  if (fault?.rule === 'cni-missing' && awaited !== undefined)
    return { exit: 0, message: `${cluster.name} is not ready yet: ${awaited.message}` };
  if (faultText !== undefined)
    return withChanged(run, { exit: 0, message: `${cluster.name} is degraded: ${faultText}` });

  const open = worstOpenItem({ causes: causes.filter((cause) => !isFault(cause)) });
  if (open !== undefined)
    return {
      exit: 0,
      message: `${cluster.name} matches the file, but ${open.summary.replace(/^./, (first) => first.toLowerCase()).replace(/\.$/, '')}`,
    };

  return upEnding(cluster, conditions, plan);
}

function upEnding({ name }: Cluster, conditions: readonly Condition[], { findings }: Plan): Ending {
  const ignored = findings.find(({ rule }) => rule === 'ts-edit-ignored');
  if (ignored !== undefined) return { exit: 0, message: `${name} runs, but ${ignored.message}` };

  // An edit with kubectl breaks nothing, and has its own line among the checks.
  const unmet = conditions.filter(({ state, name: check }) => state === 'waiting' && check !== 'node-edited');
  const remark = (unmet.find(({ isInProgress }) => !isInProgress) ?? unmet[0])?.message;

  return withRemarks({ exit: 0, message: `${name} is up`, up: { remarks: [] } }, remark === undefined ? [] : [remark]);
}

/** Prefixes a closing line with what the run has changed, since the line alone would not say whether it did anything. */
function withChanged({ progress }: Run, ending: Ending): Ending {
  return { ...ending, message: [...changedClause(progress.outcomes), ending.message].join('; ') };
}

function causedEnding({ summary, remedy }: Cause): Ending {
  return {
    exit: ERROR_CODES.failed.exit,
    message: summary,
    hint: `A setting from this run causes the problem, and it is still in place. ${remedy}`,
  };
}

/**
 * This says how long to wait for transient problems to clear. For example, a VIP moves off a disconnected node only when its one-minute
 * etcd lease expires.
 */
const SETTLE_MS = 90_000;
/** Checks that keep failing for a few seconds after a kubelet starts. */
const POD_CHECKS = new Set(['static-pods', 'control-plane-components', 'kube-proxy', 'coredns']);

/** Decides how long a run waits for health at its end. It ignores advisory rules, and waits for starting pods even if `checksMs` is 0. */
function healthWaitPolicy(run: Run, checksMs: number): AssessTimeouts {
  const { progress } = run;
  const isStarting = ({ name, state }: Condition): boolean =>
    name === 'pod-network' ? state === 'waiting' : checksMs === 0 && state === 'failed' && POD_CHECKS.has(name);

  return {
    checksMs,
    causesMs: SETTLE_MS,
    isOpen: ({ causes, conditions, evidence }) =>
      (checksMs > 0 && causes.some(({ mayPass, fails }) => mayPass === true && fails === 'run')) ||
      findCausedFault(run, { causes, evidence })?.mayPass === true ||
      (progress.outcomes.length > 0 && (conditions.some(isStarting) || hasUndecidedFailure(evidence))),
  };
}

function unhealthyEnding(check: Condition | undefined, causes: readonly Cause[], plan: Plan): Ending | undefined {
  const cause = causes.find(({ fails }) => fails === 'run');
  const message = check === undefined ? cause?.summary : unmetText(check);
  const first = causes.find(isObstacle);
  const advice = first === undefined ? '' : `\n${first.summary === message ? '' : `${first.summary} `}${first.remedy}`;
  const left = skippedStepReasons(plan.left ?? []).join('; ');
  const state =
    (plan.held ?? plan.left) === undefined
      ? 'Every step is done, but the cluster'
      : `This run left out ${left === '' ? 'steps that have to wait' : `a part of the file (${left})`}. The cluster`;
  const hint = `${state} is not healthy. Follow it with \`ichor status --watch\`.${advice}`;

  return message === undefined ? undefined : { exit: ERROR_CODES.failed.exit, message, hint };
}

/** A change that was left out for lack of a consent may be the cure, such as a larger quota for a full etcd. */
function withOpenConsents(ending: Ending, { consents = [] }: Plan): Ending {
  const open = consents.filter(({ need, givenAs }) => need === 'optional' && givenAs === undefined);
  if (open.length === 0) return ending;

  const command = confirmText(consentTokens(open), 'ichor apply');
  return {
    ...ending,
    hint: `Part of the file was not applied, because it needs your consent: ${open[0]?.loss}. ${command} applies it.`,
  };
}

function pendingEnding(plan: Plan, cluster: Cluster): Ending | undefined {
  const { held = [], left } = plan;
  if (left !== undefined)
    return { exit: ERROR_CODES['changes-pending'].exit, message: skippedStepReasons(left).join('; ') };
  if (held.length > 0) {
    const names = [...new Set(held.flatMap(({ step }) => step.node ?? []))];
    return {
      exit: ERROR_CODES['changes-pending'].exit,
      message: `${names.join(', ')} ${plural(names.length, 'waits', 'wait')} for a maintenance window: ${[...new Set(held.map(({ until }) => until))].join(', ')}`,
      hint: 'Run this again during the window, or add `--confirm skip:window` to proceed now.',
    };
  }

  const differences = pendingDifferences(plan);
  if (differences.length > 0) {
    const names = [...new Set(differences.map((difference) => difference.node))];
    const written = differences.flatMap((own) =>
      own.differences.flatMap((difference) => asWritten(cluster, own.node, difference)),
    );
    const settings = new Set(differences.flatMap((group) => group.differences.map(notInEffectText)));

    return {
      exit: ERROR_CODES['changes-pending'].exit,
      message: differences.every(({ isNotInEffect }) => isNotInEffect)
        ? `not in effect on ${names.join(', ')}: ${[...settings].join('; ')}`
        : `${nodesWithVerb(names, 'still differ')} from the file: ${settingsText(written)}`,
      hint: pendingHint(plan),
      reason: { kind: 'pending-differences' },
    };
  }

  return undefined;
}

/** A single reason stands alone. Several each name their settings, and those that lack a consent share one command. */
function pendingHint(plan: Plan): string {
  const reasons = [...groupBy(pendingDifferences(plan), ({ why }) => why)];
  const tokens = openConsentTokens(plan);
  if (reasons.length === 1 && !lacksSeveralConsents(plan)) return reasons.map(([why]) => why).join('');

  const others = reasons.filter(([, alike]) => alike[0].confirm === undefined);
  return [
    ...others.map(([why, alike]) => `${settingsText(alike.flatMap(({ differences }) => differences))}: ${why}`),
    ...(tokens.length === 0 ? [] : [`${confirmText(tokens, 'ichor apply')} gives all missing consents.`]),
  ].join('\n');
}

/** Returns the final message of a run on selected nodes, whose success says nothing about the whole cluster. */
function partialRunText(cluster: Cluster, names: ReadonlySet<string>, fault: string | undefined): string {
  const chosen = cluster.nodes.filter(({ name }) => names.has(name)).map(({ name }) => name);
  const done = `no changes are pending on ${chosen.join(', ')}`;
  return fault === undefined ? done : `${done}, but the cluster as a whole is not healthy: ${fault}`;
}
