/** Holds a wipe of a rolling change while replicated storage cannot tolerate it. `health/longhorn/` decides that. */
import { IchorError, messageOf } from '../../../base/errors.ts';
import type { Report } from '../../../base/report.ts';
import { ReplicaGate, type ReplicaWait, type WipeQuestion } from '../../../health/longhorn/replica-gate.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import { openNode } from '../step/change-node.ts';
import type { Step } from '../step/step.ts';
import { wipedReplicaMatcher } from '../step/volume-paths.ts';
import { wipeMarksOf } from '../step/wipes.ts';
import type { Engine } from './engine.ts';
import { createWait, type Wait } from './step-wait.ts';
import { nodeObjectName } from '../../../observe/facts/kubernetes-nodes.ts';

interface GateDeps extends Pick<Engine, 'tools' | 'observer'> {
  readonly step: Step;
  readonly report: Report;
}

export class WipeGate {
  readonly replicas: ReplicaGate;
  readonly #deps: GateDeps;

  constructor(deps: GateDeps) {
    this.#deps = deps;
    this.replicas = new ReplicaGate({ objects: () => deps.tools.kubernetes?.()?.objects, report: deps.report });
  }

  whyNotYet(observation: Observation, signal: AbortSignal): Promise<Wait | undefined> {
    return this.#hold('tolerate the wipe', observation, signal, (question) => this.replicas.whyWipeWaits(question));
  }

  /** Waits until the storage uses the wiped disk again. Without this wait, nothing would report that the last disk stays unused. */
  whyNotBack(observation: Observation, signal: AbortSignal): Promise<Wait | undefined> {
    return this.#hold('use the wiped disk', observation, signal, (question) => this.replicas.whyDiskNotBack(question));
  }

  /** If the storage reports the wiped disk as broken, adds the way to repair it to the wait's hint. */
  async explain(wait: Wait, signal: AbortSignal): Promise<Wait> {
    if (!wipeMarksOf(this.#deps.step).wipesReplicas) return wait;

    const hint = await this.replicas.brokenDiskHint(signal);
    return hint === undefined ? wait : { ...wait, hint };
  }

  /** Also waits while the storage cannot be read. */
  async #hold(
    goal: string,
    observation: Observation,
    signal: AbortSignal,
    ask: (question: WipeQuestion) => Promise<ReplicaWait | undefined>,
  ): Promise<Wait | undefined> {
    const { step, observer, tools } = this.#deps;
    if (!wipeMarksOf(step).awaitsReplicas) return undefined;

    const what = `${this.replicas.title} to ${goal} of ${step.node}`;
    const isWiped = wipedReplicaMatcher(step, observation);
    const nodes = tools.cluster.nodes.map(({ name }) => name);

    try {
      // This also finds another API server, if the last one was on a wiped node.
      const all = await observer.observe({ nodes, facts: ['identity'], kubernetes: true }, signal);
      const wait = await ask({ isWiped, signal, hasFile: (node, path) => this.#hasFile(node, path, all, signal) });

      return wait && createWait(`${what}: ${wait.why}`, wait.hint);
    } catch (reason) {
      signal.throwIfAborted();
      return createWait(`${what} (${messageOf(reason)})`);
    }
  }

  async #hasFile(
    nodeObject: string,
    path: string,
    all: Observation,
    signal: AbortSignal,
  ): Promise<boolean | undefined> {
    const name = all.nodes.find(({ node }) => nodeObjectName(node, all) === nodeObject)?.node;
    if (name === undefined) return undefined;

    const node = await openNode(name, { reach: this.#deps.tools.reach, signal });
    if (node === undefined) throw new IchorError('unreachable', `${name} does not answer`);

    return (await node.session.listFiles(path, node.options)) !== undefined;
  }
}
