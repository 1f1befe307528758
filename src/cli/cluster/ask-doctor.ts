/** A run that stalls or fails asks the doctor, and prints the causes that it finds. */
import type { ClusterTarget } from '../../app/runs/operate.ts';
import { withDeadline } from '../../base/system.ts';
import type { Cause } from '../../health/diagnose.ts';
import type { RunEvent } from '../../lifecycle/core/index.ts';
import type { IchorContext } from '../context.ts';
import { stderrColours } from '../output.ts';
import { renderCause } from '../terminal/diagnosis.ts';

/** A step counts as stalled after twice its expected time, but no earlier than this. */
const STALLED_MS = 2 * 60_000;
const DIAGNOSIS_TIMEOUT_MS = 60_000;
const MAX_CAUSES = 3;
/** Rules to hide, because they only reflect unfinished work or repeat the run's own message. */
const UNFINISHED = new Set([
  'in-maintenance',
  'etcd-not-bootstrapped',
  'etcd-cannot-join',
  'extension-missing',
  'check-fails',
  'vm-missing',
  'kubernetes-upgrade-unfinished',
]);

export class RunDoctor {
  readonly #context: IchorContext;
  readonly #place: ClusterTarget;
  readonly #print: (text: string) => void;
  readonly #stalled = new Set<string | undefined>();
  readonly #printed = new Set<string>();
  readonly #ended = new AbortController();
  #asking: Promise<void> | undefined;

  /** Each cause is printed once. */
  constructor(context: IchorContext, place: ClusterTarget, print: (text: string) => void) {
    this.#context = context;
    this.#place = place;
    this.#print = print;
  }

  /** Runs the doctor in the background, once per stalled step. */
  follow(event: RunEvent): void {
    if (event.kind !== 'step-waiting' || this.#asking !== undefined || this.#stalled.has(event.step)) return;
    if (event.sinceMs < Math.max(2 * event.expectedMs, STALLED_MS)) return;
    this.#stalled.add(event.step);
    this.#asking = this.ask(AbortSignal.any([this.#ended.signal, this.#context.signal])).finally(() => {
      this.#asking = undefined;
    });
  }

  /** Cancels any diagnosis that `follow` started. */
  async stop(): Promise<void> {
    this.#ended.abort();
    await this.#asking;
  }

  /** Runs the doctor and prints new causes. */
  async ask(signal: AbortSignal): Promise<void> {
    const deadline = withDeadline(this.#place.surroundings.clock, DIAGNOSIS_TIMEOUT_MS, signal);
    try {
      const { diagnose, examine } = await import('../../app/diagnosis/doctor.ts');
      const causes = diagnose(await examine({ ...this.#context, signal: deadline.signal, say() {} }, this.#place));
      const keyOf = ({ rule, nodes }: Cause): string => [rule, ...nodes].join(' ');
      const news = causes
        .filter(({ severity, rule }) => severity === 'error' && !UNFINISHED.has(rule))
        .slice(0, MAX_CAUSES)
        .filter((cause) => !this.#printed.has(keyOf(cause)));
      for (const cause of news) this.#printed.add(keyOf(cause));
      if (news.length > 0)
        this.#print(
          ['The doctor found:', ...news.map((cause) => renderCause(cause, stderrColours(this.#context)))].join('\n'),
        );
    } catch {
      // Ignore the doctor's failure: the run prints its own message anyway.
    } finally {
      deadline.dispose();
    }
  }
}
