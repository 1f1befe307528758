/** Tells when a reboot has not helped: a service crashes again, with the words that it had before. */
import type { NodeProblem } from '../../../observe/symptoms/problem.ts';

/** A service may crash for a moment after a boot, until what it needs is up. */
const NEEDED_MS = 45_000;
/** The step may end although a service that it does not need keeps crashing. */
const OTHER_MS = 5 * 60_000;

export class ReturningCrashes {
  readonly #before: ReadonlySet<string>;
  #since = new Map<string, number>();

  constructor(before: readonly NodeProblem[]) {
    this.#before = new Set(before.filter(({ kind, isHandover }) => kind === 'crash' && !isHandover).map(problemKey));
  }

  /** Call with each reading since the reboot. Returns a crash that has been back for long enough. */
  lasting(problems: readonly NodeProblem[], needed: readonly string[], now: number): NodeProblem | undefined {
    const back = problems.filter((problem) => this.#before.has(problemKey(problem)));
    this.#since = new Map(back.map(problemKey).map((key) => [key, this.#since.get(key) ?? now]));

    return back.find(
      (problem) =>
        now - (this.#since.get(problemKey(problem)) ?? now) >=
        (needed.includes(problem.service ?? '') ? NEEDED_MS : OTHER_MS),
    );
  }
}

/** Addresses, indexes and times differ from one start to the next. */
function problemKey({ kind, service, message }: NodeProblem): string {
  return `${kind} ${service} ${message.replaceAll(/\w*\d\w*/g, '#')}`;
}
