/**
 * Finds the controllers of Talos whose last attempt has failed. Talos has no resource for that: its runtime logs each start and each failure,
 * and starts a failed controller again after half a second, and later after up to 90 seconds.
 */
import { condenseMessage, removeEscapes } from '../../observe/symptoms/problem.ts';
import type { FailingController, LogLine, NodeReadings } from '../evidence.ts';
import { withTimestamps } from './log-lines.ts';
import type { NodeReading } from './node-state.ts';

/** A failure takes three lines, and a running node logs little else there. */
const TAIL_LINES = 400;
/** A controller that has run for this long had recovered, so its next failure begins a new series. */
const RECOVERED_MS = 60_000;

export async function readFailingControllers({ session, options }: NodeReading): Promise<Partial<NodeReadings>> {
  const lines: string[] = [];
  for await (const line of session.logs({ id: 'controller-runtime', tailLines: TAIL_LINES }, options)) lines.push(line);
  const controllers = failingControllers(withTimestamps(lines));
  return controllers.length === 0 ? {} : { controllers };
}

const EVENT = /\b(?:controller|reconcile) (starting|failed|finished|succeeded)\b.*?"controller": ?"([^"]+)"/;

export function failingControllers(lines: readonly LogLine[]): readonly FailingController[] {
  const series = new Map<string, FailingController>();
  for (const { at, text } of lines) {
    const [, event, name = ''] = EVENT.exec(text) ?? [];
    const known = series.get(name);
    if (event === 'failed') series.set(name, withFailure(known, { name, error: errorIn(text), at }));
    else if (event === 'starting' && known !== undefined) series.set(name, { ...known, retriedAt: at });
    else series.delete(name);
  }

  // One that used to fail at once, and has not, works again.
  return [...series.values()].filter(({ retriedAt, attemptMs }) => retriedAt === undefined || attemptMs > 1_000);
}

function withFailure(
  known: FailingController | undefined,
  { at, ...failure }: { readonly name: string; readonly error: string; readonly at: number },
): FailingController {
  const attemptMs = at - (known?.retriedAt ?? at);
  return known === undefined || attemptMs > RECOVERED_MS
    ? { ...failure, failures: 1, firstAt: at, lastAt: at, attemptMs: 0 }
    : { ...failure, failures: known.failures + 1, firstAt: known.firstAt, lastAt: at, attemptMs };
}

function errorIn(line: string): string {
  const [, error = ''] = /"error": ?"((?:[^"\\]|\\.)*)/.exec(line) ?? [];
  // A panic is followed by its stack trace.
  return condenseMessage(
    removeEscapes(error.replace(/\\n\\ngoroutine .*/, '')).replace(/^1 error occurred:\s+\* /, ''),
  );
}
