/** The workloads in `ichor status` that lack ready pods. They do not change its verdict. */
import { counted, plural } from '../../base/plural.ts';
import type { UnreadyWorkload } from '../../health/evidence.ts';
import { renderTable } from './table.ts';

const MAX_ROWS = 10;

/** Returns undefined if all workloads are ready. */
export function renderUnreadyWorkloads(workloads: readonly UnreadyWorkload[], showsAll: boolean): string | undefined {
  if (workloads.length === 0) return undefined;

  const shown = showsAll ? workloads : workloads.slice(0, MAX_ROWS);
  const rows = shown.map(({ name, kind, ready, desired }) => [name, kind, `${ready} of ${desired}`]);
  const lines = [renderTable(['WORKLOAD NOT READY', 'KIND', 'READY'], rows).trimEnd()];
  if (shown.length < workloads.length) lines.push(`and ${workloads.length - shown.length} more (--verbose lists all)`);
  for (const { name, why } of shown)
    if (why !== undefined) lines.push(`The API server rejects the pods of ${name}: ${why}`);

  return lines.join('\n');
}

/** For a cluster with a node down, where every DaemonSet lacks a pod. Names only a workload that has none left. */
export function renderWorkloadLine(workloads: readonly UnreadyWorkload[]): string | undefined {
  if (workloads.length === 0) return undefined;

  const [first, ...others] = workloads.filter(({ ready }) => ready === 0);
  const degraded = `${counted(workloads.length, 'workload')} ${plural(workloads.length, 'is', 'are')} degraded`;
  if (first === undefined) return `${degraded} (--verbose lists ${plural(workloads.length, 'it', 'them')}).`;

  const down = others.length === 0 ? `${first.name} is` : `${first.name} and ${others.length} more are`;

  return workloads.length === 1 ? `The workload ${down} down.` : `${degraded}, and ${down} down.`;
}
