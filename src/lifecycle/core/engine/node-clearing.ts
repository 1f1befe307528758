/**
 * Drains a node before a disruption and uncordons it afterwards, even if the run fails or is stopped. Of the pods that the drain leaves,
 * those with network volumes are stopped first, and Talos stops the rest with the node.
 */
import { IchorError, messageOf } from '../../../base/errors.ts';
import { counted } from '../../../base/plural.ts';
import { sleep, withDeadline } from '../../../base/system.ts';
import { uncordonAtBoot, cordonNode, uncordonNode } from '../../../kubernetes/drain/cordon.ts';
import { drainNode } from '../../../kubernetes/drain/drain.ts';
import { readDrainScope } from '../../../kubernetes/drain/load.ts';
import { barrierText } from '../../../kubernetes/drain/taints.ts';
import {
  readWorkloadSnapshot,
  describeRegression,
  type WorkloadSnapshot,
} from '../../../kubernetes/gates/as-before.ts';
import { noteGates } from '../../../kubernetes/gates/due-gates.ts';
import { readGatedStorage, whyGateIsClosed } from '../../../kubernetes/gates/storage.ts';
import type { ObjectServer } from '../../../kubernetes/port.ts';
import { nodeObjectName, hasOtherNodes, registeredNode } from '../../../observe/facts/kubernetes-nodes.ts';
import {
  nodeIn,
  valueOf,
  type KubernetesNodeObservation,
  type Observation,
  type ObservedVolume,
} from '../../../observe/facts/observation.ts';
import { SKIP_GATES, skippedGates } from '../consent/consent.ts';
import { claimsErasedBy } from '../step/save-claims.ts';
import type { Step } from '../step/step.ts';
import type { Traits } from '../step/traits.ts';
import { serverOf } from '../step/volume-task.ts';
import { isWipe, storageSkippedBefore, withSkipOffer } from '../step/wipes.ts';
import type { BudgetHolds } from './budget-holds.ts';
import type { DisruptionLog } from './disrupted-nodes.ts';
import type { Engine } from './engine.ts';
import { createWait, RECOVERY_WAIT, type Wait } from './step-wait.ts';
import { WipeGate } from './wipe-gate.ts';
import { NodeCommands } from './node-commands.ts';
import { DETACH_TIMEOUT_MS, readVolumeUse, releaseVolumes } from '../../../kubernetes/drain/network-volumes.ts';
import type { Report } from '../../../base/report.ts';
import type { PlacedPod } from '../../../kubernetes/drain/pods.ts';
import { removeEndedReplicas, runningReplicas } from '../../../kubernetes/drain/stopped-pods.ts';

export interface ClearingDeps extends Pick<Engine, 'clock' | 'tools' | 'observer' | 'lease'> {
  /** The name of the node in the file. */
  readonly node: string;
  readonly step: Step;
  /** The round's steps that have no outcome yet. */
  readonly open: ReadonlySet<Step>;
  readonly budgets: BudgetHolds;
  readonly disruptions: DisruptionLog;
  readonly report: Report;
}

/** This says how long a stopped or failed run keeps trying to uncordon the node. */
const UNCORDON_RETRY_MS = 20_000;
const PAUSE_MS = 1_000;
/** Limits the wait for a pod without a drain. Some databases have a grace period of half an hour or more. */
const MAX_GRACE_MS = 5 * 60_000;

export class NodeClearing {
  readonly wipeGate: WipeGate;
  readonly #deps: ClearingDeps;
  readonly #commands: NodeCommands;
  /** The name of the Node that this step has cordoned. */
  #cordonedNode: string | undefined;
  /** The name of the Node on which this step has noted that the gates are due. */
  #gatesDueOn: string | undefined;
  #workloadsBefore: WorkloadSnapshot | undefined;
  /** True if a user had cordoned the node before this step. */
  #wasCordoned = false;
  #mayBeDown = false;
  #hasEvicted = false;
  #hasWaitedForVolumes = false;
  /** The uids of the Deployments' pods that stop with the undrained node. */
  #undrainedPods: readonly string[] = [];
  /** True if the node is cordoned although pods stay on it. Talos lifts that cordon at boot. */
  #isCordonedUntilBoot = false;
  /** The node's Talos volumes before the disruption. The list is undefined if they could not be read. */
  #volumes: readonly ObservedVolume[] | undefined;

  constructor(deps: ClearingDeps) {
    this.#deps = deps;
    this.#commands = new NodeCommands(deps);
    this.wipeGate = new WipeGate(deps);
  }

  get precedesWipe(): boolean {
    return [...this.#deps.open].some(isWipe);
  }

  /** Returns a reason not to disrupt the node yet, if any. Otherwise records the cluster's state for later comparison. */
  async whyNotYet(observation: Observation, signal: AbortSignal): Promise<string | undefined> {
    const { node, tools } = this.#deps;
    const registered = registeredNode(node, observation);
    const session = tools.kubernetes?.();

    // Skip the gates once their commands have run: a command may close its own gate, as Ceph's `noout` does.
    if (registered === undefined || session === undefined || this.#commands.haveBegun) return undefined;

    try {
      const left = await this.#commands.finishEarlier(observation, signal);
      if (left !== undefined) return left;

      const why = await this.#whyGatesWait(session.objects, observation, 'before', signal);
      // Uncordon a node that a killed run left cordoned, since storage cannot recover on a cordoned node.
      if (why !== undefined && registered.cordonedBy !== undefined && this.#cordonedNode === undefined) {
        await uncordonNode(session.objects, registered.name, { signal });
        tools.expireNodes?.();
      }

      if (why !== undefined) return withSkipOffer(`the cluster to tolerate losing ${node}: ${why}`, this);

      if (this.#workloadsBefore === undefined) this.#wasCordoned = isCordonedByOwner(registered);
      this.#workloadsBefore ??= await readWorkloadSnapshot(session, {
        node: registered.name,
        erasedClaims: claimsErasedBy(this.#deps.step),
        signal,
      });
      this.#volumes ??= await this.#readVolumes(signal);

      return undefined;
    } catch (reason) {
      signal.throwIfAborted();
      return `the Kubernetes API, to see whether the cluster can tolerate losing ${node} (${messageOf(reason)})`;
    }
  }

  /** Call once the step is done. Uncordons the node, and returns a wait until the cluster has recovered. */
  async finish(observation: Observation, isOff: boolean, signal: AbortSignal): Promise<Wait | undefined> {
    const left = await this.#restore(isOff, signal);
    if (left !== undefined) return createWait(left);

    const regression = isOff ? undefined : await this.#whyNotRecovered(observation, signal);
    if (regression !== undefined)
      return this.wipeGate.explain({ ...RECOVERY_WAIT, what: `the cluster to recover: ${regression}` }, signal);

    const disk = await this.wipeGate.whyNotBack(observation, signal);
    if (disk === undefined) await this.#endGates(signal);
    return disk;
  }

  /** Names something that was healthy before the disruption and has not recovered yet. */
  async #whyNotRecovered(observation: Observation, signal: AbortSignal): Promise<string | undefined> {
    const { node, tools } = this.#deps;
    const registered = registeredNode(node, observation);
    const session = tools.kubernetes?.();
    if (this.#workloadsBefore === undefined || registered === undefined || session === undefined) return undefined;

    try {
      const snapshot = await readWorkloadSnapshot(session, {
        node: registered.name,
        before: this.#workloadsBefore,
        signal,
      });
      const regression =
        lostVolume(this.#volumes, await this.#readVolumes(signal)) ??
        describeRegression(this.#workloadsBefore, snapshot);
      const open = regression ?? (await this.#commands.finish(registered.name, signal));
      if (open !== undefined) return open;

      const why = await this.#whyGatesWait(session.objects, observation, 'after', signal);
      if (why !== undefined) return withSkipOffer(why, this);

      // Leftover pods are harmless, so a failure to delete them does not hold the run.
      if (this.#undrainedPods.length > 0)
        await removeEndedReplicas(session.objects, registered.name, this.#undrainedPods, { signal }).catch(() =>
          signal.throwIfAborted(),
        );

      for (const [name, { by }] of snapshot.barred ?? [])
        this.#deps.report(`${node} is back, but ${barrierText(by)} keeps pods of ${name} Pending`);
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
    const { node, tools } = this.#deps;
    const skips = skippedGates(tools.confirmed);

    // Storage cannot recover on a cordoned node, so skip the check. It runs again before the next disruption.
    const asksStorage = hasOtherNodes(observation) && !(when === 'after' && this.#wasCordoned);
    const skipsStorage = when === 'before' ? storageSkippedBefore(this.#deps.step, tools.confirmed) : skips;
    const storage = asksStorage
      ? await readGatedStorage(objects, { skips: skipsStorage, now: observation.at, signal })
      : undefined;
    this.wipeGate.replicas.adviseCures(storage);
    const closed = storage && whyGateIsClosed(storage);
    if (closed !== undefined) return `${closed}${cordonsText(observation)}`;

    return tools.confirmed.has(SKIP_GATES) ? undefined : tools.gates?.({ node, when, skips }, signal);
  }

  /** Clears the Node's gate marker once the gates pass or the node stays down. If that fails, the next run checks the gates again. */
  async #endGates(signal: AbortSignal): Promise<void> {
    const objects = this.#objects();
    if (this.#gatesDueOn === undefined || objects === undefined) return;
    await noteGates(objects, this.#gatesDueOn, 'passed', { signal }).catch(() => signal.throwIfAborted());
    this.#deps.tools.expireNodes?.();
  }

  /** Cordons and drains the node. Returns false if the drain is not whole, or the step needs none. */
  async clear(observation: Observation, signal: AbortSignal, { drains, leavesCluster }: Traits): Promise<boolean> {
    const { node, report, tools } = this.#deps;
    const registered = registeredNode(node, observation);
    const objects = this.#objects();
    if (registered === undefined || objects === undefined) return false;

    if (tools.gates !== undefined && !tools.confirmed.has(SKIP_GATES)) {
      this.#gatesDueOn = registered.name;
      await noteGates(objects, registered.name, 'due', { signal });
    }

    if (leavesCluster !== true) await this.#commands.begin(registered.name, signal);
    if (drains !== true) return false;

    const scope = await this.#readScope(registered.name, observation, signal);
    if (scope.kind === 'whole') {
      await this.#cordon(objects, registered.name, signal);
      await this.#evict(objects, registered, undefined, signal);
      if (registered.ready) await this.#awaitVolumes(registered.name, [], signal);
      return true;
    }

    if (scope.kind === 'partial') await this.#movePods(objects, registered, scope.leaving, signal);
    else if (!this.hasCordoned)
      report(`no other node can take the pods of ${node}, so they will be down until it is back`, 'detail');

    // If this read fails, the ended pods only stay listed.
    this.#undrainedPods = await runningReplicas(objects, registered.name, { signal }).catch(() => []);
    if (registered.ready) await this.#stopVolumeUsers(objects, registered.name, signal);
    return false;
  }

  /** Cordons the node until the step ends, also if the step does not drain it. */
  async keepPodsOff(observation: Observation, signal: AbortSignal): Promise<void> {
    const { node, tools } = this.#deps;

    await this.#cordon(serverOf(tools), nodeObjectName(node, observation), signal);
  }

  async #readScope(name: string, observation: Observation, signal: AbortSignal): ReturnType<typeof readDrainScope> {
    const session = this.#deps.tools.kubernetes?.();
    if (!hasOtherNodes(observation)) return { kind: 'none', leaving: [] };
    if (session === undefined)
      throw new IchorError('unreachable', `no API server answers, so ${name} cannot be drained`);

    return readDrainScope(session, name, { signal });
  }

  async #cordon(objects: ObjectServer, name: string, signal: AbortSignal): Promise<void> {
    // Record the cordon before the call, since the response may be lost.
    this.#cordonedNode = name;
    await cordonNode(objects, name, this.#holder, { signal });
  }

  /** Evicts the `chosen` pods, or else all. */
  async #evict(
    objects: ObjectServer,
    { name, ready }: KubernetesNodeObservation,
    chosen: readonly PlacedPod[] | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    const { budgets, clock, node, report } = this.#deps;
    const suspended = await budgets.take(objects, name, this.#holder, signal);
    if (suspended.length > 0) report(`suspended until ${node} is back: ${suspended.join(', ')}`);

    const count = await drainNode(name, {
      clock,
      objects: () => this.#objects(),
      signal,
      report,
      isNotReady: !ready,
      only: chosen && new Set(chosen.map(({ uid }) => uid)),
    });

    const state = chosen === undefined ? 'drained' : 'partly drained';
    if (!this.#hasEvicted || count > 0) report(`${node} is cordoned and ${state} (${counted(count, 'pod')})`);
    this.#hasEvicted = true;
  }

  /** If the cordon fails, all pods stop with the node, since the reboot may be the repair of a cluster that takes no writes. */
  async #movePods(
    objects: ObjectServer,
    registered: KubernetesNodeObservation,
    pods: readonly PlacedPod[],
    signal: AbortSignal,
  ): Promise<void> {
    // Ichor's own pod may be among those that stay.
    this.#isCordonedUntilBoot = true;
    try {
      await this.#cordon(objects, registered.name, signal);
    } catch (reason) {
      signal.throwIfAborted();
      this.#deps.report(`continuing without a drain, because the cordon failed: ${messageOf(reason)}`, 'notice');
      return;
    }

    await this.#evict(objects, registered, pods, signal);
  }

  /** Stops the pods that use network volumes. A failure only warns, since the reboot may be the repair of a cluster that takes no writes. */
  async #stopVolumeUsers(objects: ObjectServer, name: string, signal: AbortSignal): Promise<void> {
    const { report } = this.#deps;
    try {
      const { pods, attached } = await readVolumeUse(objects, [name], { signal });
      if (pods.length + attached.length === 0) return;
      this.#isCordonedUntilBoot = true;
      await this.#cordon(objects, name, signal);
      await this.#awaitVolumes(name, pods, signal);
    } catch (reason) {
      signal.throwIfAborted();
      report(`continuing, although network volumes may still be in use: ${messageOf(reason)}`, 'notice');
    }
  }

  /** Waits only once, however often the step's call is tried. */
  async #awaitVolumes(name: string, pods: readonly PlacedPod[], signal: AbortSignal): Promise<void> {
    if (this.#hasWaitedForVolumes) return;

    this.#hasWaitedForVolumes = true;
    const { clock, report } = this.#deps;
    const graceMs = Math.min(MAX_GRACE_MS, Math.max(0, ...pods.map((pod) => pod.graceMs)));
    const release = { nodes: [name], pods, withinMs: graceMs + DETACH_TIMEOUT_MS };
    const warning = await releaseVolumes(release, { clock, objects: () => this.#objects(), signal, report });
    if (warning !== undefined) report(warning, 'notice');
  }

  /** Returns true if this step has stopped pods of the node, which can take minutes. */
  get hasCordoned(): boolean {
    return this.#cordonedNode !== undefined;
  }

  /** Call last before the node goes down. From then on it counts as possibly down, regardless of the last observation. */
  async markPossiblyDown({ outage, leavesCluster }: Traits, signal: AbortSignal): Promise<void> {
    const name = this.#cordonedNode;
    const objects = this.#objects();

    if (this.#isCordonedUntilBoot && name !== undefined && objects !== undefined) {
      const staysOff = outage === 'stop' || leavesCluster === true;
      // If this fails, the cordon keeps Ichor's record, so this run or the next lifts it.
      await uncordonAtBoot(objects, name, { staysOff, signal }).catch(() => signal.throwIfAborted());
    }

    this.#mayBeDown = true;
  }

  /** Uncordons the node and restores the budgets. Returns a wait reason if that fails. */
  async #restore(isOff: boolean, signal: AbortSignal): Promise<string | undefined> {
    const name = this.#cordonedNode;
    if (name === undefined) return undefined;

    const isLeftToTalos = isOff && this.#isCordonedUntilBoot && this.#mayBeDown;
    if (isLeftToTalos && !this.#deps.budgets.holds(name)) return undefined;

    const objects = this.#objects();
    if (objects === undefined) return `an API server that uncordons ${name}`;

    try {
      if (!isLeftToTalos)
        await uncordonNode(objects, name, { isOff, wasLeftToTalos: this.#isCordonedUntilBoot, signal });
      this.#deps.tools.expireNodes?.();
      await this.#deps.budgets.release(objects, name, signal);
      this.#cordonedNode = undefined;
      return undefined;
    } catch (reason) {
      signal.throwIfAborted();
      return `Node ${name} to be uncordoned, and its PodDisruptionBudgets to be restored (${messageOf(reason)})`;
    }
  }

  /** Cleans up as far as possible after a step that did not complete. The next run finds whatever cannot be undone now. */
  async restoreAnyway(isOff: boolean): Promise<void> {
    await this.#uncordonAnyway(isOff);
    await this.#commands.end(this.#mayBeDown || isOff);
  }

  async #uncordonAnyway(isOff: boolean): Promise<void> {
    const { clock, observer, report } = this.#deps;
    if (this.#cordonedNode === undefined) return;

    using deadline = withDeadline(clock, UNCORDON_RETRY_MS);
    const { signal } = deadline;

    try {
      while ((await this.#restore(isOff, signal)) !== undefined) {
        await sleep(clock, PAUSE_MS, signal);
        // Find another API server: the last one may have been on the disrupted node.
        await observer.observe({ nodes: [], facts: [], kubernetes: true }, signal);
      }
    } catch {
      report(`${this.#cordonedNode} may still be cordoned. The next \`ichor apply\` will uncordon it`);
    }
  }

  async #readVolumes(signal: AbortSignal): Promise<readonly ObservedVolume[] | undefined> {
    const { node, observer } = this.#deps;
    const seen = await observer.observe({ nodes: [node], facts: ['volumes'], kubernetes: false }, signal);
    const facts = nodeIn(seen, node)?.facts;
    return facts === undefined ? undefined : valueOf(facts.volumes);
  }

  get #holder(): string {
    return this.#deps.lease?.holder ?? 'ichor';
  }

  #objects(): ObjectServer | undefined {
    return this.#deps.tools.kubernetes?.()?.objects;
  }
}

function isCordonedByOwner({ schedulable, cordonedBy }: KubernetesNodeObservation): boolean {
  return !schedulable && cordonedBy === undefined;
}

/** Returns a message suffix that lists manually cordoned nodes, a common reason why storage does not recover. */
function cordonsText({ kubernetes }: Observation): string {
  const nodes = kubernetes.kind === 'unread' ? [] : kubernetes.value.nodes.filter(isCordonedByOwner);
  return nodes.length === 0 ? '' : `; cordoned by hand: ${nodes.map(({ name }) => name).join(', ')}`;
}

/** Describes a volume that was ready and no longer is, unless the config no longer declares it. */
function lostVolume(
  before: readonly ObservedVolume[] = [],
  now: readonly ObservedVolume[] | undefined,
): string | undefined {
  if (now === undefined) return before.length === 0 ? undefined : 'its volumes could not be read';

  const lost = now.find(
    ({ id, phase }) =>
      phase !== 'ready' &&
      phase !== 'undeclared' &&
      before.some((earlier) => earlier.id === id && earlier.phase === 'ready'),
  );

  return lost === undefined
    ? undefined
    : `volume ${lost.id} is ${lost.phase}${lost.error === undefined ? '' : ` (${lost.error})`}`;
}
