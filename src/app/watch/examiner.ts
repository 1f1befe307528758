/** Runs the doctor's rules in some of a watcher's polls, and keeps what they add to the poll's own diagnosis. */
import { diagnose, type Cause, type Fault } from '../../health/diagnose.ts';
import type { Evidence } from '../../health/evidence.ts';
import { resultsOf } from '../../health/judge.ts';
import type { HealthResult } from '../../health/results.ts';
import { RULES } from '../../health/rules/all.ts';
import { isDue, type Pace, type Stamp } from '../../health/vitals/pace.ts';
import type { Assessment } from '../../lifecycle/core/index.ts';
import { isVitalRule } from './vital-problems.ts';

export interface Examination {
  /** The warnings, and the errors that two examinations in a row have found. `since` is when the first one did. */
  readonly causes: readonly Cause[];
  /** The results that the poll lacks, including those of unconfirmed errors. */
  readonly results: readonly HealthResult[];
}

const USUAL_PACE: Pace = { polls: 10, ms: 5 * 60_000 };
/** One look may catch a pod that is starting or a packet that is lost, so an error is looked at again soon. */
const CONFIRMING_PACE: Pace = { polls: 4, ms: 2 * 60_000 };

export class Examiner {
  #polls = 0;
  #examinedAt: Stamp | undefined;
  #last: Examination | undefined;
  /** When each error of the last examination was first found. */
  #errors: ReadonlyMap<string, number> = new Map();
  #pace = USUAL_PACE;

  /** The first poll is never held up, since the web view waits for it. Neither is one during a planned disruption, when much fails. */
  async next(poll: Assessment, isDisrupted: boolean, gather: () => Promise<Evidence>): Promise<Examination> {
    const stamp = { at: poll.evidence.at, poll: (this.#polls += 1) };
    if (this.#polls === 1 || isDisrupted || !isDue(this.#examinedAt, stamp, this.#pace))
      return this.#last ?? notExamined(poll);

    const evidence = await gather();
    const all = diagnose(evidence);
    const known = new Set(poll.causes.flatMap((cause) => [cause, ...cause.consequences]).map(keyOf));
    const added = all.filter((cause) => !known.has(keyOf(cause)) && !isVitalRule(cause.rule));

    const earlier = this.#errors;
    const errors = added.filter(({ severity }) => severity === 'error').map(keyOf);
    this.#errors = new Map(errors.map((key) => [key, earlier.get(key) ?? stamp.at]));
    this.#pace = errors.every((key) => earlier.has(key)) ? USUAL_PACE : CONFIRMING_PACE;
    this.#examinedAt = stamp;

    const judged = new Set(poll.results.map(({ id }) => id));
    this.#last = {
      causes: added
        .filter((cause) => cause.severity === 'warning' || earlier.has(keyOf(cause)))
        .map((cause) => ({ ...cause, since: earlier.get(keyOf(cause)) })),
      results: resultsOf({ evidence, causes: all }).filter(
        ({ id }) => !judged.has(id) || added.some(({ rule }) => rule === id),
      ),
    };

    return this.#last;
  }
}

function keyOf({ rule, subject = '' }: Fault): string {
  return `${rule} ${subject}`;
}

/** An alert that an earlier watcher has raised must not end before its rule has run. */
function notExamined({ results }: Assessment): Examination {
  const judged = new Set(results.map(({ id }) => id));
  const unknown = { state: 'unknown', why: 'the rule has not run yet', isAdvisory: true } as const;

  return { causes: [], results: RULES.filter(({ id }) => !judged.has(id)).map(({ id }) => ({ id, ...unknown })) };
}
