/** Why a step waits for long, in the words of the nodes that it waits for. A look shows the effects; only the node states the cause. */
import { monotonic } from '../../base/system.ts';
import { readNodeProblems } from '../../health/problems/node-problems.ts';
import { hintFor, type NodeProblem } from '../../health/problems/problem.ts';
import { controlPlanes } from '../../spec/model.ts';
import { openNode } from '../actions/change-node.ts';
import type { StepTools } from '../actions/step-context.ts';
import { nodeIn, type Observation } from '../facts/observation.ts';
import { readOnce } from '../observer/cached-session.ts';
import type { Step } from '../steps/step.ts';

export type WaitCause = Pick<NodeProblem, 'kind' | 'message' | 'hint'>;

/** A wait that is so long is looked into, and again after as long. */
const ASK_MS = 15_000;
/** A pod in a crash loop runs for a while each time: a cause is dropped only when it was missing so often in a row. */
const MISSES = 2;

export class WaitCauses {
  readonly #tools: Pick<StepTools, 'cluster' | 'clock' | 'reach'>;
  readonly #nodes: readonly string[];
  #askedAt: number;
  #cause: WaitCause | undefined;
  #misses = 0;

  /** A step of the whole cluster waits for its control planes. */
  constructor(tools: Pick<StepTools, 'cluster' | 'clock' | 'reach'>, { node }: Step) {
    this.#tools = tools;
    this.#nodes = node === undefined ? controlPlanes(tools.cluster).map(({ name }) => name) : [node];
    this.#askedAt = monotonic(tools.clock);
  }

  /** Asks only nodes that were just seen to run their config. What one has said before it went is out of date. */
  async current(seen: Observation | undefined, signal: AbortSignal): Promise<WaitCause | undefined> {
    const nodes = this.#nodes.filter((name) => seen && nodeIn(seen, name)?.reached.kind === 'secure');
    if (nodes.length === 0) this.#cause = undefined;
    const now = monotonic(this.#tools.clock);
    if (nodes.length === 0 || now - this.#askedAt < ASK_MS) return this.#cause;
    this.#askedAt = now;
    const found = (await Promise.all(nodes.map((name) => this.#causeOn(name, signal)))).find(Boolean);
    this.#misses = found === undefined ? this.#misses + 1 : 0;
    const mayLinger = this.#misses < MISSES && this.#cause?.kind === 'crash';
    if (found !== undefined || !mayLinger) this.#cause = found;
    return this.#cause;
  }

  async #causeOn(name: string, signal: AbortSignal): Promise<WaitCause | undefined> {
    try {
      const node = await openNode(name, { reach: this.#tools.reach, signal });
      const [first] = node === undefined ? [] : await readNodeProblems(readOnce(node.session), node.options);
      return first && { kind: first.kind, message: `${name}: ${first.message}`, hint: hintFor(name, first) };
    } catch {
      signal.throwIfAborted();
      return undefined;
    }
  }
}
