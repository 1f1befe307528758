/**
 * Kubernetes as bring-up sees it: which API servers answer, the Nodes with their readiness, the layer 2 VIP's owner. Pods and
 * leases are derived from it when they are asked for.
 */
import type { Tree } from '../machine/tree.ts';
import { hasQuorum, type EtcdCluster } from './etcd.ts';
import { sharedAddressOf, type SharedAddress } from './kube-vip.ts';
import type { OwnedKeys, Taint, Writers } from './node-keys.ts';

export interface KubernetesNode {
  readonly name: string;
  readonly machine: string;
  readonly uid: string;
  readonly isControlPlane: boolean;
  readonly addresses: readonly string[];
  readonly kubeletVersion: string;
  readonly talos: string;
  readonly kernel: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly taints: readonly Taint[];
  readonly owned: OwnedKeys;
  readonly writers: Writers;
  readonly podCidr: string;
  readonly registeredAt: number;
  /** The CNI runs on it. */
  readonly hasNetwork: boolean;
  readonly isKubeletUp: boolean;
  /** Of the boot in which the kubelet spoke last. */
  readonly bootId: string;
  /** When the kubelet was last heard of; meaningful while it is down. */
  readonly heardAt: number;
  readonly unschedulable: boolean;
}

export interface VipState {
  /** Machine that has the address now. */
  readonly owner?: string;
  /** Until when a silent owner's lease blocks the others. */
  readonly freeAt: number;
}

export interface KubernetesCluster {
  readonly nodes: Readonly<Record<string, KubernetesNode>>;
  /** Machines whose kube-apiserver is up, and since when. */
  readonly apiServers: Readonly<Record<string, number>>;
  /** When the first API server came up over this etcd: it makes `kube-system`, and Talos its manifests. */
  readonly manifestsAppliedAt?: number;
  /** With the manifests of a control plane, or from outside where the config has none. */
  readonly cniInstalledAt?: number;
  /** By address: while its control planes move to another network, a cluster has two. */
  readonly vips: Readonly<Record<string, VipState>>;
  /** The one that kube-vip gives to a control plane, which Talos knows nothing of. */
  readonly shared?: SharedAddress;
  /** Objects that clients have written into it, by kind, namespace and name. */
  readonly written: Readonly<Record<string, Tree>>;
  /** The key with which each Secret of `written` is stored: `secretbox:key2:DIGEST`. */
  readonly secretKeys?: Readonly<Record<string, string>>;
  readonly resourceVersion: number;
}

export const NO_KUBERNETES: KubernetesCluster = {
  nodes: {},
  apiServers: {},
  vips: {},
  written: {},
  resourceVersion: 1,
};

/** Over an etcd that was just born: every object is gone. */
export function withoutObjects({ apiServers, vips, resourceVersion }: KubernetesCluster): KubernetesCluster {
  return { ...NO_KUBERNETES, apiServers, vips, resourceVersion: resourceVersion + 1 };
}

/** Of Talos. */
export function vipsOf({ vips }: KubernetesCluster, machine: string): readonly string[] {
  return Object.keys(vips).filter((ip) => vips[ip]?.owner === machine);
}

/** All that the machine has besides its own. */
export function movingAddressesOf(kubernetes: KubernetesCluster, machine: string): readonly string[] {
  const shared = sharedAddressOf(kubernetes, machine);
  return [...new Set([...vipsOf(kubernetes, machine), ...(shared === undefined ? [] : [shared])])];
}

/** Those that the machine has are free from then on. */
export function withoutVips(kubernetes: KubernetesCluster, machine: string, freeAt: number): KubernetesCluster {
  const own = vipsOf(kubernetes, machine);
  if (own.length === 0) return kubernetes;
  return { ...kubernetes, vips: { ...kubernetes.vips, ...Object.fromEntries(own.map((ip) => [ip, { freeAt }])) } };
}

/** Some API server answers requests: it runs, and etcd has its majority. */
export function isApiUp(kubernetes: KubernetesCluster, etcd: EtcdCluster): boolean {
  return Object.keys(kubernetes.apiServers).length > 0 && hasQuorum(etcd);
}

export type NodeReadiness = 'True' | 'False' | 'Unknown';

export function readinessOf(node: KubernetesNode, now: number, graceMs: number): NodeReadiness {
  if (!node.isKubeletUp && now - node.heardAt >= graceMs) return 'Unknown';
  return node.hasNetwork ? 'True' : 'False';
}

export function updateNode(
  kubernetes: KubernetesCluster,
  name: string,
  patch: Partial<KubernetesNode>,
): KubernetesCluster {
  const node = kubernetes.nodes[name];
  if (node === undefined) return kubernetes;
  return {
    ...kubernetes,
    nodes: { ...kubernetes.nodes, [name]: { ...node, ...patch } },
    resourceVersion: kubernetes.resourceVersion + 1,
  };
}

export function registerNode(kubernetes: KubernetesCluster, node: KubernetesNode): KubernetesCluster {
  return {
    ...kubernetes,
    nodes: { ...kubernetes.nodes, [node.name]: node },
    resourceVersion: kubernetes.resourceVersion + 1,
  };
}

export function setApiServer(
  kubernetes: KubernetesCluster,
  machine: string,
  upSince: number | undefined,
): KubernetesCluster {
  const { [machine]: _, ...others } = kubernetes.apiServers;
  const apiServers = upSince === undefined ? others : { ...others, [machine]: upSince };
  return { ...kubernetes, apiServers, resourceVersion: kubernetes.resourceVersion + 1 };
}

/** The kubelet of this machine sends no more status. Its Node stays Ready for the grace period. */
export function withoutKubelet(kubernetes: KubernetesCluster, machine: string, now: number): KubernetesCluster {
  const node = Object.values(kubernetes.nodes).find((one) => one.isKubeletUp && one.machine === machine);
  return node === undefined ? kubernetes : updateNode(kubernetes, node.name, { isKubeletUp: false, heardAt: now });
}
