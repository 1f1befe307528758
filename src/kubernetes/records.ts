/** The records that Ichor stores in a cluster for its own later use. `docs/reference/records.md` is generated from this list. */
import { refuseNewerFormat } from '../base/format-version.ts';
import { CONFIG_MAPS, type ConfigMapObject } from './kinds/config.ts';
import { getKind } from './kinds/kind.ts';
import type { KubernetesCallOptions, ObjectAddress, ObjectServer } from './port.ts';

interface ClusterRecord {
  /** The name of an object in `kube-system`, or the key of an annotation or label. */
  readonly name: string;
  readonly on: string;
  /** The format version. A ConfigMap stores it in `ichor.dev/format`; an annotation gets a new key when its format changes. */
  readonly version: number;
  readonly holds: string;
  readonly removed: string;
}

/** A label of the user's Services and Ingresses, from Git. Ichor only reads it. */
export const SHOW_URL_LABEL = 'ichor.dev/show-url';

const BY_THE_RUN = 'by the run that wrote it, or by the next one';

export const RECORDS = {
  applied: {
    name: 'ichor-applied',
    on: 'ConfigMap',
    version: 1,
    holds:
      'keyed digests of the settings, values and image that the file had for each node; they decide what is removed from a node, and what is pending',
    removed: 'never',
  },
  commits: {
    name: 'ichor-commits',
    on: 'ConfigMap',
    version: 1,
    holds:
      'the last 20 commits of the cluster file that have changed something, each with computer, time and keyed digests of its changes and of the files that Git did not have; they reveal an outdated checkout',
    removed: 'never',
  },
  warnings: {
    name: 'ichor-warnings',
    on: 'ConfigMap',
    version: 1,
    holds:
      'keyed digests of the warnings that the cluster file had at the last complete apply, so that a plan shows the new ones in full',
    removed: 'when the file has no warning',
  },
  variables: {
    name: 'ichor-variables',
    on: 'ConfigMap',
    version: 1,
    holds:
      'the length and a keyed digest of the latest values of `variables`, so that a previous value is still redacted',
    removed: 'never',
  },
  inventory: {
    name: 'ichor-inventory-',
    on: 'ConfigMap, one for each add-on',
    version: 2,
    holds:
      'the objects and Helm release of the add-on, its title and digest, restarts and a sync that are due, and the nodes on which it was tested',
    removed: 'with the add-on',
  },
  manifests: {
    name: 'ichor-applied-',
    on: 'Secret, one for each add-on with plain manifests',
    version: 1,
    holds: 'the manifests as they were applied, without CRDs and credentials; used to detect edits',
    removed: 'with the add-on',
  },
  revision: {
    name: 'ichor.dev/revision',
    on: 'Secrets of a Helm release',
    version: 1,
    holds: 'the last revision that Ichor created',
    removed: 'with the revision',
  },
  cniMigration: {
    name: 'ichor-cni-migration',
    on: 'ConfigMap',
    version: 1,
    holds: 'a marker that a move away from flannel has begun, and whether Ichor installs the new CNI',
    removed: BY_THE_RUN,
  },
  manifestsDue: {
    name: 'ichor-manifests-due',
    on: 'ConfigMap',
    version: 1,
    holds: "a marker that the objects of Talos's manifests are still to be updated",
    removed: BY_THE_RUN,
  },
  probeBaseline: {
    name: 'ichor-probe-baseline',
    on: 'ConfigMap',
    version: 1,
    holds:
      'what the pod test found before a change, and keyed digests of the edits, so that any computer can finish the run; it counts for a day',
    removed: 'when a final pod test has passed',
  },
  probeFailure: {
    name: 'ichor-probe-failure',
    on: 'ConfigMap',
    version: 1,
    holds:
      'the parts of the pod test that failed in a run or in `ichor doctor --probe`, and keyed digests of the edits, so that `ichor status` reports them and the next run holds the edits back',
    removed: 'when any later pod test passes them',
  },
  reverts: {
    name: 'ichor-reverts',
    on: 'ConfigMap',
    version: 1,
    holds:
      'the time and the failure of the last reverts, with keyed digests of their edits, so that `status` and `plan` say that a pending edit was tried',
    removed: 'by the first `apply` that ends without those edits pending',
  },
  stopped: {
    name: 'ichor-stopped-workloads',
    on: 'ConfigMap',
    version: 1,
    holds:
      'the workloads that a restore of volumes has stopped, with their previous replica counts, and the PVCs that it deletes to create them again',
    removed: BY_THE_RUN,
  },
  volumeLosses: {
    name: 'ichor-volume-losses',
    on: 'ConfigMap',
    version: 1,
    holds:
      'the PVCs that a run has erased and not yet restored, so that any computer can finish it, and the losses that you have accepted',
    removed: 'with its last entry',
  },
  lease: { name: 'ichor', on: 'Lease', version: 1, holds: 'the run that is changing the cluster', removed: BY_THE_RUN },
  writeTest: {
    name: 'ichor-write-test',
    on: 'ConfigMap',
    version: 1,
    holds: 'no data; it is written only to test that etcd accepts writes again',
    removed: 'at once',
  },
  helm: {
    name: 'ichor-helm',
    on: 'Pod, Secret, ServiceAccount, ClusterRoleBinding and Job',
    version: 1,
    holds: 'Helm and its values, if this computer has no Helm',
    removed:
      'when Helm ends. If Ichor is killed, the next run removes them, or Kubernetes removes all but the ClusterRoleBinding after 15 minutes',
  },
  cordonedBy: {
    name: 'ichor.dev/cordoned-by',
    on: 'Node',
    version: 1,
    holds: 'the run that cordoned the Node',
    removed: BY_THE_RUN,
  },
  gatesDue: {
    name: 'ichor.dev/gates-due',
    on: 'Node',
    version: 1,
    holds: 'a marker that the gates have not passed since the node was down',
    removed: BY_THE_RUN,
  },
  commandsDue: {
    name: 'ichor.dev/gate-commands-due',
    on: 'Node',
    version: 1,
    holds: 'the names of the gates whose `after` command is still to run',
    removed: BY_THE_RUN,
  },
  movesFrom: {
    name: 'ichor.dev/moves-from',
    on: 'Node',
    version: 1,
    holds: 'the address and boot id of the node before an address change',
    removed: BY_THE_RUN,
  },
  installer: {
    name: 'ichor.dev/installer',
    on: 'Node',
    version: 1,
    holds: 'the installer image, if the node has ever used a custom installer',
    removed: 'with the Node',
  },
  upgradedFrom: {
    name: 'ichor.dev/upgraded-from',
    on: 'Node',
    version: 1,
    holds:
      'the Talos version and the schematic or installer before the last upgrade or rollback across a minor, so that a rollback knows where it leads',
    removed: 'with the Node',
  },
  grubFallback: {
    name: 'ichor.dev/grub-fallback',
    on: 'Node',
    version: 1,
    holds: 'the image that a node with GRUB ran before its last upgrade, so that a choice in the boot menu is noticed',
    removed: 'with the Node',
  },
  aftereffects: {
    name: 'ichor.dev/aftereffects',
    on: 'Node',
    version: 1,
    holds:
      'the restarts that an edit still needs, and what the node keeps of earlier settings, with keyed digests of the values; it counts until the next boot',
    removed: 'with its last entry, or with the Node',
  },
  tailscaleKept: {
    name: 'ichor.dev/tailscale-kept',
    on: 'Node',
    version: 1,
    holds: 'the flags whose edit Tailscale has ignored, with keyed digests of the values that it has kept',
    removed: 'when Tailscale takes those edits or they are reverted, or with the Node',
  },
  ownedTaints: {
    name: 'ichor.dev/owned-taints',
    on: 'Node',
    version: 1,
    holds: 'the keys of the taints that came from the file',
    removed: 'with the last such taint',
  },
  restartedFor: {
    name: 'ichor.dev/restarted-for',
    on: 'pod template of a Deployment, DaemonSet or StatefulSet',
    version: 1,
    holds: 'a digest of the rotation that has restarted its pods',
    removed: 'never',
  },
  suspended: {
    name: 'ichor.dev/suspended-budget',
    on: 'PodDisruptionBudget',
    version: 1,
    holds: 'the original limits of the PodDisruptionBudget',
    removed: BY_THE_RUN,
  },
  suspendedBy: {
    name: 'ichor.dev/suspended-by',
    on: 'PodDisruptionBudget',
    version: 1,
    holds: 'the run that has suspended the PodDisruptionBudget',
    removed: BY_THE_RUN,
  },
  paused: {
    name: 'ichor.dev/paused-sync',
    on: 'objects of Argo CD and Flux',
    version: 1,
    holds: 'the sync setting from before the pause',
    removed: BY_THE_RUN,
  },
  pausedBy: {
    name: 'ichor.dev/paused-by',
    on: 'objects of Argo CD and Flux',
    version: 1,
    holds: 'the run that has paused the object',
    removed: BY_THE_RUN,
  },
  addon: {
    name: 'ichor.dev/addon',
    on: 'objects of an add-on',
    version: 1,
    holds: 'the add-on that the object belongs to',
    removed: 'with the object',
  },
  proof: {
    name: 'ichor.dev/proof',
    on: 'pods and PVCs that test an add-on',
    version: 1,
    holds: 'the add-on under test',
    removed: BY_THE_RUN,
  },
  probe: {
    name: 'ichor.dev/probe',
    on: 'the pods, Service, NetworkPolicy and Job of the pod test',
    version: 1,
    holds: 'the test that they belong to',
    removed: 'by that test; if Ichor is killed, by Kubernetes five minutes later',
  },
} as const satisfies Record<string, ClusterRecord>;

/** The annotation keys that Ichor sets on the objects in `RECORDS`. */
export const RECORD_FIELDS = {
  format: 'ichor.dev/format',
  digest: 'ichor.dev/digest',
  title: 'ichor.dev/title',
  proved: 'ichor.dev/proved',
  releases: 'ichor.dev/releases',
  foreign: 'ichor.dev/foreign',
  baseline: 'ichor.dev/baseline',
  syncDue: 'ichor.dev/sync-due',
} as const;

/** The type of a shared store's Secrets, which have their own namespace. */
export const STORE_SECRET_TYPE = 'ichor.dev/store';

export const RECORD_NAMESPACE = 'kube-system';

/** `suffix` tells records of one kind apart. */
export function recordAddress({ name }: ClusterRecord, suffix = ''): ObjectAddress {
  return { apiVersion: 'v1', plural: 'configmaps', namespace: RECORD_NAMESPACE, name: `${name}${suffix}` };
}

type RecordOptions = KubernetesCallOptions & { readonly suffix?: string };

/** Reads a ConfigMap record. A missing version means 1. Throws if a newer Ichor wrote a newer format. */
export async function getRecord(
  objects: ObjectServer,
  record: ClusterRecord,
  { suffix, ...options }: RecordOptions = {},
): Promise<ConfigMapObject | undefined> {
  const address = recordAddress(record, suffix);
  const found = await getKind(objects, CONFIG_MAPS, address, options);

  const v = Number(found?.metadata.annotations[RECORD_FIELDS.format] ?? 1);
  refuseNewerFormat({ v }, `the ConfigMap ${RECORD_NAMESPACE}/${address.name}`, record.version);

  return found;
}

interface RecordContent {
  readonly data?: Readonly<Record<string, string>>;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
}

/** Writes a ConfigMap record with force, since no other program owns its fields. */
export async function putRecord(
  objects: ObjectServer,
  record: ClusterRecord,
  { data, labels, annotations }: RecordContent,
  { suffix, ...options }: RecordOptions = {},
): Promise<void> {
  const address = recordAddress(record, suffix);
  const metadata = {
    name: address.name,
    namespace: RECORD_NAMESPACE,
    ...(labels && { labels }),
    annotations: { ...annotations, [RECORD_FIELDS.format]: String(record.version) },
  };
  const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata, ...(data && { data }) };
  await objects.apply(address, object, { manager: 'ichor', force: true }, options);
}

export async function removeRecord(
  objects: ObjectServer,
  record: ClusterRecord,
  { suffix, ...options }: RecordOptions = {},
): Promise<void> {
  const found = await getRecord(objects, record, { ...options, suffix });
  if (found !== undefined) await objects.remove(recordAddress(record, suffix), found.metadata.uid, options);
}
