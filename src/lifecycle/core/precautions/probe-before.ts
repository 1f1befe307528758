/** Notes what works before a change. What is broken or missing is a part of that baseline, and only a failed read is tried again. */
import { IchorError } from '../../../base/errors.ts';
import { monotonic, sleep } from '../../../base/system.ts';
import type { ProbeResult } from '../../../health/object-evidence.ts';
import { probeFaults } from '../../../health/pod-probe/comparison.ts';
import { choosePulls, type PullTest } from '../../../health/pod-probe/pulls.ts';
import { resultKey, type HealthResult } from '../../../health/results.ts';
import { registeredNode } from '../../../observe/facts/kubernetes-nodes.ts';
import { nodeIn } from '../../../observe/facts/observation.ts';
import type { ActionOutcome, ProbeMemory, StepContext } from '../step/step-context.ts';
import { GRACE_MS, revertsOnFailure } from '../step/revert-method.ts';
import { withTry } from './lost-results.ts';
import { keepBaseline } from './probe-note.ts';
import type { ProbeArguments } from './probe-arguments.ts';
import { isClean, readChecks, summariseResults, testPods } from './probe-reading.ts';

const PAUSE_MS = 2_000;

export async function probeBefore(
  args: ProbeArguments,
  context: StepContext,
  memory: ProbeMemory,
): Promise<ActionOutcome> {
  const startedAt = monotonic(context.clock);
  const inherited = args.isFresh === true ? undefined : memory.inherited;

  // A run takes back only what it has broken itself, so with a way back it also needs the present state.
  const isDue = inherited === undefined || revertsOnFailure(context.cluster);
  const pulls = await readPulls(args, context);
  const [present, checks] = await Promise.all([
    isDue ? testPods(context, { pulls }, args.omits) : [],
    context.round && readCheckBaseline(context),
  ]);

  const unread = pulls === undefined ? 'the images of the nodes' : whatIsUnread(context, present);
  if (unread !== undefined) return holdBack(unread, startedAt, context, memory);

  const reused = present.length > 0 ? undefined : inherited;
  const results = reused ?? present;
  Object.assign(memory, { baseline: results, checks, pulls, tries: undefined });
  await keepBaseline(memory);
  if (reused !== undefined)
    return {
      kind: 'accepted',
      evidence: 'using the result of the test that an earlier run made before its change',
    };

  const faults = probeFaults([], results);
  return {
    kind: 'accepted',
    evidence: summariseResults(results, faults),
    isUnproven: !isClean(results, faults) || undefined,
  };
}

/** Undefined if a Node could not be read. */
async function readPulls(
  { pullsOn = [] }: ProbeArguments,
  context: StepContext,
): Promise<readonly PullTest[] | undefined> {
  const { observation, signal } = context;
  const server = context.kubernetes?.()?.objects;
  const nodes = pullsOn.flatMap((name) => registeredNode(name, observation)?.name ?? []);
  if (server === undefined) return [];

  return Promise.all(nodes.map((node) => choosePulls(server, node, signal))).then(
    (lists) => lists.flat(),
    () => void signal.throwIfAborted(),
  );
}

/** A result counts as good if either of two readings shows that, since one dropped call would otherwise excuse it for the whole run. */
async function readCheckBaseline(context: StepContext): Promise<readonly HealthResult[]> {
  const first = await readChecks(context);
  if (first.every(({ state }) => state === 'good')) return first;

  const both = [...first, ...(await readChecks(context))];
  const goodLast = both.toSorted((one, other) => Number(one.state === 'good') - Number(other.state === 'good'));

  return [...new Map(goodLast.map((result) => [resultKey(result), result])).values()];
}

/** Only a change that can be taken back needs its baseline. A repair must go out whatever can be read. */
function whatIsUnread({ round, observation }: StepContext, results: readonly ProbeResult[]): string | undefined {
  const { toChange = [] } = round ?? {};
  if (toChange.length === 0) return undefined;
  if (observation.kubernetes.kind === 'unread') return `the Kubernetes API (${observation.kubernetes.why})`;

  const silent = toChange.find((name) => nodeIn(observation, name)?.reached.kind !== 'secure');
  if (silent !== undefined) return silent;

  const [why] = results.flatMap((result) => (result.kind === 'untested' && result.open === 'unread' ? result.why : []));
  return why && `the test pods (${why})`;
}

async function holdBack(
  what: string,
  startedAt: number,
  { clock, signal }: StepContext,
  memory: ProbeMemory,
): Promise<ActionOutcome> {
  memory.tries = withTry(memory.tries, [], startedAt);
  if (monotonic(clock) - memory.tries.since >= GRACE_MS)
    throw new IchorError('unreachable', `Ichor did not start the change, because it could not read ${what} first`, {
      hint: 'Without that, Ichor could not tell what the change breaks. `ichor status` shows the state of the cluster.',
    });

  await sleep(clock, PAUSE_MS, signal);
  return { kind: 'retry', why: `a reading of ${what}` };
}
