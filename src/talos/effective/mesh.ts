/** The settings of KubeSpan, and those of discovery and flannel that decide how it works. */
import type { ConfigDocuments } from './documents.ts';
import { mapAt, textsAt, valueAt } from './accessors.ts';

export interface EffectiveMesh {
  readonly mtu: number;
  readonly advertisesPods: boolean;
  /** Selects the addresses that the node offers to its peers. Empty: all. */
  readonly endpointFilters: readonly string[];
  readonly hasExtraEndpoints: boolean;
  readonly usesDiscoveryService: boolean;
  /** The underlay MTU that is configured for flannel. */
  readonly flannelMtu: number | undefined;
}

export function effectiveMesh({ legacy, one, has }: ConfigDocuments): EffectiveMesh {
  const settings = { ...mapAt(legacy, 'machine', 'network', 'kubespan'), ...one('KubeSpanConfig') };
  return {
    mtu: Number(settings['mtu']) || 1420,
    advertisesPods: settings['advertiseKubernetesNetworks'] === true,
    endpointFilters: textsAt(settings, 'filters', 'endpoints'),
    hasExtraEndpoints: textsAt(one('KubeSpanEndpointsConfig'), 'extraAnnouncedEndpoints').length > 0,
    usesDiscoveryService:
      valueAt(legacy, 'cluster', 'discovery', 'registries', 'service', 'disabled') !== true ||
      has('DiscoveryServiceConfig'),
    flannelMtu: Number(one('KubeFlannelCNIConfig')['backendMTU']) || undefined,
  };
}
