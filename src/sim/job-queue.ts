/** Tracks each machine's next due job. A simulation step changes only one machine's jobs, so the other machines need no rescan. */
import type { Machine } from './machine/state.ts';

export interface DueJob {
  readonly machine: string;
  readonly job: string;
  readonly at: number;
}

export class JobQueue {
  readonly #nextJobByMachine = new Map<string, DueJob>();

  setJobs(machine: string, jobs: Machine['jobs']): void {
    const first = earliestJob(Object.entries(jobs).map(([job, at]) => ({ machine, job, at })));
    if (first === undefined) this.#nextJobByMachine.delete(machine);
    else this.#nextJobByMachine.set(machine, first);
  }

  /** The earliest job. Ties are broken by name, so the order is deterministic. */
  next(): DueJob | undefined {
    return earliestJob(this.#nextJobByMachine.values());
  }
}

function earliestJob(jobs: Iterable<DueJob>): DueJob | undefined {
  let first: DueJob | undefined;
  for (const job of jobs) if (first === undefined || isBefore(job, first)) first = job;
  return first;
}

function isBefore(one: DueJob, other: DueJob): boolean {
  if (one.at !== other.at) return one.at < other.at;
  return one.machine === other.machine ? one.job < other.job : one.machine < other.machine;
}
