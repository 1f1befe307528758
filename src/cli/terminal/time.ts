/** Formats a timestamp as `2026-12-23 12:40:01`, in UTC like the machines. */
export function renderTime(ms: number): string {
  return new Date(ms).toISOString().slice(0, 19).replace('T', ' ');
}
