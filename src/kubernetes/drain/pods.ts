/** Parses pods for a drain: which must be evicted, and what data they lose. */
import { posix } from 'node:path';
import { map, number, objects, text } from '../objects.ts';
import type { LiveObject } from '../port.ts';
import { pinnedNodes } from './pinned-nodes.ts';
import { requestsOf, type Requests } from './requests.ts';

export interface PlacedPod {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Absent while the pod is unscheduled. */
  readonly node?: string;
  /** The controller that would recreate the pod. */
  readonly controller?: { readonly kind: string; readonly name: string; readonly uid: string };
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
  readonly nodeAffinityTerms?: readonly Fields[];
  /** The terms of its required pod anti-affinity, if it has one. */
  readonly antiAffinityTerms?: readonly Fields[];
  readonly tolerations: readonly Toleration[];
}

export interface Toleration {
  readonly key?: string;
  readonly operator?: string;
  readonly value?: string;
  readonly effect?: string;
}

const DEFAULT_GRACE_S = 30;
const OWN_FINALIZERS = ['batch.kubernetes.io/job-tracking', 'foregroundDeletion', 'orphan'];

export function placedPod(pod: LiveObject): PlacedPod {
  const { metadata } = pod;
  const spec = map(pod, 'spec');
  const status = map(pod, 'status');
  const node = text(spec, 'nodeName');
  const owner = objects(metadata['ownerReferences']).find((reference) => reference['controller'] === true);
  const endsBy = Date.parse(text(metadata, 'deletionTimestamp') ?? '');
  const grace = number(metadata, 'deletionGracePeriodSeconds') ?? number(spec, 'terminationGracePeriodSeconds');
  const volumes = objects(spec['volumes']);
  const foldersOf = (volume: Fields): readonly string[] => mountedFolders(spec, text(volume, 'name'));
  const claimFolders = volumes.flatMap((volume) => {
    const claim = text(map(volume, 'persistentVolumeClaim'), 'claimName');
    const folders = foldersOf(volume);
    return claim === undefined || folders.includes('') ? [] : [[claim, folders] as const];
  });

  return {
    namespace: metadata.namespace ?? 'default',
    name: metadata.name,
    uid: metadata.uid,
    labels: metadata.labels ?? {},
    node,
    controller: owner && controllerOf(owner, metadata.labels ?? {}),
    phase: text(status, 'phase') ?? 'Unknown',
    isReady: objects(status['conditions']).some(({ type, status: state }) => type === 'Ready' && state === 'True'),
    isMirror: metadata.annotations?.['kubernetes.io/config.mirror'] !== undefined,
    endsBy: Number.isNaN(endsBy) ? undefined : endsBy,
    graceMs: (grace ?? DEFAULT_GRACE_S) * 1_000,
    finalizers: textsIn(metadata['finalizers']).filter((name) => !OWN_FINALIZERS.includes(name)),
    hasScratchData: volumes.some(
      (volume) => 'emptyDir' in volume && text(map(volume, 'emptyDir'), 'medium') !== 'Memory',
    ),
    hostPaths: volumes
      .flatMap((volume) => {
        const path = text(map(volume, 'hostPath'), 'path');
        return path === undefined ? [] : foldersOf(volume).map((folder) => cleanPath(path, folder));
      })
      .filter(isDataPath),
    claims: volumes.flatMap((volume) => text(map(volume, 'persistentVolumeClaim'), 'claimName') ?? []),
    claimFolders: claimFolders.length > 0 ? Object.fromEntries(claimFolders) : undefined,
    requests: requestsOf(spec),
    nodeSelector: Object.fromEntries(
      Object.entries(map(spec, 'nodeSelector')).flatMap(([key, value]) =>
        typeof value === 'string' ? [[key, value]] : [],
      ),
    ),
    pinnedTo: pinnedNodes(pod, owner && text(owner, 'kind')),
    ...affinityOf(spec),
    tolerations: objects(spec['tolerations']),
  };
}

type Fields = ReturnType<typeof map>;

const REQUIRED = 'requiredDuringSchedulingIgnoredDuringExecution';

function affinityOf(spec: Fields): Pick<PlacedPod, 'nodeAffinityTerms' | 'antiAffinityTerms'> {
  const affinity = map(spec, 'affinity');
  const nodeAffinityTerms = objects(map(map(affinity, 'nodeAffinity'), REQUIRED)['nodeSelectorTerms']);
  const antiAffinityTerms = objects(map(affinity, 'podAntiAffinity')[REQUIRED]);

  return {
    nodeAffinityTerms: nodeAffinityTerms.length > 0 ? nodeAffinityTerms : undefined,
    antiAffinityTerms: antiAffinityTerms.length > 0 ? antiAffinityTerms : undefined,
  };
}

/** The sub-paths by which the containers mount a volume, or only the empty one if they may reach all of it. */
function mountedFolders(spec: Fields, volume: string | undefined): readonly string[] {
  const folders = [...objects(spec['initContainers']), ...objects(spec['containers'])]
    .flatMap((container) => objects(container['volumeMounts']))
    .filter(({ name }) => name === volume)
    // An expression is known up to the folder in which its first variable stands.
    .map((mount) => text(mount, 'subPath') || (text(mount, 'subPathExpr') ?? '').replace(/[^/]*\$\(.*/s, ''));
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
function controllerOf(
  owner: Readonly<Record<string, unknown>>,
  labels: Readonly<Record<string, string>>,
): NonNullable<PlacedPod['controller']> {
  const kind = text(owner, 'kind') ?? '';
  const name = text(owner, 'name') ?? '';
  const uid = text(owner, 'uid') ?? '';
  const hash = `-${labels['pod-template-hash'] ?? ''}`;

  return kind === 'ReplicaSet' && hash !== '-' && name.endsWith(hash)
    ? { kind: 'Deployment', name: name.slice(0, -hash.length), uid }
    : { kind, name, uid };
}

function textsIn(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.filter((item) => typeof item === 'string') : [];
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
