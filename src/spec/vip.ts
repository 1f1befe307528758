/** Decides whether Talos or kube-vip announces the control plane VIP. If the kube-vip feature is enabled, Talos does not announce it. */
import type { Cluster } from './model.ts';

export function hasKubeVip({ features }: Pick<Cluster, 'features'>): boolean {
  return features.some(({ name, nodes }) => name === 'kube-vip' && nodes.length > 0);
}

/** The VIP to put in control plane configs. Undefined if kube-vip announces it. */
export function vipOfTalos(cluster: Pick<Cluster, 'features' | 'network'>): string | undefined {
  return hasKubeVip(cluster) ? undefined : cluster.network.vip;
}
