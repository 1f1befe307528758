/** Parses pods for a drain: which must be evicted, and what data they lose. */
import { posix } from 'node:path';
import type { ObjectServer, KubernetesCallOptions } from '../port.ts';
import { pinnedNodes } from './pinned-nodes.ts';
import { requestsOf, type Requests } from './requests.ts';
import { PODS, claimNamesOf, type Pod } from '../kinds/pods.ts';
import { listKind, type Selector } from '../kinds/kind.ts';
import { conditionOf, type LabelSelector } from '../kinds/fields.ts';

export interface PlacedPod {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Absent while the pod is unscheduled. */
  readonly node?: string;
  /** The controller that would recreate the pod. */
  readonly controller?: Controller;
  readonly phase: string;
  readonly isReady: boolean;
  /** True for the mirror of a static pod, which stops only when its file on the node is removed. */
  readonly isMirror: boolean;
  /** When a terminating pod's grace period ends, by the API server's clock. */
  readonly endsBy?: number;
  readonly graceMs: number;
  /** Excludes finalizers that built-in controllers remove. */
  readonly finalizers: readonly string[];
  /** Whether the pod has a disk-backed `emptyDir`, which is deleted with it. */
  readonly hasScratchData: boolean;
  /** Host directories in which the pod may keep data. */
  readonly hostPaths: readonly string[];
  readonly claims: readonly string[];
  /** The folders of a claim that the pod mounts by `subPath`, by claim. A claim that it mounts whole has no entry. */
  readonly claimFolders?: Readonly<Record<string, readonly string[]>>;
  readonly requests: Requests;
  readonly nodeSelector: Readonly<Record<string, string>>;
  /** The only Nodes that may run the pod, if its spec names them. */
  readonly pinnedTo?: readonly string[];
  /** The alternatives of its required node affinity, if it has one. */
  readonly nodeAffinityTerms?: readonly Partial<LabelSelector>[];
  /** The terms of its required pod anti-affinity, if it has one. */
  readonly antiAffinityTerms?: readonly { readonly topologyKey: string; readonly labelSelector: LabelSelector }[];
  readonly tolerations: readonly Toleration[];
}

interface Controller {
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
}

export interface Toleration {
  readonly key?: string;
  readonly operator?: string;
  readonly value?: string;
  readonly effect?: string;
}

const DEFAULT_GRACE_S = 30;
const OWN_FINALIZERS = ['batch.kubernetes.io/job-tracking', 'foregroundDeletion', 'orphan'];

/** Lists pods as a drain sees them. */
export async function listPlacedPods(
  server: ObjectServer,
  options: KubernetesCallOptions,
  selector?: Selector,
): Promise<readonly PlacedPod[]> {
  return (await listKind(server, PODS, options, selector)).map(placedPod);
}

export function placedPod(pod: Pod): PlacedPod {
  const { metadata, spec, status } = pod;
  const owner = metadata.ownerReferences.find(({ controller }) => controller);
  const grace = metadata.deletionGracePeriodSeconds ?? spec.terminationGracePeriodSeconds ?? DEFAULT_GRACE_S;
  const nodeTerms = spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms;
  const podTerms = spec.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution;

  return {
    namespace: metadata.namespace ?? 'default',
    name: metadata.name,
    uid: metadata.uid,
    labels: metadata.labels,
    node: spec.nodeName,
    controller: owner && controllerOf(owner, metadata.labels),
    phase: status.phase || 'Unknown',
    isReady: conditionOf(pod, 'Ready')?.status === 'True',
    isMirror: 'kubernetes.io/config.mirror' in metadata.annotations,
    endsBy: metadata.deletionTimestamp || undefined,
    graceMs: grace * 1_000,
    finalizers: metadata.finalizers.filter((name) => !OWN_FINALIZERS.includes(name)),
    ...dataOf(pod),
    requests: requestsOf(spec),
    nodeSelector: spec.nodeSelector,
    pinnedTo: pinnedNodes(pod, owner?.kind),
    nodeAffinityTerms: nodeTerms.length > 0 ? nodeTerms : undefined,
    antiAffinityTerms: podTerms.length > 0 ? podTerms : undefined,
    tolerations: spec.tolerations,
  };
}

function dataOf(pod: Pod): Pick<PlacedPod, 'hasScratchData' | 'hostPaths' | 'claims' | 'claimFolders'> {
  const { volumes } = pod.spec;
  const hostPaths = volumes.flatMap(({ name, hostPath }) =>
    hostPath === undefined ? [] : mountedFolders(pod, name).map((folder) => cleanPath(hostPath.path, folder)),
  );
  const claimFolders = volumes.flatMap(({ name, persistentVolumeClaim: claim }) => {
    const folders = mountedFolders(pod, name);

    return claim === undefined || folders.includes('') ? [] : [[claim.claimName, folders] as const];
  });

  return {
    hasScratchData: volumes.some(({ emptyDir }) => emptyDir !== undefined && emptyDir.medium !== 'Memory'),
    hostPaths: hostPaths.filter(isDataPath),
    claims: claimNamesOf(pod),
    claimFolders: claimFolders.length > 0 ? Object.fromEntries(claimFolders) : undefined,
  };
}

/** The sub-paths by which the containers mount a volume, or only the empty one if they may reach all of it. */
function mountedFolders({ spec }: Pod, volume: string): readonly string[] {
  const folders = [...spec.initContainers, ...spec.containers]
    .flatMap(({ volumeMounts }) => volumeMounts)
    .filter(({ name }) => name === volume)
    // An expression is known up to the folder in which its first variable stands.
    .map(({ subPath, subPathExpr }) => subPath || subPathExpr.replace(/[^/]*\$\(.*/s, ''));
  return folders.length === 0 || folders.includes('') ? [''] : [...new Set(folders)];
}

/** Joins the parts to a path without `.`, `..` and needless slashes. Kubernetes stores a path as it was written. */
export function cleanPath(...parts: readonly string[]): string {
  return parts.join('') === '' ? '' : posix.join(...parts).replace(/(?<=.)\/$/, '');
}

/** Folders that Talos, the kubelet or the CNI fill again by themselves. */
const SYSTEM_FOLDERS = [
  ...['run', 'lock', 'log', 'system'].map((name) => `/var/${name}/`),
  ...['kubelet', 'containerd', 'etcd', 'cni', 'calico'].map((name) => `/var/lib/${name}/`),
  ...['cni', 'containerd', 'nri'].map((name) => `/opt/${name}/`),
];

/** True if a workload may keep data at this path of a node. On Talos only /var and /opt are writable and persistent. */
export function isDataPath(path: string): boolean {
  return /^\/(var|opt)\/./.test(path) && !SYSTEM_FOLDERS.some((folder) => `${path}/`.startsWith(folder));
}

/** The pod's controller. A Deployment's ReplicaSet is reported as the Deployment, by stripping the template hash from its name. */
function controllerOf({ kind, name, uid }: Controller, labels: Readonly<Record<string, string>>): Controller {
  const hash = `-${labels['pod-template-hash'] ?? ''}`;

  return kind === 'ReplicaSet' && hash !== '-' && name.endsWith(hash)
    ? { kind: 'Deployment', name: name.slice(0, -hash.length), uid }
    : { kind, name, uid };
}

/** True if taking the node down interrupts this workload. Excludes static, DaemonSet and finished pods. */
export function stopsWithNode({ isMirror, controller, phase }: PlacedPod): boolean {
  return !isMirror && controller?.kind !== 'DaemonSet' && phase !== 'Succeeded' && phase !== 'Failed';
}

/** As in Talos' own drain, a pod without a controller is not evicted, since nothing would recreate it. */
export function needsEviction(pod: PlacedPod): boolean {
  return stopsWithNode(pod) && pod.controller !== undefined;
}

export function podName({ namespace, name }: Pick<PlacedPod, 'namespace' | 'name'>): string {
  return `${namespace}/${name}`;
}
