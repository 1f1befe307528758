/** Picks the worst of what is open in a cluster. The headline of `status` and of the web view, a run's last line and "Next:" all say this. Pure. */
import { shellWord } from '../base/shell-word.ts';
import type { Cause } from './diagnose.ts';
import { whyHealthUnknown } from './overall.ts';
import type { HealthResult } from './results.ts';
import { capitalised } from '../base/capitalised.ts';

export interface OpenItem {
  /** An `error` makes the cluster unhealthy. With a `warning` nothing has failed, and yet the cluster cannot be called healthy. */
  readonly severity: Cause['severity'];
  /** The cluster's state in a headline. */
  readonly word: string;
  readonly summary: string;
  readonly rule?: string;
  /** The command that is due, if there is no choice of ways. */
  readonly next?: string;
}

/** The rules that take the headline even as warnings, the worst first. */
const HEADLINES: Readonly<Record<string, string>> = {
  'volume-not-restored': 'data not restored',
  'pod-test-fails': 'pod test fails',
};

/** The rules whose first command is due whatever the details are. */
const LEADING_RULES: ReadonlySet<string> = new Set([...Object.keys(HEADLINES), 'pod-test-failed', 'run-unfinished']);

/** A run passes only its causes, since it has judged its checks itself. */
export function worstOpenItem({
  results = [],
  causes = [],
}: {
  readonly results?: readonly HealthResult[];
  readonly causes?: readonly Cause[];
}): OpenItem | undefined {
  const error = causes.find(({ severity }) => severity === 'error');
  if (error !== undefined) return itemOf(error, HEADLINES[error.rule] ?? 'degraded');

  const failure = results.find(({ state }) => state === 'failed');
  if (failure?.state === 'failed') return { severity: 'error', word: 'degraded', summary: failure.why };

  const why = whyHealthUnknown(results);
  if (why !== undefined) return { severity: 'warning', word: 'health unknown', summary: capitalised(why) };

  return Object.entries(HEADLINES).flatMap(([id, word]) =>
    causes.filter(({ rule }) => rule === id).map((cause) => itemOf(cause, word)),
  )[0];
}

function itemOf({ severity, summary, rule, commands: [command] = [] }: Cause, word: string): OpenItem {
  const next = LEADING_RULES.has(rule) ? command?.argv.map(shellWord).join(' ') : undefined;

  return { severity, word, summary, rule, next };
}
