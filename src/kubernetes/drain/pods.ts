/** Pods for a drain: which ones have to go, and what is lost with them. */
import { map, number, objects, text } from '../objects.ts';
import type { LiveObject } from '../port.ts';
import { requestsOf, type Requests } from './requests.ts';

export interface PlacedPod {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Absent while it waits for one. */
  readonly node?: string;
  /** The controller that would make it again. */
  readonly controller?: { readonly kind: string; readonly name: string; readonly uid: string };
  readonly phase: string;
  readonly isReady: boolean;
  /** It shows a static pod: only its file on the node ends it. */
  readonly isMirror: boolean;
  /** When its time to stop ends, by the clock of the API server; only of a pod that is being deleted. */
  readonly endsBy?: number;
  readonly graceMs: number;
  /** Without those that controllers of Kubernetes remove by themselves. */
  readonly finalizers: readonly string[];
  /** Whether it has an `emptyDir` on disk, which is deleted with it. */
  readonly hasScratchData: boolean;
  /** Directories of its node that it may keep data in. */
  readonly hostPaths: readonly string[];
  readonly claims: readonly string[];
  readonly requests: Requests;
  readonly nodeSelector: Readonly<Record<string, string>>;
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
  const [spec, status] = [map(pod, 'spec'), map(pod, 'status')];
  const node = text(spec, 'nodeName');
  const owner = objects(metadata['ownerReferences']).find((reference) => reference['controller'] === true);
  const endsBy = Date.parse(text(metadata, 'deletionTimestamp') ?? '');
  const grace = number(metadata, 'deletionGracePeriodSeconds') ?? number(spec, 'terminationGracePeriodSeconds');
  const volumes = objects(spec['volumes']);
  return {
    namespace: metadata.namespace ?? 'default',
    name: metadata.name,
    uid: metadata.uid,
    labels: metadata.labels ?? {},
    ...(node === undefined ? {} : { node }),
    ...(owner === undefined ? {} : { controller: controllerOf(owner, metadata.labels ?? {}) }),
    phase: text(status, 'phase') ?? 'Unknown',
    isReady: objects(status['conditions']).some(({ type, status: state }) => type === 'Ready' && state === 'True'),
    isMirror: metadata.annotations?.['kubernetes.io/config.mirror'] !== undefined,
    ...(Number.isNaN(endsBy) ? {} : { endsBy }),
    graceMs: (grace ?? DEFAULT_GRACE_S) * 1_000,
    finalizers: textsIn(metadata['finalizers']).filter((name) => !OWN_FINALIZERS.includes(name)),
    hasScratchData: volumes.some(
      (volume) => 'emptyDir' in volume && text(map(volume, 'emptyDir'), 'medium') !== 'Memory',
    ),
    hostPaths: volumes.flatMap((volume) => dataPathOf(map(volume, 'hostPath')) ?? []),
    claims: volumes.flatMap((volume) => text(map(volume, 'persistentVolumeClaim'), 'claimName') ?? []),
    requests: requestsOf(spec),
    nodeSelector: Object.fromEntries(
      Object.entries(map(spec, 'nodeSelector')).flatMap(([key, value]) =>
        typeof value === 'string' ? [[key, value]] : [],
      ),
    ),
    tolerations: objects(spec['tolerations']),
  };
}

/** On Talos only what is below /var can be written and lasts. Logs and the kubelet's own files are read by agents, and are no data of theirs. */
function dataPathOf(hostPath: Readonly<Record<string, unknown>>): string | undefined {
  const path = text(hostPath, 'path') ?? '';
  return /^\/var\/(?!(run|log|lib\/kubelet)(\/|$))/.test(path) ? path : undefined;
}

/** A ReplicaSet is known to people by its Deployment, whose name it carries before the hash. */
function controllerOf(
  owner: Readonly<Record<string, unknown>>,
  labels: Readonly<Record<string, string>>,
): NonNullable<PlacedPod['controller']> {
  const [kind = '', name = '', uid = ''] = [text(owner, 'kind'), text(owner, 'name'), text(owner, 'uid')];
  const hash = `-${labels['pod-template-hash'] ?? ''}`;
  return kind === 'ReplicaSet' && hash !== '-' && name.endsWith(hash)
    ? { kind: 'Deployment', name: name.slice(0, -hash.length), uid }
    : { kind, name, uid };
}

function textsIn(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.filter((item) => typeof item === 'string') : [];
}

/** Stops with its node. Pods of DaemonSets are there for the node alone, and finished ones do not run. */
export function stopsWithNode({ isMirror, controller, phase }: PlacedPod): boolean {
  return !isMirror && controller?.kind !== 'DaemonSet' && phase !== 'Succeeded' && phase !== 'Failed';
}

/** A pod without a controller stays, as when Talos drains: nothing would make it again after an eviction. */
export function mustLeave(pod: PlacedPod): boolean {
  return stopsWithNode(pod) && pod.controller !== undefined;
}

export function podName({ namespace, name }: Pick<PlacedPod, 'namespace' | 'name'>): string {
  return `${namespace}/${name}`;
}
