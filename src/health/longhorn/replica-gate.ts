/** Reads Longhorn again around the wipe of one of its disks, says why that wipe must wait, and what only a person can do. */
import { IchorError } from '../../base/errors.ts';
import type { Report } from '../../base/report.ts';
import type { Longhorn, LonghornDisk } from '../../kubernetes/drain/longhorn.ts';
import { longhornCures, stepsText } from '../../kubernetes/gates/longhorn-cures.ts';
import {
  readLonghorn,
  whyDiskNotReady,
  whyWipeWaits,
  type LonghornWait,
} from '../../kubernetes/gates/longhorn-disks.ts';
import type { ObjectServer } from '../../kubernetes/port.ts';
import type { IsWiped } from './plan-findings.ts';

export type ReplicaWait = LonghornWait;

interface ReplicaGateDeps {
  readonly objects: () => ObjectServer | undefined;
  readonly report: Report;
}

export interface WipeQuestion {
  readonly isWiped: IsWiped;
  /** Asks Talos whether the Kubernetes Node has the file. The answer is undefined for a Node that the cluster file lacks. */
  readonly hasFile: (node: string, path: string) => Promise<boolean | undefined>;
  readonly signal: AbortSignal;
}

/** Holds a disk's UUID. Longhorn reads it only every 30 seconds (longhorn-manager controller/monitor/disk_monitor.go). */
const DISK_FILE = 'longhorn-disk.cfg';

export class ReplicaGate {
  /** The storage's name in the text of a wait. */
  readonly title = 'Longhorn';
  readonly #deps: ReplicaGateDeps;
  readonly #advised = new Set<string>();

  constructor(deps: ReplicaGateDeps) {
    this.#deps = deps;
  }

  async whyWipeWaits(question: WipeQuestion): Promise<ReplicaWait | undefined> {
    const { isWiped, signal } = question;
    const longhorn = await this.#read(signal);
    const { disks, volumes } = longhorn;

    // A volume that this step has unmounted already matches no disk, and must come back.
    if (![...disks, ...volumes.flatMap(({ replicas }) => replicas)].some(isWiped)) return undefined;

    return this.#advise(
      whyWipeWaits(longhorn, isWiped) ??
        (await unnoticedWipe(disks, (disk) => !isWiped(disk), question)) ??
        // Longhorn writes the file anew when it notices a wipe, which it may have done since the first reading.
        whyWipeWaits(await this.#read(signal), isWiped),
    );
  }

  async whyDiskNotBack(question: WipeQuestion): Promise<ReplicaWait | undefined> {
    const { isWiped, signal } = question;
    const unnoticed = await unnoticedWipe((await this.#read(signal)).disks, isWiped, question);
    const now = await this.#read(signal);

    return this.#advise(whyDiskNotReady({ ...now, disks: now.disks.filter(isWiped) }) ?? unnoticed);
  }

  /** Returns the cure for a broken disk. There is none if Longhorn cannot be read. */
  async brokenDiskHint(signal: AbortSignal): Promise<string | undefined> {
    const wait = await this.#read(signal).then(whyDiskNotReady, () => void signal.throwIfAborted());
    return this.#advise(wait)?.hint;
  }

  /** Says what only a person can do about a gate that Longhorn keeps closed. */
  adviseCures(storage: { readonly longhorn?: Longhorn } | undefined): void {
    if (storage?.longhorn === undefined) return;
    for (const { why, steps } of longhornCures(storage.longhorn)) this.#advise({ why, hint: stepsText(steps) });
  }

  async #read(signal: AbortSignal): Promise<Longhorn> {
    const objects = this.#deps.objects();
    if (objects === undefined) throw new IchorError('unreachable', 'no API server answers');

    return readLonghorn(objects, { signal });
  }

  /** Reports each hint once, and at once: a wait shows its hint only at its deadline, and this one does not end by itself. */
  #advise(wait: ReplicaWait | undefined): ReplicaWait | undefined {
    if (wait?.hint !== undefined && !this.#advised.has(wait.hint)) {
      this.#advised.add(wait.hint);
      this.#deps.report(`${wait.why}. ${wait.hint}`, 'notice');
    }

    return wait;
  }
}

/** Asks Talos for each Ready disk's file. A path at which no node shows it proves nothing, since it may exist only in the kubelet's mounts. */
async function unnoticedWipe(
  disks: readonly LonghornDisk[],
  isAwaited: IsWiped,
  { hasFile }: WipeQuestion,
): Promise<ReplicaWait | undefined> {
  const ready = disks.filter(({ notReady, path }) => notReady === undefined && !path.startsWith('/dev/'));
  const found = await Promise.all(ready.map(({ node, path }) => hasFile(node, `${path}/${DISK_FILE}`)));
  const visible = new Set(ready.filter((_, index) => found[index] === true).map(({ path }) => path));
  const wiped = ready.find((disk, index) => found[index] === false && visible.has(disk.path) && isAwaited(disk));

  return (
    wiped && { why: `${wiped.path} of ${wiped.node} has lost its ${DISK_FILE}, which Longhorn has not noticed yet` }
  );
}
