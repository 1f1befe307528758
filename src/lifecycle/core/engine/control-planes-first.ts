/**
 * Lets the control planes of a plan begin before its workers: the whole cluster waits for their etcd, and a hundred workers that are
 * installed at the same moment would only slow them down. Workers can wait: none is needed before etcd has its voters.
 */
import { monotonic, sleep, type Clock } from '../../../base/system.ts';
import type { StepDefinition } from '../step/step-kind.ts';
import type { StepReport } from './step-report.ts';

/** This says how long workers wait after all control planes have begun. */
const LEAD_MS = 1_000;
/** When a control plane cannot begin, the workers wait no longer than this. */
const MAX_WAIT_MS = 5_000;

export class HeadStart {
  readonly #clock: Clock;
  readonly #startedAt: number;
  readonly #pendingStepIds: Set<string>;
  #begunAt: number | undefined;

  /** `ahead` holds the ids of the control planes' first steps. */
  constructor(clock: Clock, ahead: readonly string[]) {
    this.#clock = clock;
    this.#startedAt = monotonic(clock);
    this.#pendingStepIds = new Set(ahead);
  }

  /** Records that a step has acted or ended. */
  markBegun(step: string): void {
    if (this.#pendingStepIds.delete(step) && this.#pendingStepIds.size === 0) this.#begunAt = monotonic(this.#clock);
  }

  isOver(): boolean {
    const now = monotonic(this.#clock);
    if (this.#pendingStepIds.size > 0) return now - this.#startedAt >= MAX_WAIT_MS;
    return this.#begunAt === undefined || now - this.#begunAt >= LEAD_MS;
  }
}

const HEAD_START_PAUSE_MS = 50;

interface Starter {
  readonly engine: { readonly clock: Clock };
  readonly headStart: HeadStart;
  readonly kind: StepDefinition;
  readonly role: string;
}

/** Workers do not even poll during the head start, since a hundred of them would delay the control planes. */
export async function letControlPlanesBegin(
  { engine, headStart, kind, role }: Starter,
  report: StepReport,
  signal: AbortSignal,
): Promise<void> {
  while (role === 'worker' && kind.action !== undefined && !headStart.isOver()) {
    report.waitForTurn('the control planes to finish first');
    await sleep(engine.clock, HEAD_START_PAUSE_MS, signal);
  }
}
