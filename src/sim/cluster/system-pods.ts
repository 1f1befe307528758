/** The kube-system pods: the control planes' static pods, and the flannel and kube-proxy pods from Talos' manifests. */
import { COMPONENTS, componentImage, componentVersion } from '../machine/component-config.ts';
import { startedVersion } from '../machine/follow-config.ts';
import { listAt, numberAt, textAt } from '../machine/tree.ts';
import type { KubernetesNode } from './kubernetes.ts';
import { storedObjects } from './manifests.ts';
import { countsOf } from './workload-counts.ts';
import { podObject, type ClusterSnapshot, type KubernetesObject } from './objects.ts';

export function podObjects(snapshot: ClusterSnapshot): readonly KubernetesObject[] {
  const nodes = Object.values(snapshot.cluster.kubernetes.nodes).sort((a, b) => (a.name < b.name ? -1 : 1));
  return [
    ...nodes.flatMap((node) => staticPods(snapshot, node)),
    ...nodes.flatMap((node) => daemonPods(snapshot, node)),
  ];
}

/** The pod garbage collector runs every 20 s, and quarantines a missing Node for 40 s. */
const ORPHAN_MS = 60_000;

/** The system pods of Nodes that were just deleted. Mirror pods keep their last status, since no kubelet updates them. */
export function orphanedPods(snapshot: ClusterSnapshot): readonly KubernetesObject[] {
  const { nodes, deletedNodes = {} } = snapshot.cluster.kubernetes;
  return Object.values(deletedNodes)
    .filter(({ node, at }) => snapshot.now - at < ORPHAN_MS && nodes[node.name] === undefined)
    .flatMap(({ node }) => {
      const components = 'node-role.kubernetes.io/control-plane' in node.labels ? COMPONENTS : [];
      const mirrors = components.map((component) =>
        podObject(snapshot, node, {
          name: `${component}-${node.name}`,
          labels: { component, 'k8s-app': component, tier: 'control-plane' },
          image: `registry.k8s.io/${component}:${node.kubeletVersion}`,
          isReady: true,
          annotations: { 'kubernetes.io/config.mirror': `${component}-${node.uid}` },
        }),
      );

      return [...mirrors, ...daemonPods(snapshot, node)];
    });
}

/** DaemonSets whose pods run without the pod network, or provide it. */
const SYSTEM_WORKLOADS = ['kube-flannel', 'kube-proxy'];

export function isSystemWorkload({ kind, metadata }: KubernetesObject): boolean {
  return kind === 'DaemonSet' && metadata.namespace === 'kube-system' && SYSTEM_WORKLOADS.includes(metadata.name);
}

function systemWorkload(snapshot: ClusterSnapshot, name: string): KubernetesObject | undefined {
  return storedObjects(snapshot, 'DaemonSet').find(
    (object) => isSystemWorkload(object) && object.metadata.name === name,
  );
}

function imageOf(workload: KubernetesObject): string {
  return textAt(listAt(workload, 'spec', 'template', 'spec', 'containers')[0], 'image') ?? '';
}

function staticPods(snapshot: ClusterSnapshot, node: KubernetesNode): readonly KubernetesObject[] {
  const run = snapshot.world.machines[node.machine]?.run;
  const facts = run?.config?.facts;
  if (facts === undefined) return [];

  return COMPONENTS.flatMap((component) => {
    const state = run?.staticPods[component];
    if (state === undefined) return [];

    return podObject(snapshot, node, {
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

function daemonPods(snapshot: ClusterSnapshot, node: KubernetesNode): readonly KubernetesObject[] {
  return (
    [
      ['kube-flannel', 'flannel', node.hasNetwork && node.isKubeletUp],
      ['kube-proxy', 'kube-proxy', node.isKubeletUp],
    ] as const
  ).flatMap(([name, app, isReady]) => {
    const workload = systemWorkload(snapshot, name);
    if (workload === undefined) return [];

    return podObject(snapshot, node, {
      name: `${name}-${podNameSuffix(node)}`,
      labels: { 'k8s-app': app, tier: 'node' },
      image: imageOf(workload),
      isReady,
      daemonSet: name,
    });
  });
}

/** The system DaemonSets, with a status computed from their pods. */
export function systemWorkloads(snapshot: ClusterSnapshot): readonly KubernetesObject[] {
  const workloads = storedObjects(snapshot, 'DaemonSet').filter(isSystemWorkload);
  if (workloads.length === 0) return [];

  const pods = podObjects(snapshot);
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

function podNameSuffix(node: KubernetesNode): string {
  return node.uid.slice(0, 5);
}
