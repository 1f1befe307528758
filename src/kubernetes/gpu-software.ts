/** Reads how a cluster gives NVIDIA GPUs to its pods. */
import * as z from 'zod';
import { ownerOf, ownerText } from './addons/owner.ts';
import { fields, flag, metadata, withDefault, titleOf } from './kinds/fields.ts';
import type { KubernetesCallOptions, ObjectServer } from './port.ts';
import { defineKind, listingOnce, type ObjectOf } from './kinds/kind.ts';
import { RUNTIME_CLASSES } from './kinds/cluster.ts';
import { allWorkloads, type WorkloadObject } from './kinds/workloads.ts';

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

/** An absent field has the operator's default. */
const CLUSTER_POLICIES = defineKind('nvidia.com/v1', 'clusterPolicies', () => ({
  metadata: metadata(),
  spec: fields({
    toolkit: fields({
      enabled: withDefault(z.boolean(), true),
      installDir: withDefault(z.string(), '/usr/local/nvidia'),
    }),
    cdi: fields({ enabled: withDefault(z.boolean(), true), nriPluginEnabled: flag }),
  }),
}));

export async function readGpuSoftware(server: ObjectServer, options: KubernetesCallOptions): Promise<GpuSoftware> {
  const list = listingOnce(server, options);
  const [[policy], classes, workloads] = await Promise.all([
    list(CLUSTER_POLICIES),
    list(RUNTIME_CLASSES),
    allWorkloads(list),
  ]);

  const nvidiaClasses = classes.filter(({ handler }) => handler === 'nvidia').map((one) => one.metadata.name);
  const running = workloads.filter((one) => !isOfOperator(one) && one.spec.replicas !== 0);
  const runtimeUsers = running.filter(
    (one) => !isDevicePlugin(one) && nvidiaClasses.includes(one.spec.template.spec?.runtimeClassName ?? ''),
  );

  return {
    operator: policy && { owner: ownerText(ownerOf(policy)), lacks: lackedValues(policy) },
    plugins: running.filter(isDevicePlugin).map(titleOf),
    runtimeUsers: runtimeUsers.map(titleOf),
  };
}

function lackedValues({ spec: { toolkit, cdi } }: ObjectOf<typeof CLUSTER_POLICIES>): readonly string[] {
  return [
    ...(toolkit.enabled ? [] : ['toolkit.enabled: true']),
    ...(toolkit.installDir.startsWith('/usr/') ? ['toolkit.installDir: /var/lib/nvidia'] : []),
    ...(cdi.enabled ? [] : ['cdi.enabled: true']),
    ...(cdi.nriPluginEnabled ? [] : ['cdi.nriPluginEnabled: true']),
  ];
}

/** The operator rewrites its own workloads when its values change. */
function isOfOperator(workload: WorkloadObject): boolean {
  return workload.metadata.ownerReferences.some(({ kind }) => kind === 'ClusterPolicy');
}

function isDevicePlugin({ kind, spec }: WorkloadObject): boolean {
  const containers = spec.template.spec?.containers ?? [];

  return kind === 'DaemonSet' && containers.some(({ image = '' }) => /nvidia[-/](k8s-)?device-plugin/.test(image));
}
