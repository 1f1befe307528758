/** The workloads in `ichor status` that lack ready pods. They do not change its verdict. */
import type { UnreadyWorkload } from '../../health/evidence.ts';
import { renderTable } from './table.ts';

const MAX_ROWS = 10;

/** Returns undefined if all workloads are ready. */
export function renderUnreadyWorkloads(workloads: readonly UnreadyWorkload[], showsAll: boolean): string | undefined {
  if (workloads.length === 0) return undefined;
  const shown = showsAll ? workloads : workloads.slice(0, MAX_ROWS);
  const rows = shown.map(({ name, kind, ready, desired }) => [name, kind, `${ready} of ${desired}`]);
  const lines = [renderTable(['WORKLOAD NOT READY', 'KIND', 'READY'], rows).trimEnd()];
  if (shown.length < workloads.length) lines.push(`and ${workloads.length - shown.length} more; --evidence lists all`);
  for (const { name, why } of shown) if (why !== undefined) lines.push(`The pods of ${name} are refused: ${why}`);
  return lines.join('\n');
}
