/** Explains the wait for health at the end of a run. No step is left to repair anything then, so every final state ends it. */
import { monotonic, type Clock } from '../../../base/system.ts';
import type { Condition } from '../../../health/condition.ts';
import { causesBesideGap, causeText } from '../../../health/run-causes.ts';
import type { Diagnoses } from './diagnoses.ts';
import type { Emit } from './engine.ts';
import { EXCUSED_MS, STALLED_MS } from './wait-cause.ts';

/** The returned function reports each new first cause, and is true once waiting cannot help. The `absent` nodes are meant to be away. */
export function followHealthWait(
  diagnoses: Diagnoses,
  clock: Clock,
  emit: Emit,
  absent: readonly string[],
): (conditions: readonly Condition[]) => boolean {
  const since = monotonic(clock);
  const reported = new Set<string>();

  return (conditions) => {
    const hasProblem = conditions.some(({ name, state }) => name === 'no-diagnostics' && state === 'failed');
    if (!hasProblem && monotonic(clock) - since < STALLED_MS) return false;

    diagnoses.request(since);
    const [latest] = diagnoses.since(since);
    const early = latest && (hasProblem ? causesBesideGap(latest) : latest.unusual);
    const causes = monotonic(clock) - since >= EXCUSED_MS ? latest?.all : early;
    const cause = causes?.find(({ nodes }) => !nodes.some((name) => absent.includes(name)));

    if (cause !== undefined && !reported.has(cause.rule)) {
      reported.add(cause.rule);
      emit({
        kind: 'step-progress',
        message: `warning: ${causeText(cause)} [${cause.rule}]; hint: ${cause.remedy}`,
        isNotice: true,
      });
    }

    return diagnoses.seenTwice(since).some(({ node }) => !absent.includes(node));
  };
}
