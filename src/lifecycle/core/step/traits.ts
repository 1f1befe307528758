/** Defines the properties that a step declares. The engine and the invariants use these instead of the names of kinds. */
import { compareVersions, tryParseVersion } from '../../../catalog/version.ts';
import type { Erasure, Impact, Texts } from './step.ts';
import type { ConsentAction } from '../consent/consent.ts';

export interface Traits {
  /** The step may run unattended, unless another trait forbids it (`plan/unattended.ts`). */
  readonly isRoutine?: boolean;
  /** This says why this step of a routine kind may not run unattended. */
  readonly needsPerson?: string;
  /** The step changes nothing, although its kind has an action. */
  readonly onlyWaits?: boolean;
  /** The node is unavailable for a while, so the disruption limits and the quorum check apply. */
  readonly takesNodeDown?: boolean;
  /**
   * The step is part of a planned outage of the whole control plane (shutdown, teardown, restore, new etcd CA), so quorum and disruption
   * limits do not apply. The operation announces the outage and asks for consent.
   */
  readonly sharesOutage?: boolean;
  /** The consent needed if the node is the only etcd voter. The default is `reboot`. */
  readonly outage?: ConsentAction;
  /** The file allows this outage of the only etcd voter. It needs no consent, but a backup that outlives the node. */
  readonly isAllowedOutage?: boolean;
  /** Even a wrong change leaves the node reachable, so the only etcd voter needs no consent for it. */
  readonly staysReachable?: boolean;
  /** The node stays up but a shared service restarts, so the disruption limits apply. */
  readonly restartsService?: boolean;
  /** The node's etcd member restarts, so the step also observes the other members, whatever the scope of its kind. */
  readonly restartsEtcd?: boolean;
  /** The node's API server restarts, which interrupts an endpoint that no other control plane can take over. */
  readonly restartsApiServer?: boolean;
  /**
   * Dead nodes that do not count against the disruption limits, since the step stops neither etcd nor a pod.
   */
  readonly goesOnWithout?: Texts;
  /** The step changes the pod network or storage, so an unattended run waits for a maintenance window. */
  readonly disruptsPods?: boolean;
  /** The step begins an outage of all nodes' pods that lasts this long, so every node's maintenance window must have room for it. */
  readonly beginsOutageMs?: number;
  /** An outage of all pods ends only after this step, so no maintenance window delays it, and `--node` cannot leave it out. */
  readonly continuesOutage?: boolean;
  /** It reboots the node, and carries no setting: a wrong one would keep a node down that has just lost its data or its pod network. */
  readonly rebootsAlone?: boolean;
  /** The step completes an edit that is already sent or that it waits for, so no maintenance window delays it separately. */
  readonly completesEdit?: boolean;
  /** The step ends an outage that an earlier run began. The pod probe must pass, since a baseline would excuse every fault. */
  readonly restoresTraffic?: boolean;
  /** The node has recovered when the step ends, so the next node need not wait for this node's later steps. */
  readonly endsOutage?: boolean;
  /** The node's pods are evicted first. */
  readonly drains?: boolean;
  /** The node does not return as the same Node, so nothing waits for its return. */
  readonly leavesCluster?: boolean;
  /** The node's etcd member is removed and no longer counts towards quorum. */
  readonly leavesEtcd?: boolean;
  /** The node loses its etcd data, so that the same plan can start etcd from a backup. */
  readonly emptiesEtcd?: boolean;
  /** The step is part of a cluster teardown. It ignores limits and quorum, and needs the `destroy` consent. */
  readonly givesUpQuorum?: boolean;
  /** The Kubernetes API ends with this step, so the Lease is released before it. */
  readonly endsApi?: boolean;
  /** The step is a harmless repair that the Lease holder may be waiting for, so it runs without the Lease. */
  readonly helpsLeaseHolder?: boolean;
  /** A new etcd cluster begins on the node. */
  readonly startsEtcd?: 'empty' | 'restored';
  /**
   * The backup that etcd starts from. If `revision` is absent, the file does not exist yet, and the surviving
   * members' data is saved to it.
   */
  readonly restores?: { readonly path: string; readonly revision?: number };
  /** Requests an etcd backup first. A step that erases the last copy of etcd gets one automatically. */
  readonly needsBackup?: BackupOccasion;
  /** The step safeguards other steps and changes no node. */
  readonly isPrecaution?: boolean;
  /** The step stops the workloads whose PVCs the run loses, until they are restored. */
  readonly holdsWorkloads?: boolean;
  /** The PVCs that the step restores after the run has lost them. */
  readonly restoresClaims?: Texts;
  /**
   * The step may break pod traffic, Services or DNS, so the pod probe surrounds the plan. It is implied by every
   * restart; `false` says that one is harmless.
   */
  readonly affectsTraffic?: boolean;
  /** The step tests the changes that it waits for, and watches their nodes meanwhile. */
  readonly testsChanges?: boolean;
  /** The step only judges finished work, so the operation's closing advice holds even if it fails. */
  readonly judgesResult?: boolean;
  /** The rest of the plan depends on the step's result. The round is limited to the preparing steps, and the run then replans. */
  readonly preparesPlan?: boolean;
  /** The step runs in a round of its own, when no other step is left. */
  readonly takesOwnRound?: boolean;
  /** The volume that Talos creates empty, unless it finds the former one. */
  readonly fillsAnew?: string;
  /** The step destroys this data. Each subject needs a consent. */
  readonly destroys?: Erasure;
  /** The step downgrades its node, which needs consent. */
  readonly downgrade?: VersionDowngrade;
  /** The version that the step's node has before and after it. */
  readonly setsVersion?: { readonly product: 'Talos' | 'Kubernetes'; readonly from: string; readonly to: string };
  /** After a failure, the node's former config undoes the step. An image also needs its kind's `rollback`. */
  readonly isRevertible?: boolean;
  /** This says why neither the step nor an earlier one on its node can be taken back, phrased to follow "since". */
  readonly lasts?: string;
  /** The step changes only Helm values of the CNI, and its kind can restore the previous ones. `digest` names the new values. */
  readonly changesValues?: { readonly title: string; readonly names: Texts; readonly digest: string };
  /** The step restarts the pods of the CNI, so that they read its values. */
  readonly restartsCni?: boolean;
  /** Tells the user how to undo the step by hand. */
  readonly undoHint?: string;
  /** The step gives the node its former config, against the file. */
  readonly takesChangeBack?: boolean;
  /** The step leaves an image whose first boot does not end. Whatever permits an upgrade of the node permits this too. */
  readonly leavesFailedImage?: boolean;
  /** The step takes an upgrade back, which may be the one that another controller is stuck on. */
  readonly revertsUpgrade?: boolean;
  /** The volumes and disks that lose their data. */
  readonly wipes?: { readonly volumes: Texts; readonly disks: Texts };
  /** The volumes that pods can no longer use, although their data stays. */
  readonly unmounts?: Texts;
  /**
   * The volumes that the step takes from their paths without a drain, if only for a moment, and those that it
   * mounts at a new path.
   */
  readonly changesMounts?: { readonly releases: Texts; readonly adds?: Texts; readonly wipesDevice?: boolean };
  /** The new volumes that hide files at their paths. */
  readonly covers?: Texts;
  /** The claims and folders whose data the step unmounts or hides, so that it never runs unattended. */
  readonly takesFrom?: Texts;
  /** The changes that belong to the step and wait for a consent, so that it never runs unattended. */
  readonly waitsWith?: Texts;
  /** The step sends its config after the node's other steps, since it may wait for them. */
  readonly sendsLast?: boolean;
  /** The step erases EPHEMERAL, although it does not list what it `wipes`. */
  readonly erasesEphemeral?: boolean;
  /** The digests of the settings that the step sends to the node. */
  readonly sends?: Texts;
  /**
   * The services and static pods without which the step cannot end. It fails if one of them is in a final
   * state.
   */
  readonly needsComponents?: Texts;
  /** The step may fix a fault, so it does not wait for the faulty components. */
  readonly repairs?: boolean;
  /** The plan shows the step and its commands, but the step refuses to run. */
  readonly isOnlyShown?: boolean;
  /** The step disrupts a node that has not come up yet at planning time. */
  readonly followsBoot?: boolean;
  /** The step cleans up after a killed run. Disruptive steps wait for it. */
  readonly cleansUp?: boolean;
  /** The step finishes an earlier run's work on its node and may reveal a failure there, so `--node` cannot bypass it. */
  readonly endsEarlierRun?: boolean;
  /** The step belongs to one stage of an upgrade path. */
  readonly isOfStage?: boolean;
  /** The step sends a machine its first config, including the cluster's secrets. */
  readonly enrollsMachine?: boolean;
  /** The volumes of an earlier Talos that an install erases, such as `EPHEMERAL` and `u-data`. */
  readonly overwrites?: readonly string[];
  /** The step stands for the install of all nodes, which a later round plans. */
  readonly announcesCluster?: boolean;
  /** The step belongs to a cluster rebuild, after the wipes. */
  readonly continuesRebuild?: boolean;
  /**
   * The product that the step upgrades. `control-plane` means Talos on a serving control plane, which also
   * upgrades etcd.
   */
  readonly upgrades?: 'kubernetes' | 'talos' | 'control-plane';
  /**
   * The images that the step makes its machine pull. A machine that gets a boot medium also pulls its
   * installer.
   */
  readonly pulls?: 'boot-medium' | 'installer' | 'kubernetes';
  /** The step changes the inputs of Talos' manifests, so the manifest sync must wait for it. */
  readonly precedesManifests?: boolean;
  /** The step waits for the changes of all nodes, so its own node has recovered from an earlier disruption without it. */
  readonly followsAllNodes?: boolean;
  /** The step is the manifest sync. */
  readonly syncsManifests?: boolean;
  /** The step is ordered after other steps only out of caution, and can run while they are postponed. */
  readonly isIndependent?: boolean;
  /** The step may remove an extension, mount or label that an add-on needs. */
  readonly mayBreakAddons?: boolean;
  /** The step waits for an already accepted setting to take effect. */
  readonly verifiesConfig?: boolean;
  /** The rules of the findings by which an earlier plan of the run says that this step will follow. */
  readonly announcedBy?: Texts;
  /** The step's role in providing the pod network. */
  readonly cni?: 'install' | 'test';
  /**
   * The add-on that the step applies. `isUnseen` means that the cluster could not be read, and may have it
   * already.
   */
  readonly addon?: {
    readonly name: string;
    readonly isUpdate: boolean;
    readonly isFromGit: boolean;
    readonly isUnseen: boolean;
  };
  /** The step makes Talos choose disks for volumes. */
  readonly makesVolumes?: boolean;
  readonly deletesNode?: string;
  /** The step resets the machine through Talos. */
  readonly resetsNode?: boolean;
  /** The step takes a volume offline while the node stays up, so it waits for replicated storage. */
  readonly takesVolumeDown?: boolean;
  /**
   * The node lifecycle event that the step covers: the first answer, becoming Ready, or the Node's deletion.
   */
  readonly milestone?: 'answers' | 'joins' | 'is-forgotten';
}

/**
 * The reason for a backup, which decides how long it is kept. `resumed` means that the run continues an
 * upgrade.
 */
export type BackupOccasion = 'routine' | 'resumed' | 'wipe' | 'recovery';

export interface VersionDowngrade {
  readonly product: 'Talos' | 'Kubernetes';
  readonly from: string;
  readonly to: string;
}

/** Returns the downgrade if `from` and `to` are both valid versions and `to` is older; otherwise undefined. */
export function detectDowngrade(
  product: VersionDowngrade['product'],
  from: string,
  to: string,
): VersionDowngrade | undefined {
  const start = tryParseVersion(from);
  const end = tryParseVersion(to);
  return start && end && compareVersions(end, start) < 0 ? { product, from, to } : undefined;
}

const DOWN = { takesNodeDown: true, drains: true } as const;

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
