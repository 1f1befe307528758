/** Tests the cluster after a change, until all that worked before works again, or something has failed throughout its grace period. */
import { roughDuration } from '../../../base/duration.ts';
import { IchorError } from '../../../base/errors.ts';
import { nodeNames } from '../../../base/node-names.ts';
import { monotonic, sleep } from '../../../base/system.ts';
import { NO_SERVING_CERTIFICATE } from '../../../health/orphans.ts';
import type { ProbeResult } from '../../../health/object-evidence.ts';
import { isTrafficTest, probeFaults, type ProbeFault } from '../../../health/pod-probe/comparison.ts';
import { isSameTest } from '../../../health/pod-probe/failure-record.ts';
import { nodeObjectName } from '../../../observe/facts/kubernetes-nodes.ts';
import { overlapsSetting } from '../../../talos/settings/setting.ts';
import type { ActionOutcome, ProbeCause, ProbeMemory, ProbeTries, StepContext } from '../step/step-context.ts';
import { BrokenError, GRACE_MS, revertsOnFailure } from '../step/revert-method.ts';
import {
  graceEnd,
  lastingLosses,
  lossesText,
  lossOfCheck,
  lossOfTest,
  mayComeOfChange,
  regressions,
  resultsText,
  TRAFFIC_GRACE_MS,
  withTry,
  type Loss,
  type NotGood,
  type Suspects,
} from './lost-results.ts';
import type { ProbeArguments } from './probe-arguments.ts';
import { recordLosses, recordOlderFaults } from './probe-failures.ts';
import { keepBaseline } from './probe-note.ts';
import { isClean, readChecks, summariseResults, testedNodes, testPods, unlessBroken } from './probe-reading.ts';
import { ANY_REGISTRY } from './expected-tests.ts';
import { sampleOf, withKnownPaths } from './probe-sample.ts';

const DOCTOR_HINT = 'Run `ichor doctor --probe` to repeat the test and find the cause.';
const FAILURE_HINTS = {
  before: '',
  after: 'The changes stay in place.',
  repair: 'The repair stays in place. The changes that depend on it were not made.',
  first: 'The changes so far stay in place, and no further node was changed.',
  cni: 'The changes so far stay in place, and no further add-on was changed.',
  resume: 'No further node was changed.',
  manifests: 'The changes so far stay in place, and the Talos manifests were not changed.',
  upgrade: 'The changes so far stay in place, and Kubernetes was not upgraded.',
  canary:
    'The canary keeps its change, and the nodes after it wait until the test passes. Correct the file and run this again, or remove `limits.canary` to continue anyway.',
};
const PAUSE_MS = 5_000;
const TRAFFIC_PAUSE_MS = 15_000;
const LAST_TRY_MARGIN_MS = 3_000;
/** A first try gives up on a stuck pod after this long, so that the user hears of it. */
const STUCK_MS = 20_000;
/** Faults that come and go, or a start that does not end, hold the run for this long. */
const MAX_WAIT_MS = 2 * TRAFFIC_GRACE_MS;
/** A diagnosis reads the whole cluster, so it is made at the second of the tries that fail alike, and then at every third. */
const SAME_FAILURES = 3;

interface Attempt {
  readonly results: readonly ProbeResult[];
  readonly faults: readonly ProbeFault[];
  readonly losses: readonly Loss[];
  /** What was good before, and cannot be told now. */
  readonly unknown: string | undefined;
  /** Something without a baseline is not good yet, so waiting may help, and is no reason to fail. */
  readonly mayImprove: boolean;
  readonly suspects: Suspects;
  /** Only some nodes were tested, each with other peers than usual, so the results are no baseline. */
  readonly isSample: boolean;
}

/**
 * Makes one try. It asks for another while a result may still improve.
 *
 * A loss that has lasted fails the step, with a `BrokenError` if this run's changes can have caused it. A result that stays unknown fails the
 * step too, and takes nothing back.
 */
export async function probeAfter(
  args: ProbeArguments,
  context: StepContext,
  memory: ProbeMemory,
): Promise<ActionOutcome> {
  const { clock, round } = context;
  const startedAt = monotonic(clock);
  const attempt = await unlessBroken(context, (own) => tryProbe(args, own, memory)).catch((reason: unknown) => {
    memory.tries = undefined;
    throw reason;
  });
  const { results, faults, losses, unknown, mayImprove } = attempt;
  const evidence = losses.some(({ kind }) => kind === 'check')
    ? lossesText(losses)
    : (unknown ?? summariseResults(results, faults));

  const tries = withTry(memory.tries, round?.isStarting() === true ? [] : losses, startedAt);
  memory.tries = undefined;
  const isOpen = losses.length > 0 || unknown !== undefined;
  if ((isOpen || mayImprove) && args.mayDefer === true)
    return {
      kind: 'accepted',
      evidence: `${evidence}. Ichor repeats the test after all changes`,
      isUnproven: true,
    };

  // A node that is out of reach says nothing about its last failure.
  if (losses.length > 0 || unknown === undefined) await recordLosses(losses, context, memory);
  await refuseLastingLoss(args, { attempt, tries }, context, memory);

  const waitedMs = monotonic(clock) - tries.since;
  if ((isOpen && waitedMs < MAX_WAIT_MS) || (mayImprove && waitedMs < TRAFFIC_GRACE_MS)) {
    memory.tries = tries;
    return pauseForRetry({ losses, evidence, tookMs: monotonic(clock) - startedAt }, tries, context);
  }

  if (isOpen) {
    const message = `Ichor cannot tell whether the cluster still works after the change: ${evidence}`;
    throw new IchorError(losses.length > 0 ? 'failed' : 'unreachable', message, {
      hint: failureHint(args, DOCTOR_HINT),
    });
  }

  await notePassed(args, attempt.isSample ? [] : results, memory);
  if (isClean(results, faults)) return { kind: 'accepted', evidence };

  if (args.when === 'after') {
    context.report(`${evidence}. ${adviceOn(faults)}`, 'notice');
    await recordOlderFaults(faults, context);
  }

  return { kind: 'accepted', evidence, isUnproven: true };
}

async function tryProbe(args: ProbeArguments, context: StepContext, memory: ProbeMemory): Promise<Attempt> {
  // A repair may have brought back the API, and with it an earlier run's baseline.
  if (memory.baseline === undefined) await memory.recall?.();
  const baselines = baselinesFor(args.when, memory);
  const machines = [...new Set([...(memory.changed ?? []), ...(context.round?.changed ?? [])])];
  memory.changed = machines;

  const nodes = machines.map((name) => nodeObjectName(name, context.observation));
  const sample = args.when === 'first' && args.holders === undefined ? sampleOf(nodes, baselines.at(-1)) : undefined;
  const tested = await testPods(context, { pulls: memory.pulls, stuckMs: stuckMsOf(memory.tries, context), sample });
  const results = sample === undefined ? tested : withKnownPaths(tested, baselines.at(-1));

  const inherited = faultsOfHolders(args, results, memory, context);
  const faults = faultsSince(baselines, results, inherited).filter((fault) => isExpected(fault, args));

  // The checks come second, so that they see what the pods have made a node notice.
  const regressed = memory.checks === undefined ? [] : regressions(memory.checks, await readChecks(context));
  const worse = regressed.filter(({ subject }) => !(subject === 'kubelet-csr' && mayGetApprover(args)));
  const own = worse.filter(({ node }) => node === undefined || machines.includes(node));
  const changed = [...machines, ...nodes];

  const testedBefore = new Set(testedNodes(baselines.flat()));
  const expectsApi = args.followsRepair === true ? testedBefore.size > 0 : memory.baseline?.length !== 0;
  const isAnyUntested =
    results.length === 0 || results.some(({ kind, node }) => kind !== 'tested' && testedBefore.has(node));

  return {
    results,
    faults,
    losses: [
      ...faults.filter(({ history }) => args.mustPass === true || history === 'broke').map(lossOfTest),
      ...own.filter(({ state }) => state === 'failed').map(lossOfCheck),
    ],
    unknown: whatIsUnknown(
      results,
      own,
      [...testedBefore].filter((node) => changed.includes(node)),
      faults,
    ),
    isSample: sample !== undefined,
    mayImprove: (isAnyUntested && expectsApi) || faults.some(({ history }) => history === 'unknown'),
    suspects: { changed, hasOtherFault: worse.some((result) => !own.includes(result) || result.id === 'talos-api') },
  };
}

/** Returns what the nodes with an earlier run's edit could do before that run, and cannot do now. */
function faultsOfHolders(
  { holders = [] }: ProbeArguments,
  results: readonly ProbeResult[],
  { inherited = [], earlierFailures = [] }: ProbeMemory,
  { observation }: StepContext,
): readonly ProbeFault[] {
  const nodes = holders.map((name) => nodeObjectName(name, observation));

  return probeFaults(inherited, results)
    .filter(({ node, test }) => nodes.some((holder) => holder === node || test.endsWith(`:${holder}`)))
    .filter((fault) => fault.history === 'broke' || earlierFailures.some((test) => isSameTest(test, fault)))
    .map((fault) => ({ ...fault, history: 'broke' }));
}

/** Later tries wait for a stuck pod until the grace period ends, so that a slow node is never cut short twice. */
function stuckMsOf(tries: ProbeTries | undefined, { clock }: StepContext): number {
  return Math.max(STUCK_MS, tries === undefined ? 0 : tries.since + GRACE_MS - monotonic(clock));
}

/** A later step may install what approves the kubelet's certificate, as the add-on of metrics-server does. */
function mayGetApprover({ skipsTraffic }: ProbeArguments): boolean {
  return skipsTraffic === true;
}

/** A fault's `why` is the error of the API server, the kubelet or containerd, which give no codes. */
function isExpected({ test, why = '' }: ProbeFault, args: ProbeArguments): boolean {
  const { skipsTraffic, spares = [] } = args;
  if (why.includes(NO_SERVING_CERTIFICATE) && mayGetApprover(args)) return false;

  if (test.startsWith('pull:'))
    return !spares.some(
      (host) =>
        test === `pull:${host}` ||
        why.includes(`//${host}/`) ||
        (host === ANY_REGISTRY && /40[13]|authoriz/i.test(why)),
    );

  if (!isTrafficTest(test)) return true;

  const needs =
    {
      dns: ['dns', 'service'],
      upstream: ['dns', 'service'],
      address: ['dns', 'service'],
      service: ['service'],
      api: ['service'],
    }[test] ?? [];

  return skipsTraffic !== true && !needs.some((name) => spares.includes(name));
}

/** `expected` are the changed nodes that have passed the test before. Losing the means to test must not count as a pass. */
function whatIsUnknown(
  results: readonly ProbeResult[],
  checks: readonly NotGood[],
  expected: readonly string[],
  faults: readonly ProbeFault[],
): string | undefined {
  const judged = new Set([...testedNodes(results), ...faults.map(({ node }) => node)]);
  const untested = expected.find((node) => !judged.has(node));
  if (untested === undefined) return resultsText(checks.filter(({ state }) => state === 'unknown')) || undefined;

  const result = results.find(({ node }) => node === untested);
  const why = result === undefined || result.kind === 'tested' ? 'its Node was not seen to be Ready' : result.why;

  return `no pod could be tested on ${untested}: ${why}`;
}

/** Throws if a loss has lasted, or if the doctor traces it to a setting that this run has sent. */
async function refuseLastingLoss(
  args: ProbeArguments,
  { attempt, tries }: { readonly attempt: Attempt; readonly tries: ProbeTries },
  context: StepContext,
  memory: ProbeMemory,
): Promise<void> {
  const { losses, results, suspects } = attempt;
  const { round, signal } = context;
  const lasting = lastingLosses(losses, tries, monotonic(context.clock));
  const repeated = losses.filter(({ key }) => (tries.faults.get(key)?.count ?? 0) % SAME_FAILURES === 2);
  if (lasting.length + repeated.length === 0) return;

  // A diagnosis that fails names no cause, and ends no wait.
  const hasFailedTest = losses.some(({ kind }) => kind === 'test');
  const cause = hasFailedTest
    ? await context.explainProbe?.(results, signal).catch(() => void signal.throwIfAborted())
    : undefined;

  // The advice for a pending certificate also names a setting, and yet an approver may still come.
  const decided = lasting.length > 0 || !namesSentSetting(cause, context) ? lasting : repeated.filter(isOfTraffic);
  if (decided.length === 0) return;

  const message = `${lossesText(losses)}${args.mustPass ? '' : ', although that worked before the change'}${cause ? `. ${cause.message}` : ''}`;
  const advice = cause?.hint ?? DOCTOR_HINT;
  const hint = failureHint(args, advice);
  const isCaused = decided.some((loss) => isOfThisRun(loss, results, memory) && mayComeOfChange(loss, suspects));
  if (round === undefined || !isCaused || cause?.isOfObject === true) throw new IchorError('failed', message, { hint });

  // If changes are reverted, the end of the run says which of them stay.
  throw new BrokenError(message, { hint: revertsOnFailure(context.cluster) ? advice : hint });
}

function isOfTraffic(loss: Loss): boolean {
  return loss.kind === 'test' && isTrafficTest(loss.fault.test);
}

function namesSentSetting(cause: ProbeCause | undefined, { round }: StepContext): boolean {
  return (round?.sentSettings() ?? []).some((sent) => cause?.settings.some((path) => overlapsSetting(sent, path)));
}

/** What an earlier run has broken is not cured by taking this run's changes back. */
function isOfThisRun(loss: Loss, results: readonly ProbeResult[], { baseline, inherited }: ProbeMemory): boolean {
  if (loss.kind === 'check') return true;

  const own = baseline === inherited ? [] : probeFaults(baseline ?? [], results);
  return own.some((fault) => fault.history === 'broke' && lossOfTest(fault).key === loss.key);
}

async function pauseForRetry(
  { losses, evidence, tookMs }: Pick<Attempt, 'losses'> & { readonly evidence: string; readonly tookMs: number },
  tries: ProbeTries,
  context: StepContext,
): Promise<ActionOutcome> {
  const graceMs = Math.min(TRAFFIC_GRACE_MS, ...losses.map((loss) => loss.graceMs));
  if (tries.count === 1) context.report(`${evidence}. Ichor repeats the test for up to ${roughDuration(graceMs)}`);

  // The last try is timed to end with the grace period, and not a whole try after it.
  const usualMs = losses.some(isOfTraffic) ? TRAFFIC_PAUSE_MS : PAUSE_MS;
  const spareMs = graceEnd(losses, tries) - monotonic(context.clock) - tookMs + LAST_TRY_MARGIN_MS;
  const pauseMs = spareMs < usualMs + tookMs ? Math.max(0, spareMs) : usualMs;
  await unlessBroken(context, ({ clock, signal }) => sleep(clock, pauseMs, signal));

  return { kind: 'retry', why: `the test pods to pass (${evidence})` };
}

/**
 * Returns the results to compare with. Only the final probe must also pass what an earlier run broke, or the correction would never get
 * past the canary.
 */
function baselinesFor(
  when: ProbeArguments['when'],
  { baseline, inherited, canary }: ProbeMemory,
): readonly (readonly ProbeResult[])[] {
  const earlier = when === 'after' ? inherited : when === 'canary' ? canary?.baseline : undefined;
  return [earlier, baseline === inherited ? undefined : baseline].filter((results) => results !== undefined);
}

/** Returns the faults in the results. A test that passed in any of the baselines must still pass. */
function faultsSince(
  baselines: readonly (readonly ProbeResult[])[],
  results: readonly ProbeResult[],
  inherited: readonly ProbeFault[],
): readonly ProbeFault[] {
  const verdicts = baselines.toReversed().map((baseline) => probeFaults(baseline, results));
  const broken = verdicts.flat().filter(({ history }) => history === 'broke');
  const all = [...(verdicts[0] ?? probeFaults([], results)), ...broken, ...inherited];

  return [...new Map(all.map((fault) => [lossOfTest(fault).key, fault])).values()];
}

async function notePassed(args: ProbeArguments, results: readonly ProbeResult[], memory: ProbeMemory): Promise<void> {
  const tested = new Set(testedNodes(results));
  // A node that could not be tested keeps its last result.
  const kept = (memory.baseline ?? []).filter(({ kind, node }) => kind === 'tested' && !tested.has(node));
  const newer = results.filter(({ node }) => !kept.some((result) => result.node === node));
  if (results.length > 0 && args.skipsTraffic !== true) memory.baseline = [...kept, ...newer];

  if (args.when === 'after') {
    Object.assign(memory, {
      isDue: false,
      inherited: undefined,
      canary: undefined,
      edits: undefined,
      earlierEdits: undefined,
      changed: undefined,
      pulls: undefined,
    });
    return memory.keep?.([]);
  }

  const changes = memory.canary?.changes.filter((change) => args.releases?.includes(change) !== true) ?? [];
  memory.canary = changes.length === 0 ? undefined : { ...memory.canary, changes };
  await keepBaseline(memory);
}

function adviceOn([fault]: readonly ProbeFault[]): string {
  if (fault === undefined)
    return 'Run `ichor doctor --probe` to try again. `podImages.test` sets the image of the test pods.';
  const history = fault.history === 'old' ? 'The test also failed' : 'No test was possible';
  return `${history} before this run. Run \`ichor doctor --probe\` to find the cause.`;
}

function failureHint({ when, followsRevert, holders }: ProbeArguments, advice: string): string {
  if (followsRevert === true) return advice;

  const held =
    holders &&
    `An earlier run left its edit on ${nodeNames(holders)}. No other node gets the edit until the pod test passes. Undo or correct the edit in the file, and run \`ichor apply\`.`;

  return [FAILURE_HINTS[when], held, advice].filter(Boolean).join(' ');
}
