/**
 * Diagnoses the cluster for all waits of a round at once. It reads in the background: a silent node makes a diagnosis slow, and a step must keep
 * polling meanwhile.
 */
import { monotonic, type Clock } from '../../../base/system.ts';
import type { FinalState, RunCauses } from '../../../health/run-causes.ts';

export interface Diagnosis extends RunCauses {
  /** The monotonic time at which the diagnosis began to read the cluster. */
  readonly startedAt: number;
}

export const DIAGNOSIS_PAUSE_MS = 15_000;
/** The pause doubles up to this while the causes stay the same, since a wait for a person may take an hour. */
const MAX_PAUSE_MS = 4 * 60_000;
/**
 * This says how many diagnoses count for "seen twice". One may fall into the moment in which a crash loop's process
 * runs.
 */
const KEPT = 4;

export class Diagnoses {
  readonly #clock: Clock;
  readonly #read: ((signal: AbortSignal) => Promise<RunCauses>) | undefined;
  readonly #stop = new AbortController();
  #recent: readonly Diagnosis[] = [];
  #reading: Promise<void> | undefined;
  #endedAt = -Infinity;
  #pauseMs = DIAGNOSIS_PAUSE_MS;

  constructor(clock: Clock, read: ((signal: AbortSignal) => Promise<RunCauses>) | undefined) {
    this.#clock = clock;
    this.#read = read;
  }

  /** Starts a diagnosis if one is due. It is due early if the last one began before `changedAt`. */
  request(changedAt: number): void {
    if (this.since(changedAt).length === 0) this.#pauseMs = DIAGNOSIS_PAUSE_MS;
    if (this.#reading !== undefined || monotonic(this.#clock) - this.#endedAt < this.#pauseMs) return;
    this.#reading = this.#diagnose().finally(() => {
      this.#reading = undefined;
      this.#endedAt = monotonic(this.#clock);
    });
  }

  /** Returns the recent diagnoses that began at that time or later, newest first. */
  since(time: number): readonly Diagnosis[] {
    return this.#recent.filter(({ startedAt }) => startedAt >= time);
  }

  /** Returns the final states that the newest diagnosis shares with another one since that time. */
  seenTwice(time: number): readonly FinalState[] {
    const [newest, ...earlier] = this.since(time);
    const keyOf = ({ node, component, cause }: FinalState): string => `${node} ${component} ${cause.rule}`;
    const known = new Set(earlier.flatMap(({ final }) => final.map(keyOf)));
    return newest?.final.filter((state) => known.has(keyOf(state))) ?? [];
  }

  async close(): Promise<void> {
    this.#stop.abort();
    await this.#reading;
  }

  async #diagnose(): Promise<void> {
    const startedAt = monotonic(this.#clock);
    // A diagnosis that fails names no cause, and ends no wait.
    const causes = (await this.#read?.(this.#stop.signal).catch(() => undefined)) ?? {
      all: [],
      unusual: [],
      final: [],
    };
    const keyOf = ({ all }: RunCauses): string => JSON.stringify(all.map(({ rule, nodes }) => [rule, nodes]));
    const isSame =
      this.#recent.length > 0 && this.#recent.slice(0, 2).every((diagnosis) => keyOf(diagnosis) === keyOf(causes));
    this.#pauseMs = isSame ? Math.min(2 * this.#pauseMs, MAX_PAUSE_MS) : DIAGNOSIS_PAUSE_MS;
    this.#recent = [{ ...causes, startedAt }, ...this.#recent].slice(0, KEPT);
  }
}
