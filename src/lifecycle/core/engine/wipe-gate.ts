/** Reads Longhorn again around a step that wipes one of its disks, holds a wipe of a rolling change, and says what only a person can do. */
import { IchorError, messageOf } from '../../../base/errors.ts';
import type { Report } from '../../../base/report.ts';
import type { Longhorn, LonghornDisk, ReplicaPlace } from '../../../kubernetes/drain/longhorn.ts';
import { longhornCures, stepsText } from '../../../kubernetes/gates/longhorn-cures.ts';
import {
  readLonghorn,
  whyDiskNotReady,
  whyWipeWaits,
  type LonghornWait,
} from '../../../kubernetes/gates/longhorn-disks.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import { openNode } from '../step/change-node.ts';
import type { Step } from '../step/step.ts';
import { nodeObjectName, wipedReplicaMatcher } from '../step/volume-paths.ts';
import { wipeMarksOf } from '../step/wipes.ts';
import type { Engine } from './engine.ts';
import { createWait, type Wait } from './step-wait.ts';

interface GateDeps extends Pick<Engine, 'tools' | 'observer'> {
  readonly step: Step;
  readonly report: Report;
}

/** Holds a disk's UUID. Longhorn reads it only every 30 seconds (longhorn-manager controller/monitor/disk_monitor.go). */
const DISK_FILE = 'longhorn-disk.cfg';

export class WipeGate {
  readonly #deps: GateDeps;
  readonly #advised = new Set<string>();

  constructor(deps: GateDeps) {
    this.#deps = deps;
  }

  async whyNotYet(observation: Observation, signal: AbortSignal): Promise<Wait | undefined> {
    const { step } = this.#deps;
    if (!wipeMarksOf(step).awaitsReplicas) return undefined;
    const isWiped = wipedReplicaMatcher(step, observation);
    return this.#hold(`Longhorn to tolerate the wipe of ${step.node}`, signal, async (all, longhorn) => {
      const { disks, volumes } = longhorn;
      // A volume that this step has unmounted already matches no disk, and must come back.
      if (![...disks, ...volumes.flatMap(({ replicas }) => replicas)].some(isWiped)) return undefined;
      const wait =
        whyWipeWaits(longhorn, isWiped) ?? (await this.#unnoticedWipe(disks, (disk) => !isWiped(disk), all, signal));
      // Longhorn writes the file anew when it notices a wipe, which it may have done since the first reading.
      return wait ?? whyWipeWaits(await this.#read(signal), isWiped);
    });
  }

  /** A rolling wipe is over once Longhorn has the disk back. Otherwise the last one would leave a dead disk without a word. */
  async whyNotBack(observation: Observation, signal: AbortSignal): Promise<Wait | undefined> {
    const { step } = this.#deps;
    if (!wipeMarksOf(step).awaitsReplicas) return undefined;
    const isWiped = wipedReplicaMatcher(step, observation);
    return this.#hold(`Longhorn to use the wiped disk of ${step.node}`, signal, async (all, { disks }) => {
      const unnoticed = await this.#unnoticedWipe(disks, isWiped, all, signal);
      const now = await this.#read(signal);
      return whyDiskNotReady({ ...now, disks: now.disks.filter(isWiped) }) ?? unnoticed;
    });
  }

  /** Adds the cure for a broken disk to the wait for recovery. */
  async explain(wait: Wait, signal: AbortSignal): Promise<Wait> {
    if (!wipeMarksOf(this.#deps.step).wipesReplicas) return wait;
    const disk = await this.#read(signal).then(whyDiskNotReady, () => void signal.throwIfAborted());
    if (disk?.hint === undefined) return wait;
    this.#advise(disk);
    return { ...wait, hint: disk.hint };
  }

  /** Says what only a person can do about a gate that Longhorn keeps closed. */
  adviseCures(longhorn: Longhorn): void {
    for (const { why, steps } of longhornCures(longhorn)) this.#advise({ why, hint: stepsText(steps) });
  }

  /** Waits also while Longhorn cannot be read. */
  async #hold(
    what: string,
    signal: AbortSignal,
    judge: (all: Observation, longhorn: Longhorn) => Promise<LonghornWait | undefined>,
  ): Promise<Wait | undefined> {
    const { observer, tools } = this.#deps;
    const nodes = tools.cluster.nodes.map(({ name }) => name);
    try {
      // This also finds another API server, if the last one was on a wiped node.
      const all = await observer.observe({ nodes, facts: ['identity'], kubernetes: true }, signal);
      const wait = await judge(all, await this.#read(signal));
      if (wait === undefined) return undefined;
      this.#advise(wait);
      return createWait(`${what}: ${wait.why}`, wait.hint);
    } catch (reason) {
      signal.throwIfAborted();
      return createWait(`${what} (${messageOf(reason)})`);
    }
  }

  /** Asks Talos for each Ready disk's file. A path at which no node shows it proves nothing, since it may exist only in the kubelet's mounts. */
  async #unnoticedWipe(
    disks: readonly LonghornDisk[],
    isAwaited: (place: ReplicaPlace) => boolean,
    all: Observation,
    signal: AbortSignal,
  ): Promise<LonghornWait | undefined> {
    const ready = disks.filter(({ notReady, path }) => notReady === undefined && !path.startsWith('/dev/'));
    const found = await Promise.all(ready.map((disk) => this.#hasFile(disk, all, signal)));
    const visible = new Set(ready.filter((_, index) => found[index] === true).map(({ path }) => path));
    const wiped = ready.find((disk, index) => found[index] === false && visible.has(disk.path) && isAwaited(disk));
    return (
      wiped && { why: `${wiped.path} of ${wiped.node} has lost its ${DISK_FILE}, which Longhorn has not noticed yet` }
    );
  }

  /** Undefined for a node that the file lacks. */
  async #hasFile(disk: LonghornDisk, all: Observation, signal: AbortSignal): Promise<boolean | undefined> {
    const name = all.nodes.find(({ node }) => nodeObjectName(node, all) === disk.node)?.node;
    if (name === undefined) return undefined;
    const node = await openNode(name, { reach: this.#deps.tools.reach, signal });
    if (node === undefined) throw new IchorError('unreachable', `${name} does not answer`);
    return (await node.session.listFiles(`${disk.path}/${DISK_FILE}`, node.options)) !== undefined;
  }

  async #read(signal: AbortSignal): Promise<Longhorn> {
    const objects = this.#deps.tools.kubernetes?.()?.objects;
    if (objects === undefined) throw new IchorError('unreachable', 'no API server answers');
    return readLonghorn(objects, { signal });
  }

  /** A wait shows its hint only at its deadline, and this one does not end by itself. */
  #advise({ why, hint }: LonghornWait): void {
    if (hint === undefined || this.#advised.has(hint)) return;
    this.#advised.add(hint);
    this.#deps.report(`${why}. ${hint}`, 'notice');
  }
}
