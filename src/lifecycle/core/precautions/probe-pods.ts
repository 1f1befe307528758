/** Runs the pod probe before, during and after a change. Only what worked before and fails afterwards fails the run. */
import { IchorError } from '../../../base/errors.ts';
import { nodeNames } from '../../../base/node-names.ts';
import { monotonic, sleep } from '../../../base/system.ts';
import type { ProbeResult } from '../../../health/object-evidence.ts';
import { faultsText, probeFaults, type ProbeFault } from '../../../health/pod-probe/comparison.ts';
import { recordFailedTests } from '../../../health/pod-probe/failure-record.ts';
import { runProbe } from '../../../health/pod-probe/probe.ts';
import { NO_OUTCOME } from '../step/outcome.ts';
import { probeSetting, readyNodes } from '../step/probe-setting.ts';
import type { ActionOutcome, ProbeCause, ProbeMemory, StepContext } from '../step/step-context.ts';
import { defineStep, done, due } from '../step/step-kind.ts';
import type { ClusterStep, Step, Texts } from '../step/step.ts';
import { BrokenError, revertsOnFailure } from '../step/way-back.ts';
import { roughDuration } from '../../../base/duration.ts';

export type ProbeArguments = {
  /** The probes `repair` and `canary` come after that part of the plan, and the other steps wait for them. */
  when: 'before' | 'repair' | 'canary' | 'after';
  mustPass?: true;
  /** These are the canary's changes that reach no other node until this probe has passed. */
  releases?: Texts;
  /** These are the nodes that cannot start a pod before their repair. */
  omits?: Texts;
  /** A part of the plan is judged alone, so it needs the present state even if an earlier run has left a baseline. */
  isFresh?: true;
  /** The API may stay down after a repair, so it is waited for only if it has served a probe. */
  followsRepair?: true;
  /** An earlier run's change may still be half done, so a failure is left to the next round. */
  mayDefer?: true;
};

const MOMENTS = {
  before: 'before the change',
  repair: 'after the repair',
  canary: "after the canary's change",
  after: 'after the change',
};
const DOCTOR_HINT = '`ichor doctor --probe` repeats the test and looks for the cause.';
const FAILURE_HINTS = {
  before: '',
  after: 'The changes stay in place.',
  repair: 'The repair stays in place, and the changes that wait for it were not made.',
  canary:
    'The canary keeps its change, and the nodes after it wait until the test passes. Correct the file and run this again, or remove `limits.canary` to go on anyway.',
};
const SUBJECT = 'pod traffic, Services and DNS';
/** This says how long proxies, CNI agents and CoreDNS may take to recover from the change. */
const PATIENCE_MS = 3 * 60_000;
const PAUSE_MS = 15_000;
/** A diagnosis reads the whole cluster, so it is made at every third of the tries that fail alike. */
const SAME_FAILURES = 3;

export const probePods = defineStep<ClusterStep<ProbeArguments>>({
  kind: 'probe-pods',
  scope: 'all',
  reads: ['stage', 'kubernetesNode'],
  readsKubernetes: true,
  deadlineMs: 20 * 60_000,
  hasOwnPatience: true,
  traits: ({ args }) => ({ isPrecaution: true, judgesResult: args.when === 'after' }),
  describe: ({ args }) => `test ${SUBJECT} ${MOMENTS[args.when]}`,
  outcome({ args: { when } }) {
    if (when === 'before') return { ...NO_OUTCOME, finished: 'tested the pod network before the change' };
    return { does: [when === 'canary' ? 'test the canary' : 'test Services and DNS'] };
  },
  judge: (step, _observation, _before, accepted = 0) => (accepted > 0 ? done : due)(step.waitingFor),
  action: {
    run: ({ args }, context) =>
      (args.when === 'before' ? probeBefore : probeAfter)(args, context, context.probes ?? {}),
  },
});

/** Call this before a round's steps, so that another run can judge them if this one is killed. */
export async function noteProbedRound(steps: readonly Step[], memory: ProbeMemory = {}): Promise<void> {
  const probes = probePods.among(steps);
  if (probes.length === 0) return;
  const changes = new Set([...(memory.canary?.changes ?? []), ...probes.flatMap(({ args }) => args.releases ?? [])]);
  if (changes.size > 0) memory.canary = { ...memory.canary, changes: [...changes] };
  if (memory.baseline !== undefined) await keepBaseline(memory);
}

async function keepBaseline(memory: ProbeMemory): Promise<void> {
  memory.isDue = true;
  await memory.keep?.(memory.inherited ?? memory.baseline ?? []);
}

/** Takes the baseline. It never stops the run, since the run may be what repairs the cluster. */
async function probeBefore(args: ProbeArguments, context: StepContext, memory: ProbeMemory): Promise<ActionOutcome> {
  const inherited = args.isFresh === true ? undefined : memory.inherited;
  // A run takes back only what it has broken itself, so with a way back it also needs the present state.
  const isDue = inherited === undefined || revertsOnFailure(context.cluster);
  const present = isDue ? await probe(context, args.omits) : [];
  const reused = present.length > 0 ? undefined : inherited;
  const results = reused ?? present;
  memory.baseline = results;
  await keepBaseline(memory);
  const evidence =
    reused === undefined
      ? summariseResults(results, probeFaults([], results))
      : 'an earlier run tested this before it began its change; this run compares with that result';

  return { kind: 'accepted', evidence };
}

/** Makes one try of a probe that follows a change. It asks for a retry while the result may improve, and throws if the change broke something. */
async function probeAfter(args: ProbeArguments, context: StepContext, memory: ProbeMemory): Promise<ActionOutcome> {
  const attempt = await tryProbe(args, context, memory);
  const { results, faults, evidence, mayImprove } = attempt;

  const mayRetry = mayImprove && args.mayDefer !== true;
  const cause = mayRetry ? await lastingCause(faults, results, context, memory) : undefined;

  // A fault that the last try is the first to show is confirmed once, since it may take changes back.
  const isUnconfirmed = memory.repeats?.count === 1 && faults.some(({ history }) => history === 'broke');
  if (mayRetry && cause === undefined && hasTimeForRetry(attempt, isUnconfirmed, context))
    return pauseForRetry(attempt, context);

  memory.since = undefined;
  memory.repeats = undefined;
  if (mayImprove && args.mayDefer === true)
    return { kind: 'accepted', evidence: `${evidence}; the test is repeated when all changes are done` };

  const broken = faults.filter(({ history }) => args.mustPass === true || history === 'broke');
  if (broken.length > 0) {
    await recordFailure(broken, context);
    const mayTakeBack = !isUnconfirmed && hasBrokenInThisRun(memory, results);
    throw probeError(args, { broken, cause, mayTakeBack }, context);
  }

  await notePassed(args, results, memory);
  if (args.when === 'after' && !isClean(attempt)) context.report(`${evidence}. ${adviceOn(faults)}`, 'notice');

  return { kind: 'accepted', evidence };
}

interface Attempt {
  readonly results: readonly ProbeResult[];
  readonly faults: readonly ProbeFault[];
  /** This is the summary of the results for the user. */
  readonly evidence: string;
  /** This is true if the result is worse than the baseline, or than what must pass, so that waiting may help. */
  readonly mayImprove: boolean;
  readonly isFirst: boolean;
  /** This is true if this try began after `PATIENCE_MS` had passed. */
  readonly isLast: boolean;
  /** This is the monotonic time of the first try. */
  readonly since: number;
}

async function tryProbe(args: ProbeArguments, context: StepContext, memory: ProbeMemory): Promise<Attempt> {
  // A repair may have brought back the API, and with it an earlier run's baseline.
  if (memory.baseline === undefined) await memory.recall?.();
  const baselines = baselinesFor(args.when, memory);

  const isFirst = memory.since === undefined;
  memory.since ??= monotonic(context.clock);
  const { since } = memory;
  const isLast = monotonic(context.clock) - since >= PATIENCE_MS;

  const results = await probe(context);
  const faults = faultsSince(baselines, results);

  const testedBefore = new Set(testedNodes(baselines.flat()));
  const expectsApi = args.followsRepair === true ? testedBefore.size > 0 : memory.baseline?.length !== 0;
  const mayImprove =
    (results.length === 0 && expectsApi) ||
    faults.some(({ history }) => args.mustPass === true || history !== 'old') ||
    results.some(({ kind, node }) => kind !== 'tested' && testedBefore.has(node));

  return { results, faults, evidence: summariseResults(results, faults), mayImprove, isFirst, isLast, since };
}

/** After the last try, only an unconfirmed fault gets another, and nothing does after twice `PATIENCE_MS`. */
function hasTimeForRetry({ since, isLast }: Attempt, isUnconfirmed: boolean, { clock }: StepContext): boolean {
  return monotonic(clock) - since < 2 * PATIENCE_MS && (!isLast || isUnconfirmed);
}

async function pauseForRetry({ evidence, isFirst }: Attempt, context: StepContext): Promise<ActionOutcome> {
  if (isFirst) context.report(`${evidence}. The test is repeated for up to ${roughDuration(PATIENCE_MS)}`);
  await sleep(context.clock, PAUSE_MS, context.signal);

  return { kind: 'retry', why: `the test pods to pass (${evidence})` };
}

function isClean({ results, faults }: Attempt): boolean {
  return faults.length === 0 && results.length > 0 && testedNodes(results).length === results.length;
}

interface ProbeFailure {
  readonly broken: readonly ProbeFault[];
  readonly cause: ProbeCause | undefined;
  /** This is true if the fault is confirmed, and this run has caused it. */
  readonly mayTakeBack: boolean;
}

/** Only a `BrokenError` lets the run take its changes back. */
function probeError(args: ProbeArguments, { broken, cause, mayTakeBack }: ProbeFailure, context: StepContext): Error {
  const message = `${faultsText(broken)}${args.mustPass ? '' : '. That worked before the change'}${cause ? `. ${cause.message}` : ''}`;
  const advice = cause?.hint ?? DOCTOR_HINT;
  const hint = `${FAILURE_HINTS[args.when]} ${advice}`;
  if (!mayTakeBack) return new IchorError('failed', message, { hint });

  // If changes are reverted, the end of the run says which of them stay.
  return new BrokenError(message, { hint: revertsOnFailure(context.cluster) ? advice : hint });
}

/** Records the failed tests in the cluster. A record that cannot be written must not hide the failure itself. */
async function recordFailure(broken: readonly ProbeFault[], context: StepContext): Promise<void> {
  const server = probeSetting(context)?.server;
  if (server === undefined) return;

  await recordFailedTests(server, broken, context.signal).catch(() => context.signal.throwIfAborted());
}

/** What an earlier run has broken is not cured by taking this run's changes back. */
function hasBrokenInThisRun({ baseline, inherited }: ProbeMemory, results: readonly ProbeResult[]): boolean {
  return baseline !== inherited && probeFaults(baseline ?? [], results).some(({ history }) => history === 'broke');
}

async function lastingCause(
  faults: readonly ProbeFault[],
  results: readonly ProbeResult[],
  { cluster, explainProbe, signal }: StepContext,
  memory: ProbeMemory,
): Promise<ProbeCause | undefined> {
  const key = faults
    .map(({ node, what }) => `${node} ${what}`)
    .toSorted()
    .join();
  const count = memory.repeats?.faults === key ? memory.repeats.count + 1 : 1;
  memory.repeats = { faults: key, count };

  // The sooner a way back begins, the fewer pods start with the fault.
  const isDue = count % SAME_FAILURES === 0 || (count === 2 && revertsOnFailure(cluster));
  if (faults.length === 0 || !isDue) return undefined;

  // A diagnosis that fails names no cause, and ends no wait.
  return explainProbe?.(results, signal).catch(() => void signal.throwIfAborted());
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
): readonly ProbeFault[] {
  const verdicts = baselines.map((baseline) => probeFaults(baseline, results));
  const failing = verdicts.find((faults) => faults.some(({ history }) => history === 'broke'));
  return failing ?? verdicts.at(-1) ?? probeFaults([], results);
}

async function notePassed(args: ProbeArguments, results: readonly ProbeResult[], memory: ProbeMemory): Promise<void> {
  const tested = new Set(testedNodes(results));
  // A node that could not be tested keeps its last result.
  const kept = (memory.baseline ?? []).filter(({ kind, node }) => kind === 'tested' && !tested.has(node));
  const newer = results.filter(({ node }) => !kept.some((result) => result.node === node));
  if (results.length > 0) memory.baseline = [...kept, ...newer];
  if (args.when === 'after') {
    [memory.isDue, memory.inherited, memory.canary] = [false, undefined, undefined];
    await memory.keep?.([]);
    return;
  }

  const changes = memory.canary?.changes.filter((change) => args.releases?.includes(change) !== true) ?? [];
  memory.canary = changes.length === 0 ? undefined : { ...memory.canary, changes };
  await keepBaseline(memory);
}

/** Tests from every Ready node. The result is empty if there is none, or the API does not answer. */
async function probe(context: StepContext, omitted: Texts = []): Promise<readonly ProbeResult[]> {
  const setting = probeSetting(context);
  const nodes = readyNodes(context.observation).flatMap(({ name, machine }) => (omitted.includes(machine) ? [] : name));
  return setting === undefined || nodes.length === 0 ? [] : runProbe({ ...setting, nodes });
}

function testedNodes(results: readonly ProbeResult[]): readonly string[] {
  return results.flatMap(({ kind, node }) => (kind === 'tested' ? node : []));
}

function summariseResults(results: readonly ProbeResult[], faults: readonly ProbeFault[]): string {
  if (results.length === 0) return `${SUBJECT} were not checked: Kubernetes does not answer, or has no Ready node`;

  const tested = testedNodes(results);
  const others = results.filter((result) => result.kind !== 'tested');
  const parts: string[] = [];
  if (faults.length > 0) parts.push(faultsText(faults));
  else if (tested.length > 0) parts.push(`${SUBJECT} work on ${nodeNames(tested)}`);
  if (others[0] !== undefined)
    parts.push(`${SUBJECT} were not checked on ${nodeNames(others.map(({ node }) => node))}: ${others[0].why}`);

  return parts.join('; ');
}

function adviceOn([fault]: readonly ProbeFault[]): string {
  if (fault === undefined) return '`ichor doctor --probe` tries again; `podImages.test` sets the image of its pods.';
  const history = fault.history === 'old' ? 'The test also failed' : 'No test was possible';
  return `${history} before this run. \`ichor doctor --probe\` looks for the cause.`;
}
