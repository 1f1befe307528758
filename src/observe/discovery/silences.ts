/**
 * Remembers which attempts a command has waited for in vain, so that it pays each deadline once. Only for commands that report one state:
 * whatever waits for a node to return must have none, or clear it before each poll.
 */
import { monotonic, type Clock } from '../../base/system.ts';
import type { Reached } from '../facts/observation.ts';
import type { PortState } from '../facts/port-state.ts';
import type { PortProbe } from './tcp-probe.ts';

/** A quicker failure costs nothing to repeat, and a recheck may find it gone. */
const SLOW_MS = 100;

/** The slow failures of one kind of attempt. */
class Failures<Failure> {
  readonly #clock: Clock;
  readonly #known = new Map<string, Promise<Failure | undefined>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Makes the attempt, unless an earlier or running one with this key fails slowly. Successes and rejections are never shared. */
  async attempt<T>(
    key: string,
    run: () => Promise<T>,
    failureIn: (result: T) => Failure | undefined,
  ): Promise<T | Failure> {
    const earlier = this.#known.get(key);
    const failure = earlier === undefined ? undefined : await earlier;
    if (failure !== undefined) return failure;

    const startedAt = monotonic(this.#clock);
    const result = run();
    this.#known.set(
      key,
      result.then(
        (value) => (monotonic(this.#clock) - startedAt >= SLOW_MS ? failureIn(value) : undefined),
        () => undefined,
      ),
    );

    return result;
  }

  clear(): void {
    this.#known.clear();
  }
}

export class Silences {
  readonly contacts: Failures<{
    readonly kind: 'closed';
    readonly reached: Reached & { readonly kind: 'unreachable' };
  }>;
  readonly endpoint: Failures<{ readonly reason: unknown }>;
  readonly #ports: Failures<PortState>;
  /** True once a node has kept the command waiting. */
  hasLateNode: boolean = false;
  /** Called when `hasLateNode` becomes true. */
  onLateNode: (() => void) | undefined;

  constructor(clock: Clock) {
    this.contacts = new Failures(clock);
    this.endpoint = new Failures(clock);
    this.#ports = new Failures(clock);
  }

  /** A probe with another deadline is another attempt, so no deadline gets shorter. */
  remembering(probe: PortProbe): PortProbe {
    return {
      look: (host, port, signal, timeoutMs) =>
        this.#ports.attempt(
          [host, port, timeoutMs].join(' '),
          () => probe.look(host, port, signal, timeoutMs),
          (state) => (isUnanswered(state) && !signal.aborted ? state : undefined),
        ),
    };
  }

  clear(): void {
    this.hasLateNode = false;
    for (const failures of [this.contacts, this.endpoint, this.#ports]) failures.clear();
  }
}

/** True if the machine answered neither this computer nor a control plane, and did not even refuse a connection. */
export function isSilentMachine(reached: Reached): boolean {
  return reached.kind === 'unreachable' && reached.ports?.every(({ state }) => isUnanswered(state)) === true;
}

function isUnanswered(state: PortState): boolean {
  return state === 'filtered' || state === 'no-host';
}
