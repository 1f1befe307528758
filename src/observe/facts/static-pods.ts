/**
 * Reads the control plane's static pods with their newest status. Talos asks the kubelet only every 15 s (k8s/kubelet_static_pod.go), so the
 * Pod in Kubernetes shows the end of a restart earlier. All times are by the node's clock.
 */
import { fieldsOf, textField } from '../../base/record.ts';
import { conditionOf } from '../../kubernetes/kinds/fields.ts';
import { PODS } from '../../kubernetes/kinds/pods.ts';
import type { TalosNodeSession } from '../../talos-api/port.ts';
import type { Resource } from '../../talos-api/resource.ts';
import { staticPodStatusKind, type StaticPodStatus } from '../../talos-api/resources/kubernetes.ts';
import type { FactSource } from './fact-reader.ts';
import { serviceStartTime } from '../symptoms/service-start.ts';

export const STATIC_POD_COMPONENTS = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'] as const;
export const STATIC_PODS = { namespace: 'k8s', type: 'StaticPods.kubernetes.talos.dev' } as const;
export const KUBELET_SPEC = { namespace: 'k8s', type: 'KubeletSpecs.kubernetes.talos.dev', id: 'kubelet' } as const;

export const POD_MISSING = 'its pod does not exist';

/** Kubernetes reports times in whole seconds. */
const SECOND_MS = 1_000;

export interface StaticPod {
  readonly name: (typeof STATIC_POD_COMPONENTS)[number];
  /** The manifest that Talos gives the kubelet. */
  readonly wanted: Resource;
  readonly status: StaticPodStatus | undefined;
}

interface Source extends Pick<FactSource, 'node' | 'options' | 'readMirrorPods'> {
  readonly session: Pick<TalosNodeSession, 'listResources' | 'getResource' | 'serviceList'>;
}

/** Reads the static pods, of which a worker has none. Kubernetes is asked only about pods that Talos does not report as up to date. */
export async function readStaticPods(source: Source): Promise<readonly StaticPod[]> {
  const { node, session, options } = source;
  const manifests = node?.role === 'worker' ? [] : await session.listResources(STATIC_PODS, options);
  if (manifests.length === 0) return [];

  const { namespace, type } = staticPodStatusKind;
  const reports = await session.listResources({ namespace, type }, options);
  const pods: StaticPod[] = [];

  for (const name of STATIC_POD_COMPONENTS) {
    const wanted = manifests.find(({ metadata }) => metadata.id === name);
    if (wanted === undefined) continue;
    const report = reports.find(({ metadata }) => metadata.id.startsWith(`kube-system/${name}-`));
    const pod = { name, wanted, status: report && staticPodStatusKind.decode(report) };
    pods.push(whyPodLags(pod) === undefined ? pod : await withLaterStatus(pod, report, source));
  }

  return pods;
}

/** Returns undefined if the pod is Ready with its current manifest. */
export function whyPodLags({ wanted, status }: StaticPod): string | undefined {
  if (status === undefined) return POD_MISSING;
  if (status.startedMs !== undefined && status.startedMs + SECOND_MS <= wanted.metadata.updatedMs)
    return 'it has not restarted since the change';
  if (status.hasEnded) return 'it has ended, and the kubelet restarts it after a pause of up to five minutes';
  return status.isReady && status.startedMs !== undefined ? undefined : (status.waiting[0] ?? 'its pod is not Ready');
}

/**
 * Takes the Pod's status only if it became Ready after Talos' report. A kubelet that is down, or cannot write to Kubernetes, leaves a Pod
 * that looks Ready for good.
 */
async function withLaterStatus(pod: StaticPod, report: Resource | undefined, source: Source): Promise<StaticPod> {
  const { session, options, readMirrorPods } = source;
  const kubelet = (await session.serviceList(options)).find(({ id }) => id === 'kubelet');
  const kubeletStartedMs = kubelet && serviceStartTime(kubelet);
  if (readMirrorPods === undefined || kubeletStartedMs === undefined) return pod;

  const nodeName = textField(fieldsOf((await session.getResource(KUBELET_SPEC, options))?.spec), 'expectedNodename');
  const mirror = (await readMirrorPods()).find(({ metadata }) => metadata.name === `${pod.name}-${nodeName}`);
  if (mirror === undefined) return pod;

  const status = staticPodStatusKind.decode({ ...pod.wanted, spec: fieldsOf(mirror['status']) });
  // Talos drops its reports when the kubelet stops.
  const reportedMs = report?.metadata.updatedMs ?? kubeletStartedMs;
  const readySinceMs = conditionOf(PODS.parse(mirror), 'Ready')?.lastTransitionTime ?? 0;
  const isLater = Math.max(status.startedMs ?? 0, readySinceMs) > reportedMs;

  return isLater && whyPodLags({ ...pod, status }) === undefined ? { ...pod, status } : pod;
}
