/** The addresses at which pods ask for names. The cluster's DNS is whatever answers there, under any name. */
import type { EffectiveKubernetes } from '../talos/effective/kubernetes.ts';
import { addressAt, canonicalIp, isInside, parseCidr } from './ip.ts';

export interface ClusterDns {
  /** The kubelets' `clusterDNS`. */
  readonly addresses: readonly string[];
  readonly serviceRanges: readonly string[];
  /** Talos' own CoreDNS has one of the addresses. */
  readonly isOfTalos: boolean;
}

type Config = Pick<EffectiveKubernetes, 'clusterDns' | 'coreDns' | 'services'>;

const DEFAULT_RANGES = ['10.96.0.0/12'];

/** `plane` is the config of a control plane, and `nodes` has those of all nodes. */
export function clusterDnsOf(plane: Config | undefined, nodes: readonly Config[]): ClusterDns {
  const serviceRanges = plane === undefined || plane.services.length === 0 ? DEFAULT_RANGES : plane.services;
  const defaults = serviceRanges.flatMap((text) => {
    const range = parseCidr(text);
    return (range && addressAt(range, 10)) ?? [];
  });
  const addresses = [...new Set(nodes.flatMap(({ clusterDns = defaults }) => clusterDns).map(canonicalIp))];
  const isOfTalos = plane?.coreDns === true && addresses.some((ip) => defaults.includes(ip));

  return { addresses, serviceRanges, isOfTalos };
}

export function isInServiceRange(ip: string, { serviceRanges }: ClusterDns): boolean {
  return serviceRanges.some((range) => isInside(ip, range));
}
