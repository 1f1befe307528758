/** Sums up the list of results, for exit codes, headlines and metrics. Pure. */
import type { HealthResult } from './results.ts';
import { isNotPermitted } from '../base/not-permitted.ts';

export type OverallState = 'good' | 'failed' | 'unknown';

type Unknown = Extract<HealthResult, { readonly state: 'unknown' }>;

/** A warning does not count, and neither does an advisory rule that could not run, or what limited credentials may not read. */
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
  const unread = results
    .filter(isUnknown)
    .filter(({ id, what, why }) => what !== undefined && !found.has(id) && !isNotPermitted(why));

  return [...Map.groupBy(unread, ({ why }) => why).values()].map((same) => {
    const decisive = same.find(({ isAdvisory }) => isAdvisory !== true);

    return {
      text: gapText(decisive ?? same[0] ?? { why: '' }),
      notChecked: [...new Set(same.map(({ id }) => id))],
      isAdvisory: decisive === undefined,
    };
  });
}

/** The checks and rules that limited credentials keep from running, wholly or in part. */
export function idsNotPermitted(results: readonly HealthResult[]): readonly string[] {
  return [...new Set(notPermitted(results).map(({ id }) => id))];
}

/** Says what the credentials may not read, as one line for the list of what was not examined. Empty if they may read everything. */
export function notPermittedIn(results: readonly HealthResult[]): readonly string[] {
  const subjects = new Set(notPermitted(results).flatMap(({ what }) => what ?? []));

  return subjects.size === 0
    ? []
    : [`data that these credentials may not read: ${[...subjects].toSorted().join('; ')}`];
}

function notPermitted(results: readonly HealthResult[]): readonly Unknown[] {
  return results.filter(isUnknown).filter(({ why }) => isNotPermitted(why));
}

function isUnknown(result: HealthResult): result is Unknown {
  return result.state === 'unknown';
}

function decisiveUnknowns(results: readonly HealthResult[]): readonly Unknown[] {
  return results.filter(isUnknown).filter(({ isAdvisory, why }) => isAdvisory !== true && !isNotPermitted(why));
}

function gapText({ what, why }: Pick<Unknown, 'what' | 'why'>): string {
  return what === undefined ? why : `could not read ${what}: ${why}`;
}
