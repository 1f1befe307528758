/** Shows the nodes that have answered while a command waits for the others. Only in a terminal, and erased before any other output. */
import { nodeNames } from '../../base/node-names.ts';
import type { Clock } from '../../base/system.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import type { Cluster } from '../../spec/model.ts';
import type { IchorContext } from '../context.ts';
import { columnsOf, redrawLines } from '../output.ts';

/** Nodes that answer within this time of each other cause no flicker. */
const DELAY_MS = 700;

export class EarlyNodes {
  /** The context for the work that is waited for. Its messages do not mix with these lines. */
  readonly context: IchorContext;
  readonly #names: readonly string[];
  readonly #clock: Clock;
  readonly #answers = new Map<string, string>();
  #isActive: boolean;
  #drawn = 0;
  #cancelDraw: (() => void) | undefined;

  constructor(context: IchorContext, { nodes }: Cluster, clock: Clock) {
    const { stdout, stderr } = context.process;
    this.#isActive = stdout.isTTY === true && stderr.isTTY === true && context.env['TERM'] !== 'dumb';
    this.#names = nodes.map(({ name }) => name);
    this.#clock = clock;
    const say = (text: string): void => {
      this.#draw([]);
      context.say(text);
    };
    this.context = this.#isActive ? { ...context, say } : context;
  }

  add({ node, reached, facts }: NodeObservation): void {
    if (!this.#isActive || reached.kind === 'unreachable') return;

    const words = [reached.address, valueOf(facts.talos), valueOf(facts.stage)?.stage];
    this.#answers.set(node, words.filter((word) => word !== undefined).join('  '));
    this.#cancelDraw ??= this.#clock.setTimer(DELAY_MS, () => {
      this.#cancelDraw = undefined;
      this.#draw(this.#lines());
    });
  }

  /** Erases the lines for good. */
  end(): void {
    this.#isActive = false;
    this.#cancelDraw?.();
    this.#draw([]);
  }

  /** A line that wraps or scrolls away could not be erased. */
  #lines(): readonly string[] {
    const { stderr } = this.context.process;
    const missing = this.#names.filter((name) => !this.#answers.has(name));
    if (missing.length === 0) return [];

    const living = this.#names.filter((name) => this.#answers.has(name));
    const width = Math.max(...living.map(({ length }) => length));
    const rows =
      living.length + 2 > (stderr.rows || 24)
        ? [`Answered: ${nodeNames(living)}`]
        : living.map((name) => `${name.padEnd(width)}  ${this.#answers.get(name) ?? ''}`);

    return [...rows, `No answer yet from ${nodeNames(missing)}`].map((line) =>
      this.context.redactor.redact(line).slice(0, (columnsOf(stderr) ?? 80) - 1),
    );
  }

  #draw(lines: readonly string[]): void {
    redrawLines(this.context, this.#drawn, lines);
    this.#drawn = lines.length;
  }
}
