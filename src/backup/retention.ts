/** Retention policy: keeps the newest backup per hour, day and week, for a given number of each. Periods are in UTC; a week begins on Monday. */

export interface Retention {
  readonly hourly?: number;
  readonly daily?: number;
  readonly weekly?: number;
}

const HOUR_MS = 3_600_000;
const PERIOD_OF = {
  hourly: (time: number) => Math.floor(time / HOUR_MS),
  daily: (time: number) => Math.floor(time / (24 * HOUR_MS)),
  // The epoch began on a Thursday.
  weekly: (time: number) => Math.floor((time / (24 * HOUR_MS) + 3) / 7),
};

/**
 * Maps each retained backup to the rules that keep it; the others may be deleted. `backups` must be newest first. Periods without a backup do
 * not count, so old backups do not expire while no new ones are taken.
 */
export function selectRetainedBackups<T extends { readonly takenAt: number }>(
  backups: readonly T[],
  retention: Retention,
): ReadonlyMap<T, readonly string[]> {
  const kept = new Map<T, readonly string[]>();
  for (const rule of ['hourly', 'daily', 'weekly'] as const) {
    const periods = new Set<number>();
    for (const backup of backups) {
      const period = PERIOD_OF[rule](backup.takenAt);
      if (periods.has(period) || periods.size >= (retention[rule] ?? 0)) continue;
      periods.add(period);
      kept.set(backup, [...(kept.get(backup) ?? []), rule]);
    }
  }

  return kept;
}
