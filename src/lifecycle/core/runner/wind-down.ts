/**
 * Ends a run early without losing its way back. Only the run has a node's former config, so the changes that it has sent are still judged, and
 * taken back if they have broken something. No further change begins.
 */
import { ChangeLog } from '../engine/change-log.ts';
import type { StepTools } from '../step/step-context.ts';
import type { RunRequest } from './operation.ts';

const WINDING_DOWN =
  'Stopping. Ichor starts no further change. It still tests the changes that it has sent, and reverts them if they broke something. A second Ctrl-C or SIGTERM stops at once and leaves them in place.';

export class WindDown {
  /** The run's signal. A request to wind down aborts it as soon as no change is still waiting to be tested. */
  readonly signal: AbortSignal;
  readonly #request: AbortSignal | undefined;
  readonly #stop = new AbortController();
  readonly #onRequest: () => void;
  #log: ChangeLog | undefined;

  constructor(signal: AbortSignal, { windDown: request, onNote }: Pick<RunRequest, 'windDown' | 'onNote'>) {
    this.signal = request === undefined ? signal : AbortSignal.any([signal, this.#stop.signal]);
    this.#request = request;

    this.#onRequest = () => {
      this.#stopIfIdle();
      if (!this.signal.aborted) onNote?.(WINDING_DOWN);
    };
    request?.addEventListener('abort', this.#onRequest, { once: true });
    this.#stopIfIdle();
  }

  /** Call it when the run has ended. A watcher's request outlives its runs. */
  close(): void {
    this.#request?.removeEventListener('abort', this.#onRequest);
  }

  /** Returns the log of the round in progress. */
  get log(): ChangeLog | undefined {
    return this.#log;
  }

  beginRound(tools: StepTools): ChangeLog {
    return (this.#log = new ChangeLog(tools, this.#request));
  }

  /** Call it once the round's changes have passed. */
  endRound(): void {
    this.#log = undefined;
    this.#stopIfIdle();
  }

  #stopIfIdle(): void {
    if (this.#request?.aborted === true && this.#log?.canRevert !== true) this.#stop.abort(this.#request.reason);
  }
}
