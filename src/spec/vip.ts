/** Who announces the VIP of the control planes: Talos, or kube-vip where the file names that feature. Never both. */
import type { Cluster } from './model.ts';

export function hasKubeVip({ features }: Pick<Cluster, 'features'>): boolean {
  return features.some(({ name, nodes }) => name === 'kube-vip' && nodes.length > 0);
}

/** The VIP to put in control plane configs. Undefined if kube-vip announces it. */
export function vipOfTalos(cluster: Pick<Cluster, 'features' | 'network'>): string | undefined {
  return hasKubeVip(cluster) ? undefined : cluster.network.vip;
}
