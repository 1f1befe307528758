/** Picks the worst of what is open in a cluster. The headline of `status` and of the web view, a run's last line and "Next:" all say this. Pure. */
import { shellWord } from '../base/shell-word.ts';
import { unmetText, type Condition } from './condition.ts';
import type { Cause } from './diagnose.ts';

export interface OpenItem {
  /** An `error` makes the cluster unhealthy. A `warning` changes no exit code, and yet the cluster cannot be called healthy. */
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

export function worstOpenItem({
  conditions,
  causes = [],
}: {
  readonly conditions: readonly Condition[];
  readonly causes?: readonly Cause[];
}): OpenItem | undefined {
  const error = causes.find(({ severity }) => severity === 'error');
  if (error !== undefined) return itemOf(error, HEADLINES[error.rule] ?? 'degraded');

  const check = conditions.find(({ state }) => state === 'failed');
  if (check !== undefined) return { severity: 'error', word: 'degraded', summary: unmetText(check) };

  return Object.entries(HEADLINES).flatMap(([id, word]) =>
    causes.filter(({ rule }) => rule === id).map((cause) => itemOf(cause, word)),
  )[0];
}

function itemOf({ severity, summary, rule, commands: [command] = [] }: Cause, word: string): OpenItem {
  const next = LEADING_RULES.has(rule) ? command?.argv.map(shellWord).join(' ') : undefined;

  return { severity, word, summary, rule, next };
}
