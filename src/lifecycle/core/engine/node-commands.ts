/** Runs the gates' `before` and `after` commands for one step's node. */
import { IchorError } from '../../../base/errors.ts';
import { withDeadline } from '../../../base/system.ts';
import { runAfter, runBefore, type GatedNode } from '../step/gate-commands.ts';
import { registeredNode } from '../../../observe/facts/kubernetes-nodes.ts';
import { nodeIn, type Observation } from '../../../observe/facts/observation.ts';
import type { DisruptionLog } from './disrupted-nodes.ts';
import type { Engine } from './engine.ts';

interface CommandDeps extends Pick<Engine, 'clock' | 'tools' | 'observer'> {
  readonly node: string;
  readonly disruptions: DisruptionLog;
  report(message: string): void;
}

/** A run that is stopped, or that has failed, gives the `after` commands this long. */
const AFTER_COMMANDS_TIMEOUT_MS = 30_000;

export class NodeCommands {
  readonly #deps: CommandDeps;
  readonly #startedGates = new Set<string>();
  /** The name of the Node on which the started commands are recorded. */
  #registeredAs: string | undefined;
  #haveBegun = false;

  constructor(deps: CommandDeps) {
    this.#deps = deps;
  }

  /** Returns true once all `before` commands have run. */
  get haveBegun(): boolean {
    return this.#haveBegun;
  }

  /** Runs overdue `after` commands for nodes that were down at planning time and are back now. Resolves with the reason if a command fails. */
  async finishEarlier(observation: Observation, signal: AbortSignal): Promise<string | undefined> {
    const { disruptions, observer, tools } = this.#deps;
    if (!this.#hasCommands()) return undefined;

    for (const { name } of tools.cluster.nodes) {
      const registered = registeredNode(name, observation);
      if (registered?.areGatesDue !== true || !registered.ready || disruptions.gatedNodes.has(name)) continue;
      const seen = await observer.observe({ nodes: [name], facts: [], kubernetes: false }, signal);
      if (nodeIn(seen, name)?.reached.kind !== 'secure') continue;
      const why = await runAfter(this.#gatedNode(name, registered.name, signal));
      if (why !== undefined) return `the gates of ${name}, which an earlier run took down: ${why}`;
    }

    return undefined;
  }

  /** Runs the `before` commands, once per step. Throws if one fails. */
  async begin(registeredAs: string, signal: AbortSignal): Promise<void> {
    if (this.#haveBegun || !this.#hasCommands()) return;
    this.#registeredAs = registeredAs;
    this.#deps.disruptions.gatedNodes.add(this.#deps.node);
    await runBefore({ ...this.#gatedNode(this.#deps.node, registeredAs, signal), begun: this.#startedGates });
    this.#haveBegun = true;
  }

  /** Runs the `after` commands once the node is back. Resolves with the reason if one fails. */
  async finish(registeredAs: string, signal: AbortSignal): Promise<string | undefined> {
    if (this.#startedGates.size === 0) return undefined;
    return runAfter({ ...this.#gatedNode(this.#deps.node, registeredAs, signal), begun: this.#startedGates });
  }

  /** Called when the step ends. It runs the `after` commands if the node never went down; otherwise they wait for its return. */
  async end(mayBeDown: boolean): Promise<void> {
    const { clock, node, report } = this.#deps;
    if (!mayBeDown && this.#registeredAs !== undefined) {
      using deadline = withDeadline(clock, AFTER_COMMANDS_TIMEOUT_MS);
      // A failure leaves the gate due, which is reported below.
      await this.finish(this.#registeredAs, deadline.signal).catch(() => undefined);
    }

    for (const gate of this.#startedGates)
      report(
        `the \`after\` command of the gate ${gate} has not run yet. The next \`ichor apply\` will run it once ${node} is up`,
      );
  }

  #hasCommands(): boolean {
    return (this.#deps.tools.gateCommands ?? []).length > 0;
  }

  #gatedNode(node: string, registeredAs: string, signal: AbortSignal): GatedNode {
    const { report, tools } = this.#deps;
    const objects = tools.kubernetes?.()?.objects;
    if (objects === undefined) throw new IchorError('unreachable', 'no API server answers');
    return { ...tools, objects, node, registeredAs, signal, report };
  }
}
