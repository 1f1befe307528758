/** Collects the failed reads of one look at a cluster. */
import { messageOf } from '../../base/errors.ts';
import type { Evidence, KubernetesFacts } from '../evidence.ts';
import { keyOf, titleOfNeed, type Need } from '../needs.ts';
import { isNotPermitted } from '../../base/not-permitted.ts';

type Unread = Pick<Evidence, 'unread' | 'unreadFacts'>;

/** Each fact with the promise of its value. */
type Readings = { readonly [Name in keyof KubernetesFacts]?: Promise<KubernetesFacts[Name]> };

/** Logging throws if the command was stopped, since that is no failed read. */
export class UnreadLog {
  readonly #signal: AbortSignal;
  readonly #lines: string[];
  readonly #facts: Record<string, string>;

  constructor(signal: AbortSignal, earlier: Unread = { unread: [] }) {
    this.#signal = signal;
    this.#lines = [...earlier.unread];
    this.#facts = { ...earlier.unreadFacts };
  }

  get evidence(): Unread {
    return { unread: this.#lines, unreadFacts: Object.keys(this.#facts).length > 0 ? this.#facts : undefined };
  }

  /** Leaves out what limited credentials may not read. The views list that once, from the results. */
  note(line: string): void {
    this.#signal.throwIfAborted();
    if (!isNotPermitted(line)) this.#lines.push(line);
  }

  /** For the reads that no rule declares. */
  notesFor(place: string): (what: string, reason: unknown) => void {
    return (what, reason) => this.note(`${place}: ${what}: ${messageOf(reason)}`);
  }

  /** Makes the rules that need the fact unknown. Facts that fail for the same reason share one line. */
  add(need: Need, reason: unknown): undefined {
    this.#signal.throwIfAborted();

    const why = messageOf(reason);
    if (!Object.values(this.#facts).includes(why)) this.notesFor('Kubernetes')(titleOfNeed(need), reason);

    this.mark(need, why);
  }

  /** As `add`, for a failure that the evidence shows elsewhere. Does nothing without a reason. */
  mark(need: Need, why: string | undefined): void {
    if (why !== undefined) this.#facts[keyOf(need)] ??= why;
  }

  /** Waits for all facts. One that fails is left out, and is logged under its own name. */
  async read(readings: Readings): Promise<Partial<KubernetesFacts>> {
    const entries = Object.entries(readings).map(async ([key, reading]) => {
      const need = (key === 'nodes' ? 'nodeObjects' : key) as Need;

      return [key, await reading.catch((reason: unknown) => this.add(need, reason))];
    });

    return Object.fromEntries(await Promise.all(entries));
  }
}
