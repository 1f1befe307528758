/** KubeSpan's peers. No traffic goes through the simulated mesh. */
import { passesSubnetFilter } from '../../../spec/ip.ts';
import { hasKubeSpan, kubeSpanSettings } from '../overlays.ts';
import { textsAt } from '../tree.ts';
import { knownViews, ownIps } from './cluster.ts';
import type { Projection, RunningView } from './resource.ts';

export const KUBESPAN_PROJECTIONS: Readonly<Record<string, Projection>> = {
  'KubeSpanPeerStatuses.kubespan.talos.dev': (view) =>
    (hasKubeSpan(view) ? knownViews(view) : [])
      .filter((peer) => peer.name !== view.name && hasKubeSpan(peer))
      .map((peer) => {
        const endpoint = endpointOf(peer);
        // The handshake succeeds if either peer has an endpoint.
        const isUp = !peer.machine.isSilent && (endpoint || endpointOf(view)) !== '';
        const state = isUp ? 'up' : endpoint === '' ? 'unknown' : 'down';

        return {
          id: peer.name,
          owner: 'kubespan.ManagerController',
          spec: { label: peer.network.hostname, state, endpoint, lastUsedEndpoint: endpoint },
        };
      }),
};

function endpointOf(view: RunningView): string {
  const filters = textsAt(kubeSpanSettings(view), 'filters', 'endpoints');
  const ip = ownIps(view).find((one) => filters.length === 0 || passesSubnetFilter(one, filters));
  if (ip === undefined) return '';
  return ip.includes(':') ? `[${ip}]:51820` : `${ip}:51820`;
}
