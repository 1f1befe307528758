/** Words a cause for an alert. An alert leaves the computer, and without a cluster file Ichor cannot redact it, so it never quotes a log. */
import { nodeNames } from '../../base/node-names.ts';
import type { Cause } from '../../health/diagnose.ts';
import { RULES } from '../../health/rules/all.ts';
import type { Source } from '../../health/sources.ts';

/** The evidence from these sources includes lines that a service, a pod or the kernel has logged. */
const LOGGED_SOURCES: ReadonlySet<Source> = new Set(['symptoms', 'logs', 'pods', 'objects']);

const QUOTING_RULES: ReadonlySet<string> = new Set(
  RULES.flatMap(({ id, reads = [], quotesLogs }) =>
    (quotesLogs ?? reads.some((source) => LOGGED_SOURCES.has(source))) ? id : [],
  ),
);

/** The check whose message is the last line that a failing service has logged. */
export const QUOTING_CHECK = 'no-diagnostics';

/** The cause's summary, or only what has failed and where if its evidence may be a log line. */
export function summaryWithoutLogs({ rule, nodes, message, summary, pods = [] }: Cause): string {
  if (!QUOTING_RULES.has(rule)) return summary;

  const where = nodes.length === 0 ? '' : `${nodeNames(nodes)}: `;
  const which = pods.length === 0 ? '' : ` (${nodeNames(pods)})`;

  return `${where}${message}${which}.`;
}
