/** Durations for people: `4 s`, `2 min 05 s`, `1 h 10 min`. */
import { counted } from './plural.ts';
export function renderDuration(ms: number): string {
  const seconds = Math.round(ms / 1000);
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min ${String(seconds % 60).padStart(2, '0')} s`;
  return `${Math.floor(seconds / 3600)} h ${String(Math.floor((seconds % 3600) / 60)).padStart(2, '0')} min`;
}

/** Formats an estimate, coarsely rounded: `30 seconds`, `8 minutes`, `45 minutes`, `2.5 hours`. */
export function roughDuration(ms: number): string {
  const count = (number: number, unit: string): string => counted(number, unit);
  const minutes = ms / 60_000;
  if (ms < 55_000) return count(Math.max(5, Math.round(ms / 5_000) * 5), 'second');
  if (minutes < 20) return count(Math.round(minutes), 'minute');
  if (minutes < 100) return count(Math.round(minutes / 5) * 5, 'minute');
  return count(Math.round(minutes / 30) / 2, 'hour');
}
