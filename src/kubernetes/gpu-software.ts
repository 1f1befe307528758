/** Reads how a cluster gives NVIDIA GPUs to its pods. */
import { listWorkloads } from './addons/observe.ts';
import { ownerOf, ownerText } from './addons/owner.ts';
import { map, objects, text } from './objects.ts';
import type { KubernetesCallOptions, LiveObject, ObjectServer } from './port.ts';

export interface GpuSoftware {
  /** Absent if the cluster has no ClusterPolicy. */
  readonly operator?: {
    /** The owner for display, such as `Flux (HelmRelease gpu-operator/gpu-operator)`. */
    readonly owner: string;
    /** The chart values that it lacks in order to install the container toolkit, such as `toolkit.enabled: true`. */
    readonly lacks: readonly string[];
  };
  /** Device plugins that the operator has not created, such as `DaemonSet kube-system/nvidia-device-plugin`. */
  readonly plugins: readonly string[];
  /** Other workloads whose pods ask for the containerd runtime `nvidia`. */
  readonly runtimeUsers: readonly string[];
}

export async function readGpuSoftware(server: ObjectServer, options: KubernetesCallOptions): Promise<GpuSoftware> {
  const [[policy], classes, workloads] = await Promise.all([
    server.list({ apiVersion: 'nvidia.com/v1', plural: 'clusterpolicies' }, options),
    server.list({ apiVersion: 'node.k8s.io/v1', plural: 'runtimeclasses' }, options),
    listWorkloads(server, options),
  ]);

  const nvidiaClasses = classes.filter((one) => one['handler'] === 'nvidia').map(({ metadata }) => metadata.name);
  const running = workloads.filter((one) => !isOfOperator(one) && map(one, 'spec')['replicas'] !== 0);
  const runtimeUsers = running.filter(
    (one) => !isDevicePlugin(one) && nvidiaClasses.includes(text(podSpecOf(one), 'runtimeClassName') ?? ''),
  );

  return {
    operator: policy && { owner: ownerText(ownerOf(policy)), lacks: lackedValues(policy) },
    plugins: running.filter(isDevicePlugin).map(workloadText),
    runtimeUsers: runtimeUsers.map(workloadText),
  };
}

/** An absent field has the operator's default: the toolkit and CDI are on, NRI is off, and the directory is in /usr. */
function lackedValues(policy: LiveObject): readonly string[] {
  const toolkit = map(map(policy, 'spec'), 'toolkit');
  const cdi = map(map(policy, 'spec'), 'cdi');
  const isReadOnly = (text(toolkit, 'installDir') ?? '/usr/local/nvidia').startsWith('/usr/');

  return [
    ...(toolkit['enabled'] === false ? ['toolkit.enabled: true'] : []),
    ...(isReadOnly ? ['toolkit.installDir: /var/lib/nvidia'] : []),
    ...(cdi['enabled'] === false ? ['cdi.enabled: true'] : []),
    ...(cdi['nriPluginEnabled'] === true ? [] : ['cdi.nriPluginEnabled: true']),
  ];
}

/** The operator rewrites its own workloads when its values change. */
function isOfOperator({ metadata }: LiveObject): boolean {
  return objects(metadata['ownerReferences']).some((owner) => text(owner, 'kind') === 'ClusterPolicy');
}

function isDevicePlugin(workload: LiveObject): boolean {
  const images = objects(podSpecOf(workload)['containers']).map((container) => text(container, 'image') ?? '');

  return workload.kind === 'DaemonSet' && images.some((image) => /nvidia[-/](k8s-)?device-plugin/.test(image));
}

function podSpecOf(workload: LiveObject) {
  return map(map(map(workload, 'spec'), 'template'), 'spec');
}

function workloadText({ kind, metadata: { namespace, name } }: LiveObject): string {
  return `${kind} ${namespace}/${name}`;
}
