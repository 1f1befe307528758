/** Sums up the list of results, for exit codes, headlines and metrics. Pure. */
import type { HealthResult } from './results.ts';

export type OverallState = 'good' | 'failed' | 'unknown';

type Unknown = Extract<HealthResult, { readonly state: 'unknown' }>;

/** A warning does not count, and neither does an advisory rule that could not run. */
export function overallState(results: readonly HealthResult[]): OverallState {
  if (results.some(({ state }) => state === 'failed')) return 'failed';

  return decisiveUnknowns(results).length > 0 ? 'unknown' : 'good';
}

/** True if `ichor status` exits with 0. */
export function isHealthy({ results }: { readonly results: readonly HealthResult[] }): boolean {
  return overallState(results) === 'good';
}

/** Why the cluster's health is unknown. Undefined if it is known to be good or bad. */
export function whyHealthUnknown(results: readonly HealthResult[]): string | undefined {
  if (overallState(results) !== 'unknown') return undefined;

  const unknowns = decisiveUnknowns(results);
  const first = unknowns.find(({ what }) => what !== undefined) ?? unknowns[0];

  return first && gapText(first);
}

export interface FailedRead {
  /** `could not read Nodes: …` */
  readonly text: string;
  /** The checks and rules that depend on it. */
  readonly notChecked: readonly string[];
  /** None of them can fail `ichor status`. */
  readonly isAdvisory: boolean;
}

/** One entry for each request that has failed. A node or an API that is down has a failed check instead. */
export function failedReadsOf(results: readonly HealthResult[]): readonly FailedRead[] {
  const found = new Set(results.filter(({ state }) => state === 'failed' || state === 'warning').map(({ id }) => id));
  const unread = results.filter(isUnknown).filter(({ id, what }) => what !== undefined && !found.has(id));

  return [...Map.groupBy(unread, ({ why }) => why).values()].map((same) => {
    const decisive = same.find(({ isAdvisory }) => isAdvisory !== true);

    return {
      text: gapText(decisive ?? same[0] ?? { why: '' }),
      notChecked: [...new Set(same.map(({ id }) => id))],
      isAdvisory: decisive === undefined,
    };
  });
}

function isUnknown(result: HealthResult): result is Unknown {
  return result.state === 'unknown';
}

function decisiveUnknowns(results: readonly HealthResult[]): readonly Unknown[] {
  return results.filter(isUnknown).filter(({ isAdvisory }) => isAdvisory !== true);
}

function gapText({ what, why }: Pick<Unknown, 'what' | 'why'>): string {
  return what === undefined ? why : `could not read ${what}: ${why}`;
}
