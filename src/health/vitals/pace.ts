/** Spreads expensive readings over the polls of a watcher. */

export interface Stamp {
  readonly at: number;
  /** The number of the poll. */
  readonly poll: number;
}

/** Counting polls keeps the share of the cost the same at any interval. The time limits the delay if the interval is long. */
export interface Pace {
  readonly polls: number;
  readonly ms: number;
}

export function isDue(last: Stamp | undefined, now: Stamp, { polls, ms }: Pace): boolean {
  return last === undefined || now.poll - last.poll >= polls || Math.abs(now.at - last.at) >= ms;
}
