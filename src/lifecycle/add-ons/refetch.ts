/**
 * Asks Flux or Argo CD to repeat a failed fetch. Flux doubles its pause up to 15 minutes, and Argo CD waits three, so both go on reporting an
 * error that a person has fixed. A request changes no setting, so it needs no Lease, and a failed one fails no run.
 */
import { requestSync, syncNow } from '../../addons/sync-now.ts';
import type { Report } from '../../base/report.ts';
import { monotonic, withDeadline } from '../../base/system.ts';
import { fetchAdvice, fetchRemedy } from '../../health/fetch-advice.ts';
import { remedyText } from '../../health/remedy.ts';
import { fetchFailureOf } from '../../kubernetes/addons/fetch-failure.ts';
import { readFailedSources } from '../../kubernetes/addons/first-sync.ts';
import { objectText } from '../../kubernetes/addons/manifests.ts';
import { valueOf } from '../../observe/facts/observation.ts';
import type { Run } from '../core/runner/operation.ts';
import type { StepTools } from '../core/step/step-context.ts';
import type { WhileWaiting } from '../core/step/step-kind.ts';
import { addonState } from './addon-state.ts';

const RETRY_INTERVAL_MS = 20_000;

/** Retries only the awaited roots, since a server may ban a client that repeats a wrong login for every Application. */
export function refetchWhileWaiting(tools: StepTools, report: Report): WhileWaiting {
  let askedAt = -Infinity;
  let hint: string | undefined;
  const printed = new Set<string>();

  return async (observation, signal) => {
    const roots = addonState('gitops', observation).installed?.unsynced;
    if (roots === undefined) return undefined;

    if (monotonic(tools.clock) - askedAt >= RETRY_INTERVAL_MS) {
      askedAt = monotonic(tools.clock);
      const earlier = hint;
      hint = await refetchRoots(roots, tools, signal).catch(() => earlier);
      signal.throwIfAborted();

      // The first error may be an old one, so only one that has outlasted a retry is printed.
      if (hint !== undefined && hint === earlier && !printed.has(hint)) {
        printed.add(hint);
        report(`warning: the repository cannot be fetched, and this run keeps trying; hint: ${hint}`, 'notice');
      }
    }

    return hint === undefined ? undefined : { hint };
  };
}

/** `roots` are lines that begin with an object. Returns the advice for the first failure that has one. */
async function refetchRoots(
  roots: readonly string[],
  { cluster, clock, kubernetes }: StepTools,
  signal: AbortSignal,
): Promise<string | undefined> {
  const server = kubernetes?.()?.objects;
  if (server === undefined) return undefined;

  const failed = (await readFailedSources(server, signal)).filter(({ reference }) =>
    roots.some((line) => line.startsWith(`${objectText(reference)}:`)),
  );
  await requestSync(server, failed, new Date(clock.now()).toISOString(), signal);
  const [advice] = failed.flatMap(({ source }) => fetchAdvice(cluster, source) ?? []);

  return advice && `${remedyText(fetchRemedy(advice))} A changed file or secret needs a new \`ichor apply\`.`;
}

/** Repeats every refused fetch once, so that the run's last checks do not report a login that works by now. */
export async function refetchBeforeChecks({ parts: { tools, clock }, input, signal }: Run): Promise<void> {
  const { platform } = input.observation;
  const hasTool = tools.cluster.gitops !== undefined || Boolean((platform && valueOf(platform))?.gitOpsTools?.length);
  const server = hasTool ? tools.kubernetes?.()?.objects : undefined;
  if (server === undefined) return;

  using limit = withDeadline(clock, RETRY_INTERVAL_MS, signal);
  try {
    const refused = (await readFailedSources(server, limit.signal)).filter(({ source }) => fetchFailureOf(source));
    await syncNow(server, refused, clock, limit.signal);
  } catch {
    // The checks that follow read the same objects, and report a failed read.
    signal.throwIfAborted();
  }
}
