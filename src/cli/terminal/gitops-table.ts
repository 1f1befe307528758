/** The synced revisions and the suspended objects in `ichor status`. */
import { syncRows, unsyncedIn } from '../../app/views/gitops.ts';
import { visibleText } from '../../base/visible-text.ts';
import type { Condition } from '../../health/condition.ts';
import type { Observation } from '../../observe/facts/observation.ts';

const MAX_NAMED = 3;

/** Returns undefined if there is neither. */
export function renderGitOps(observation: Observation, conditions: readonly Condition[]): string | undefined {
  const suspended = unsyncedIn(conditions).flatMap(({ object, state }) => (state === 'suspended' ? object : []));
  const more = suspended.length > MAX_NAMED ? ` and ${suspended.length - MAX_NAMED} more` : '';
  const lines = [
    ...syncRows(observation).map(({ tool, source, synced }) => visibleText(`${tool}: ${synced} from ${source}`)),
    ...(suspended.length === 0 ? [] : [`Sync is suspended for ${suspended.slice(0, MAX_NAMED).join(', ')}${more}.`]),
  ];

  return lines.join('\n') || undefined;
}
