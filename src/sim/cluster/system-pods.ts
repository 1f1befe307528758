/** The kube-system pods: the control planes' static pods, and the flannel and kube-proxy pods from Talos' manifests. */
import { COMPONENTS, componentImage, componentVersion } from '../machine/component-config.ts';
import { startedVersion } from '../machine/follow-config.ts';
import { listAt, numberAt, textAt } from '../machine/tree.ts';
import type { KubernetesNode } from './kubernetes.ts';
import { storedObjects } from './manifests.ts';
import { countsOf } from './workload-counts.ts';
import { podObject, type ClusterSnapshot, type KubernetesObject } from './objects.ts';

export function podObjects(moment: ClusterSnapshot): readonly KubernetesObject[] {
  const nodes = Object.values(moment.cluster.kubernetes.nodes).sort((a, b) => (a.name < b.name ? -1 : 1));
  return [...nodes.flatMap((node) => staticPods(moment, node)), ...nodes.flatMap((node) => daemonPods(moment, node))];
}

/** DaemonSets whose pods run without the pod network, or provide it. */
const SYSTEM_WORKLOADS = ['kube-flannel', 'kube-proxy'];

export function isSystemWorkload({ kind, metadata }: KubernetesObject): boolean {
  return kind === 'DaemonSet' && metadata.namespace === 'kube-system' && SYSTEM_WORKLOADS.includes(metadata.name);
}

function systemWorkload(moment: ClusterSnapshot, name: string): KubernetesObject | undefined {
  return storedObjects(moment, 'DaemonSet').find((object) => isSystemWorkload(object) && object.metadata.name === name);
}

function imageOf(workload: KubernetesObject): string {
  return textAt(listAt(workload, 'spec', 'template', 'spec', 'containers')[0], 'image') ?? '';
}

function staticPods(moment: ClusterSnapshot, node: KubernetesNode): readonly KubernetesObject[] {
  const run = moment.world.machines[node.machine]?.run;
  const facts = run?.config?.facts;
  if (facts === undefined) return [];
  return COMPONENTS.flatMap((component) => {
    const state = run?.staticPods[component];
    if (state === undefined) return [];
    return podObject(moment, node, {
      name: `${component}-${node.name}`,
      labels: { component, 'k8s-app': component, tier: 'control-plane' },
      image: run?.following[component]?.image ?? componentImage(facts, component),
      isReady: state === 'running' && node.isKubeletUp,
      annotations: {
        // The kubelet publishes static pods as mirror pods.
        'kubernetes.io/config.mirror': `${component}-${node.uid}`,
        'talos.dev/config-version':
          startedVersion(run?.following[component]) ?? String(componentVersion(facts, component)),
      },
    });
  });
}

function daemonPods(moment: ClusterSnapshot, node: KubernetesNode): readonly KubernetesObject[] {
  return (
    [
      ['kube-flannel', 'flannel', node.hasNetwork && node.isKubeletUp],
      ['kube-proxy', 'kube-proxy', node.isKubeletUp],
    ] as const
  ).flatMap(([name, app, isReady]) => {
    const workload = systemWorkload(moment, name);
    if (workload === undefined) return [];
    return podObject(moment, node, {
      name: `${name}-${short(node)}`,
      labels: { 'k8s-app': app, tier: 'node' },
      image: imageOf(workload),
      isReady,
      daemonSet: name,
    });
  });
}

/** The system DaemonSets, with a status computed from their pods. */
export function systemWorkloads(moment: ClusterSnapshot): readonly KubernetesObject[] {
  const workloads = storedObjects(moment, 'DaemonSet').filter(isSystemWorkload);
  if (workloads.length === 0) return [];
  const pods = podObjects(moment);
  return workloads.map((workload) => {
    const app = textAt(workload, 'spec', 'template', 'metadata', 'labels', 'k8s-app');
    const own = pods.filter((candidate) => candidate.metadata.labels?.['k8s-app'] === app);
    const observedGeneration = numberAt(workload, 'metadata', 'generation') ?? 1;
    return {
      ...workload,
      status: { observedGeneration, ...countsOf('DaemonSet', own.length, own.filter(isReadyPod).length) },
    };
  });
}

function isReadyPod(object: KubernetesObject): boolean {
  return textAt(object, 'status', 'phase') === 'Running';
}

function short(node: KubernetesNode): string {
  return node.uid.slice(0, 5);
}
