/** What rules know about a step. The engine and the invariants read these, and no kind by its name. */
import { compareVersions, tryParseVersion } from '../../../catalog/version.ts';
import type { Erasure, Impact, Texts } from './step.ts';
import type { ConsentAction } from '../consent/consent.ts';

export interface Traits {
  /** It may run with nobody watching, unless another trait forbids that (`plan/unattended.ts`). Without it a step is left to a person. */
  readonly isRoutine?: boolean;
  /** It changes nothing, although its kind has an action. */
  readonly onlyWaits?: boolean;
  /** The node serves nothing for a while. Such steps take turns and pass the quorum check. */
  readonly takesNodeDown?: boolean;
  /**
   * The node goes down within a planned outage of the whole control plane: a shutdown, a teardown, a restore, a new etcd CA. There is no
   * quorum to keep, so the step takes no turn. Its operation announces the outage and asks for the consent.
   */
  readonly sharesOutage?: boolean;
  /** The consent that accepts its outage where the node is the only voter of etcd. Default: `reboot`. */
  readonly outage?: ConsentAction;
  /** The node stays up, and a service that others use restarts. Such steps take turns. */
  readonly restartsService?: boolean;
  /** It changes the pod network or the storage. With nobody watching, it waits for a maintenance window. */
  readonly disruptsPods?: boolean;
  /** The step ends with the node in its place again, so the next node may go although this one has later steps. */
  readonly endsOutage?: boolean;
  /** The node's pods are evicted first. */
  readonly drains?: boolean;
  /** The node does not return as the same Node, so nothing waits for its return. */
  readonly leavesCluster?: boolean;
  /** The node's member of etcd goes for good, and counts no more. */
  readonly leavesEtcd?: boolean;
  /** The node loses its etcd data, so that the same plan can start etcd from a backup. */
  readonly emptiesEtcd?: boolean;
  /** It is part of the end of the whole cluster: no limit or quorum holds it back, and it needs the consent `destroy`. */
  readonly givesUpQuorum?: boolean;
  /** The Kubernetes API ends with this step, so the Lease is released before it. */
  readonly endsApi?: boolean;
  /** The holder of the Lease may be waiting for this repair, and cannot be harmed by it. It runs without the Lease. */
  readonly helpsLeaseHolder?: boolean;
  /** A new etcd cluster begins on the node. */
  readonly startsEtcd?: 'empty' | 'restored';
  /** The file that etcd starts from. Without a revision it does not exist yet, and the survivors' data is saved there. */
  readonly restores?: { readonly path: string; readonly revision?: number | undefined };
  /** etcd is saved first. A step that erases the last copy of etcd gets its backup without this. */
  readonly needsBackup?: BackupOccasion | undefined;
  /** It guards other steps, and changes no node. */
  readonly isPrecaution?: boolean;
  /** It finds out what the rest of the plan depends on. Only such steps run in this round, and the next round plans again. */
  readonly preparesPlan?: boolean;
  /** Needs a consent for each of its subjects. */
  readonly destroys?: Erasure | undefined;
  /** It brings its node to an older version, which needs a consent. */
  readonly goesBack?: WayBack | undefined;
  /** The volumes and disks that lose their data. */
  readonly wipes?: { readonly volumes: Texts; readonly disks: Texts };
  /** The digests of the settings that it brings to the node. */
  readonly sends?: Texts | undefined;
  /** The services and static pods without which the step cannot end. It fails at once if one of them refuses its settings. */
  readonly needsComponents?: Texts;
  /** It may end a fault, so it waits for no component that has this fault. */
  readonly repairs?: boolean;
  /** The plan shows it with its commands, and it refuses to run. */
  readonly isOnlyShown?: boolean;
  /** It takes down a node that is still to come up. */
  readonly followsBoot?: boolean;
  /** It takes back what a killed run has left in the cluster. Steps that take turns wait for it. */
  readonly cleansUp?: boolean;
  /** It ends what an earlier run has begun on its node, and may show a failure there. No selection of nodes passes it. */
  readonly endsEarlierRun?: boolean;
  /** It belongs to one version on the way to that of the file. */
  readonly isOfStage?: boolean;
  /** It gives a machine its first config, and with it the cluster's secrets. */
  readonly enrollsMachine?: boolean;
  /** It belongs to the rebuild of a whole cluster, after the wipes. */
  readonly continuesRebuild?: boolean;
  /** The product whose version it changes. `control-plane` is Talos on a serving control plane, which upgrades its etcd too. */
  readonly upgrades?: 'kubernetes' | 'control-plane' | undefined;
  /** It changes what Talos renders its manifests from, so they are synced only after all such steps. */
  readonly precedesManifests?: boolean;
  /** The name of the Node that it deletes. */
  readonly deletesNode?: string;
  /** It resets the machine through Talos. */
  readonly resetsNode?: boolean;
  /** It takes a volume away while the node stays up, so it waits for replicated storage. */
  readonly takesVolumeDown?: boolean;
  /** What it waits for or does in the life of its node: the first answer, the Node being Ready, the Node's deletion. */
  readonly milestone?: 'answers' | 'joins' | 'is-forgotten';
}

/** Decides how long a backup is kept. `resumed`: the run continues an upgrade. */
export type BackupOccasion = 'routine' | 'resumed' | 'wipe' | 'recovery';

export interface WayBack {
  readonly product: 'Talos' | 'Kubernetes';
  readonly from: string;
  readonly to: string;
}

/** Undefined unless both are versions, and `to` is the older one. */
export function wayBack(product: WayBack['product'], from: string, to: string): WayBack | undefined {
  const [start, end] = [tryParseVersion(from), tryParseVersion(to)];
  return start && end && compareVersions(end, start) < 0 ? { product, from, to } : undefined;
}

const DOWN = { takesNodeDown: true, drains: true } as const;

/** A kind overrides these. */
export const TRAITS_OF_IMPACT: Readonly<Record<Impact, Traits>> = {
  none: {},
  live: {},
  restart: { restartsService: true, endsOutage: true },
  network: { takesNodeDown: true },
  reboot: DOWN,
  resize: DOWN,
  upgrade: DOWN,
  reinstall: DOWN,
  destroys: DOWN,
};
