/** What Talos' flannel leaves on a node. Its links, and the pods on them, stay until the node reboots, even if its DaemonSet is deleted. */
import { clusterOf, runOf, updateRun, type Turn } from '../machine/turn.ts';
import type { Run } from '../machine/state.ts';
import { isCniAgent } from './cni-agent.ts';
import type { KubernetesCluster } from './kubernetes.ts';
import type { ClusterSnapshot } from './objects.ts';

const DAEMON_SET = 'apps/v1 daemonsets kube-system kube-flannel';

/** Starts flannel on a registered node. If the cluster has a second CNI by then, that one gets the pods. */
export function reconcileFlannel(turn: Turn): void {
  const kubernetes = clusterOf(turn)?.kubernetes;
  if (runOf(turn).flannel !== undefined || kubernetes?.written[DAEMON_SET] === undefined) return;
  updateRun(turn, { flannel: hasOtherAgent(kubernetes) ? 'links' : 'pods' });
}

/** When a deleted Node registers again without a reboot, the bridge stays in its old pod range. */
export function keepPodBridge(turn: Turn, name: string): void {
  const deleted = clusterOf(turn)?.kubernetes.deletedNodes?.[name]?.node;
  const { flannel, oldPodBridge } = runOf(turn);
  if (deleted === undefined || flannel !== 'pods' || oldPodBridge !== undefined) return;
  updateRun(turn, { oldPodBridge: deleted.podCidr.replace('.0/', '.1/') });
}

export function flannelFiles({ flannel }: Run): readonly string[] {
  if (flannel === undefined) return [];
  return ['/run/flannel/subnet.env', ...(flannel === 'pods' ? ['/sys/class/net/cni0/brif/veth0'] : [])];
}

/** The Nodes whose pods are still on flannel, although another CNI has replaced it. Other pods do not reach them. */
export function nodesLeftOnFlannel({ cluster: { kubernetes }, world }: ClusterSnapshot): readonly string[] {
  if (kubernetes.written[DAEMON_SET] !== undefined || !hasOtherAgent(kubernetes)) return [];
  const old = Object.values(kubernetes.nodes).filter(({ machine }) => world.machines[machine]?.run?.flannel === 'pods');
  return old.map(({ name }) => name);
}

function hasOtherAgent({ written }: KubernetesCluster): boolean {
  return Object.entries(written).some(([key, object]) => key !== DAEMON_SET && isCniAgent(object));
}
