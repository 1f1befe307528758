/**
 * The Kubernetes state that cluster bring-up depends on: running API servers, Nodes and their readiness, the layer 2 VIP's owner. Pods and
 * Leases are derived from this state on request.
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
  /** Where kube-proxy serves NodePorts: the Node's addresses at its start. Unset means the present ones. */
  readonly proxyAddresses?: readonly string[];
  readonly registeredAt: number;
  /** True if the CNI runs on the node. */
  readonly hasNetwork: boolean;
  readonly isKubeletUp: boolean;
  /** The boot id from the kubelet's last status report. */
  readonly bootId: string;
  /** The time of the kubelet's last heartbeat. Only meaningful while the kubelet is down. */
  readonly heardAt: number;
  readonly unschedulable: boolean;
}

export interface VipState {
  /** Machine that has the address now. */
  readonly owner?: string;
  /** When the lease of an unresponsive owner expires. */
  readonly freeAt: number;
}

export interface KubernetesCluster {
  readonly nodes: Readonly<Record<string, KubernetesNode>>;
  /** Deleted Nodes by name. Their system pods stay until the garbage collector removes them. */
  readonly deletedNodes?: Readonly<Record<string, { readonly node: KubernetesNode; readonly at: number }>>;
  /** Machines whose kube-apiserver is up, and since when. */
  readonly apiServers: Readonly<Record<string, number>>;
  /** When the first API server started on this etcd. At that point `kube-system` is created and Talos applies its manifests. */
  readonly manifestsAppliedAt?: number;
  /** When a CNI was installed, either by Talos' manifests or by a client. */
  readonly cniInstalledAt?: number;
  /** VIPs by address. A cluster has two while its control planes move to another network. */
  readonly vips: Readonly<Record<string, VipState>>;
  /** The address managed by kube-vip, which Talos does not know about. */
  readonly shared?: SharedAddress;
  /** Objects that clients have written, by kind, namespace and name. */
  readonly written: Readonly<Record<string, Tree>>;
  /** The encryption key of each Secret in `written`, in the form `secretbox:key2:DIGEST`. */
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

/** The state on a freshly bootstrapped etcd, which holds no objects. */
export function withoutObjects({ apiServers, vips, resourceVersion }: KubernetesCluster): KubernetesCluster {
  return { ...NO_KUBERNETES, apiServers, vips, resourceVersion: resourceVersion + 1 };
}

/** The Talos-managed VIPs that the machine holds. */
export function vipsOf({ vips }: KubernetesCluster, machine: string): readonly string[] {
  return Object.keys(vips).filter((ip) => vips[ip]?.owner === machine);
}

/** All floating addresses that the machine holds, from Talos and from kube-vip. */
export function floatingAddresses(kubernetes: KubernetesCluster, machine: string): readonly string[] {
  const shared = sharedAddressOf(kubernetes, machine);
  return [...new Set([...vipsOf(kubernetes, machine), ...(shared === undefined ? [] : [shared])])];
}

/** Releases the machine's VIPs, which become available at `freeAt`. */
export function withoutVips(kubernetes: KubernetesCluster, machine: string, freeAt: number): KubernetesCluster {
  const own = vipsOf(kubernetes, machine);
  if (own.length === 0) return kubernetes;
  return { ...kubernetes, vips: { ...kubernetes.vips, ...Object.fromEntries(own.map((ip) => [ip, { freeAt }])) } };
}

/** Whether some API server runs and etcd has quorum. */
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

/** The controller manager hands out ranges in turn, so a deleted Node does not get its own back. */
export function nextPodRange({ nodes, deletedNodes = {} }: KubernetesCluster, subnet = '10.244.0.0/16'): string {
  const holders = [...Object.values(nodes), ...Object.values(deletedNodes).map(({ node }) => node)];
  const last = Math.max(-1, ...holders.map(({ podCidr }) => Number(podCidr.split('.').at(-2))));
  return `${subnet.split('.').slice(0, 2).join('.')}.${last + 1}.0/24`;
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

/** Marks this machine's kubelet as down. Its Node stays Ready for the grace period. */
export function withoutKubelet(kubernetes: KubernetesCluster, machine: string, now: number): KubernetesCluster {
  const node = Object.values(kubernetes.nodes).find((one) => one.isKubeletUp && one.machine === machine);
  return node === undefined ? kubernetes : updateNode(kubernetes, node.name, { isKubeletUp: false, heardAt: now });
}
