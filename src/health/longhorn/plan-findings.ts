/** Says what a plan's wipes and removals mean for Longhorn, and which commands it then needs from a person. It knows nothing of steps. */
import type { ClusterLoad } from '../../kubernetes/drain/preview.ts';
import { isBroken, type Longhorn, type LonghornDisk, type ReplicaPlace } from '../../kubernetes/drain/longhorn.ts';
import {
  afterLosing,
  goneNodeCure,
  longhornCures,
  rebuildHint,
  registerSteps,
  replicaCountCures,
  stepsText,
  type LonghornCure,
} from '../../kubernetes/gates/longhorn-cures.ts';
import { areAllBroken, readLonghorn, whyWipeWaits } from '../../kubernetes/gates/longhorn-disks.ts';
import type { ObjectServer } from '../../kubernetes/port.ts';

import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { LONGHORN_API } from '../../kubernetes/kinds/replicated-storage.ts';

const PRINTED_LATER =
  'Longhorn uses a wiped disk only after you register it again. The run waits for that, and prints the commands.';

/** The name by which a consent skips the wait for Longhorn's replicas. */
export const REPLICA_GATE = 'longhorn';

export type IsWiped = (place: ReplicaPlace) => boolean;

/** Lists what a plan takes away from the cluster's storage. */
export interface StorageLosses {
  readonly wipes: readonly {
    readonly node: string | undefined;
    readonly isWiped: IsWiped;
    /** True if the run waits for the replicas around this wipe. */
    readonly awaitsReplicas: boolean;
  }[];
  /** The Kubernetes Nodes that the plan deletes for good. */
  readonly removed: readonly string[];
  /** The Kubernetes Nodes that the plan installs again on a machine that is blank already. */
  readonly replaced: readonly string[];
}

export function replicatedStorageIn(load: ClusterLoad | undefined): Longhorn {
  return { disks: load?.longhornDisks ?? [], volumes: load?.replicated ?? [] };
}

/** Returns undefined if the cluster has no Longhorn. */
export async function readReplicatedStorage(objects: ObjectServer, signal: AbortSignal): Promise<Longhorn | undefined> {
  if (!(await objects.apiVersions({ signal })).includes(LONGHORN_API)) return undefined;
  return readLonghorn(objects, { signal });
}

/** If the load could not be read, any wipe may hit Longhorn. */
export function hitsReplicas(load: ClusterLoad | undefined, isWiped: IsWiped): boolean {
  return load === undefined || [...(load.longhornDisks ?? []), ...(load.replicaPlaces ?? [])].some(isWiped);
}

export function stopsOnlyBrokenDisks(load: ClusterLoad | undefined, isStopped: IsWiped): boolean {
  return areAllBroken(replicatedStorageIn(load).disks.filter(isStopped));
}

/** Names the detached volumes whose wiped replicas Longhorn does not rebuild. */
export function idleVolumeFindings(load: ClusterLoad | undefined, isWiped: IsWiped): readonly Finding[] {
  const { disks, volumes } = replicatedStorageIn(load);
  // A volume with one replica has nothing to rebuild from, which `volumes-lost` says.
  const idle = volumes.filter(
    ({ isIdle, replicas }) => isIdle === true && replicas.length > 1 && replicas.some(isWiped),
  );
  if (idle.length === 0) return [];

  const message = `by default, Longhorn does not rebuild the wiped replicas of these detached volumes: ${idle.map(({ name }) => name).join('; ')}`;
  return [{ ...byRule('replicas-not-rebuilt'), message, hint: rebuildHint(idle, disks) }];
}

export function wipeWaitFindings(
  load: ClusterLoad | undefined,
  node: string | undefined,
  isWiped: IsWiped,
): readonly Finding[] {
  const wait = whyWipeWaits(replicatedStorageIn(load), isWiped);
  if (wait === undefined) return [];

  const message = `the run waits before it wipes ${node}: ${wait.why}`;
  return [{ ...byRule('drain-storage'), message, hint: wait.hint }];
}

/** Adds the commands that Longhorn needs from a person: for what the plan wipes or removes, and for what is broken already. */
export function withManualSteps(
  findings: readonly Finding[],
  now: Longhorn,
  losses: StorageLosses,
): readonly Finding[] {
  const { wipes } = losses;
  const hasDisks = (name: string): boolean => now.disks.some(({ node }) => node === name);
  const removed = losses.removed.filter(hasDisks);
  const replaced = losses.replaced.filter(hasDisks);
  const isOnLostNode: IsWiped = ({ node }) => removed.includes(node) || replaced.includes(node);
  const isLost: IsWiped = (place) => isOnLostNode(place) || wipes.some(({ isWiped }) => isWiped(place));

  const after = afterLosing(now, isLost);
  const registerHint = (disk: LonghornDisk): string =>
    stepsText(registerSteps(disk, after, `Once ${disk.node} is back with an empty ${disk.path}`));
  const hinted = findings.map((finding) => {
    const own = wipes.filter(({ node }) => finding.rule === 'replicas-wiped' && node === finding.node);
    if (own.some(({ awaitsReplicas }) => awaitsReplicas)) return { ...finding, hint: PRINTED_LATER };

    const disks = now.disks.filter((disk) => !isOnLostNode(disk) && own.some(({ isWiped }) => isWiped(disk)));
    return disks.length === 0 ? finding : { ...finding, hint: disks.map(registerHint).join('\n') };
  });

  const brokenAlready = now.disks.filter((disk) => !isLost(disk) && (isBroken(disk) || disk.isNodeGone));
  const added = [
    ...longhornCures({ ...now, disks: brokenAlready })
      .filter(({ kind }) => kind !== 'too-few-nodes')
      .map(cureFinding),
    ...removed.map((node) => cureFinding(goneNodeCure(node, after, `After the run, unless ${node} comes back`))),
    ...now.disks
      .filter(({ node }) => replaced.includes(node))
      .map((disk) =>
        notice(`Longhorn does not automatically use a new disk at ${disk.path} of ${disk.node}`, registerHint(disk)),
      ),
    ...replicaCountCures(now, removed).map(cureFinding),
  ];

  return [...hinted, ...added.filter(({ hint }) => hinted.every((finding) => finding.hint !== hint))];
}

function cureFinding({ why, steps }: LonghornCure): Finding {
  return notice(why, stepsText(steps));
}

function notice(message: string, hint: string): Finding {
  return { ...byRule('longhorn-manual-step'), message, hint };
}
