/**
 * Empties a node before it is taken away, and opens it for pods again afterwards: also after a failure and when the run is stopped. Where its pods
 * have nowhere else to go they are left to Talos, which stops them with the node.
 */
import { messageOf } from '../../../base/errors.ts';
import { counted } from '../../../base/plural.ts';
import { sleep, withDeadline } from '../../../base/system.ts';
import { cordonNode, uncordonNode } from '../../../kubernetes/drain/cordon.ts';
import { drainNode } from '../../../kubernetes/drain/drain.ts';
import { barrierText } from '../../../kubernetes/drain/taints.ts';
import { readShape, whyWorse, type ClusterShape } from '../../../kubernetes/gates/as-before.ts';
import { noteGates, WITHOUT_GATES } from '../../../kubernetes/gates/due-gates.ts';
import { whyStorageWaits } from '../../../kubernetes/gates/storage.ts';
import type { ObjectServer } from '../../../kubernetes/port.ts';
import { hasNodeForPodsOf, hasOtherNodes, registeredNode } from '../../../observe/facts/kubernetes-nodes.ts';
import {
  nodeIn,
  valueOf,
  type KubernetesNodeObservation,
  type Observation,
  type ObservedVolume,
} from '../../../observe/facts/observation.ts';
import { SKIP_GATES, skippedGates } from '../consent/consent.ts';
import type { Traits } from '../step/traits.ts';
import type { BudgetHolds } from './budget-holds.ts';
import type { DisruptionLog } from './disrupted-nodes.ts';
import type { Engine } from './engine.ts';
import { NodeCommands } from './node-commands.ts';

export interface ClearingParts extends Pick<Engine, 'clock' | 'tools' | 'observer' | 'lease'> {
  /** Name of the node in the file. */
  readonly node: string;
  readonly budgets: BudgetHolds;
  readonly disruptions: DisruptionLog;
  report(message: string): void;
}

/** A run that is stopped, or that has failed, does not end before so long when no API server takes the cordon back. */
const LAST_ATTEMPTS_MS = 20_000;
const PAUSE_MS = 1_000;

export class NodeClearing {
  readonly #parts: ClearingParts;
  readonly #commands: NodeCommands;
  /** The name of the Node that this step has cordoned. */
  #cordoned: string | undefined;
  /** The name of the Node on which this step has noted that the gates are due. */
  #noted: string | undefined;
  #before: ClusterShape | undefined;
  /** Its owner had cordoned it before this step. */
  #wasCordoned = false;
  #mayBeDown = false;
  /** Of Talos on the node itself; undefined when it did not tell them. */
  #volumes: readonly ObservedVolume[] | undefined;

  constructor(parts: ClearingParts) {
    this.#parts = parts;
    this.#commands = new NodeCommands(parts);
  }

  /** The reason not to disrupt the node now; undefined when there is none. Remembers the state of the cluster before that. */
  async whyNotYet(observation: Observation, signal: AbortSignal): Promise<string | undefined> {
    const { node, tools } = this.#parts;
    const [registered, session] = [registeredNode(node, observation), tools.kubernetes?.()];
    // What the commands have set may close a gate, as `noout` does with Ceph's.
    if (registered === undefined || session === undefined || this.#commands.haveBegun) return undefined;
    try {
      const left = await this.#commands.finishEarlier(observation, signal);
      if (left !== undefined) return left;
      const why = await this.#whyGatesWait(session.objects, observation, 'before', signal);
      // Storage does not recover on a node that a killed run has left cordoned.
      if (why !== undefined && registered.cordonedBy !== undefined && this.#cordoned === undefined) {
        await uncordonNode(session.objects, registered.name, { signal });
        tools.expireNodes?.();
      }
      if (why !== undefined) return `the cluster to be able to do without ${node}: ${why} ${WITHOUT_GATES}`;
      if (this.#before === undefined) this.#wasCordoned = isCordonedByOwner(registered);
      this.#before ??= await readShape(session, { node: registered.name, signal });
      this.#volumes ??= await this.#readVolumes(signal);
      return undefined;
    } catch (reason) {
      signal.throwIfAborted();
      return `the Kubernetes API, to see whether the cluster can do without ${node} (${messageOf(reason)})`;
    }
  }

  /** Parts that were well before the node went away and are not yet well again. */
  async whyNotAsBefore(observation: Observation, signal: AbortSignal): Promise<string | undefined> {
    const { node, tools } = this.#parts;
    const [registered, session] = [registeredNode(node, observation), tools.kubernetes?.()];
    if (this.#before === undefined || registered === undefined || session === undefined) return undefined;
    try {
      const shape = await readShape(session, { node: registered.name, before: this.#before, signal });
      const worse = lostVolume(this.#volumes, await this.#readVolumes(signal)) ?? whyWorse(this.#before, shape);
      const open = worse ?? (await this.#commands.finish(registered.name, signal));
      if (open !== undefined) return open;
      const why = await this.#whyGatesWait(session.objects, observation, 'after', signal);
      if (why !== undefined) return `${why} ${WITHOUT_GATES}`;
      for (const [name, { by }] of shape.barred ?? [])
        this.#parts.report(`${node} is back, but ${barrierText(by)} keeps pods of ${name} Pending`);
      return undefined;
    } catch (reason) {
      signal.throwIfAborted();
      return messageOf(reason);
    }
  }

  async #whyGatesWait(
    objects: ObjectServer,
    observation: Observation,
    when: 'before' | 'after',
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const { node, tools } = this.#parts;
    const skips = skippedGates(tools.confirmed);
    // Storage does not return to a cordoned node. It is asked again before the next node goes.
    const asksStorage = hasOtherNodes(observation) && !(when === 'after' && this.#wasCordoned);
    const storage = asksStorage ? await whyStorageWaits(objects, { skips, signal }) : undefined;
    if (storage !== undefined) return `${storage}${cordonsText(observation)}`;
    return tools.confirmed.has(SKIP_GATES) ? undefined : tools.gates?.({ node, when, skips }, signal);
  }

  /** The gates have passed, or the node stays away. A note that cannot be removed now makes the next run ask them again. */
  async endGates(signal: AbortSignal): Promise<void> {
    const objects = this.#objects();
    if (this.#noted === undefined || objects === undefined) return;
    await noteGates(objects, this.#noted, 'passed', { signal }).catch(() => signal.throwIfAborted());
    this.#parts.tools.expireNodes?.();
  }

  /** False when its pods stay: no other node could take them, or the step wants no drain. */
  async clear(observation: Observation, signal: AbortSignal, { drains, leavesCluster }: Traits): Promise<boolean> {
    const { clock, lease, node, report, tools } = this.#parts;
    const registered = registeredNode(node, observation);
    const objects = this.#objects();
    if (registered === undefined || objects === undefined) return false;
    if (tools.gates !== undefined && !tools.confirmed.has(SKIP_GATES)) {
      this.#noted = registered.name;
      await noteGates(objects, registered.name, 'due', { signal });
    }
    if (leavesCluster !== true) await this.#commands.begin(registered.name, signal);
    if (drains !== true) return false;
    if (!hasNodeForPodsOf(registered, observation)) {
      report(`no other node can take the pods of ${node}: they stop with it, and start again when it is back`);
      return false;
    }
    const isAgain = this.#cordoned !== undefined;
    // Before the call: its answer may be lost.
    this.#cordoned = registered.name;
    const holder = lease?.holder ?? 'ichor';
    await cordonNode(objects, registered.name, holder, { signal });
    const suspended = await this.#parts.budgets.take(objects, registered.name, holder, signal);
    if (suspended.length > 0) report(`suspended until ${node} is back: ${suspended.join(', ')}`);
    const count = await drainNode(registered.name, { clock, objects: () => this.#objects(), signal, report });
    if (!isAgain || count > 0) report(`${node} is cordoned and drained (${counted(count, 'pod')})`);
    return true;
  }

  /** From now on the node may be down, whatever was last seen of it. */
  letGo(): void {
    this.#mayBeDown = true;
  }

  /** Undefined when nothing of it is left; else what keeps it from that. */
  async restore(isOff: boolean, signal: AbortSignal): Promise<string | undefined> {
    const name = this.#cordoned;
    if (name === undefined) return undefined;
    const objects = this.#objects();
    if (objects === undefined) return `an API server that uncordons ${name}`;
    try {
      await uncordonNode(objects, name, { isOff, signal });
      this.#parts.tools.expireNodes?.();
      await this.#parts.budgets.release(objects, name, signal);
      this.#cordoned = undefined;
      return undefined;
    } catch (reason) {
      signal.throwIfAborted();
      return `Node ${name} to be uncordoned, and budgets to be put back (${messageOf(reason)})`;
    }
  }

  /** When the step has ended otherwise than by being done. What cannot be taken back now is found in the cluster by the next run. */
  async restoreAnyway(isOff: boolean): Promise<void> {
    await this.#uncordonAnyway(isOff);
    await this.#commands.end(this.#mayBeDown || isOff);
  }

  async #uncordonAnyway(isOff: boolean): Promise<void> {
    const { clock, observer, report } = this.#parts;
    if (this.#cordoned === undefined) return;
    const deadline = withDeadline(clock, LAST_ATTEMPTS_MS);
    const { signal } = deadline;
    try {
      while ((await this.restore(isOff, signal)) !== undefined) {
        await sleep(clock, PAUSE_MS, signal);
        // The server that was asked last may be on the node that has gone.
        await observer.observe({ nodes: [], facts: [], kubernetes: true }, signal);
      }
    } catch {
      report(`${this.#cordoned} may still be cordoned: the next \`ichor apply\` takes that back`);
    } finally {
      deadline.dispose();
    }
  }

  async #readVolumes(signal: AbortSignal): Promise<readonly ObservedVolume[] | undefined> {
    const { node, observer } = this.#parts;
    const seen = await observer.observe({ nodes: [node], facts: ['volumes'], kubernetes: false }, signal);
    const facts = nodeIn(seen, node)?.facts;
    return facts === undefined ? undefined : valueOf(facts.volumes);
  }

  #objects(): ObjectServer | undefined {
    return this.#parts.tools.kubernetes?.()?.objects;
  }
}

function isCordonedByOwner({ schedulable, cordonedBy }: KubernetesNodeObservation): boolean {
  return !schedulable && cordonedBy === undefined;
}

/** A cordon is a common reason why storage stays incomplete. */
function cordonsText({ kubernetes }: Observation): string {
  const nodes = kubernetes.kind === 'unread' ? [] : kubernetes.value.nodes.filter(isCordonedByOwner);
  return nodes.length === 0 ? '' : `; cordoned by hand: ${nodes.map(({ name }) => name).join(', ')}`;
}

/** A volume that the config does not declare any more may go. */
function lostVolume(
  before: readonly ObservedVolume[] = [],
  now: readonly ObservedVolume[] | undefined,
): string | undefined {
  if (now === undefined) return before.length === 0 ? undefined : 'its volumes are not told';
  const lost = now.find(
    ({ id, phase }) =>
      phase !== 'ready' && phase !== 'undeclared' && before.some((one) => one.id === id && one.phase === 'ready'),
  );
  return lost === undefined
    ? undefined
    : `volume ${lost.id} is ${lost.phase}${lost.error === undefined ? '' : ` (${lost.error})`}`;
}
