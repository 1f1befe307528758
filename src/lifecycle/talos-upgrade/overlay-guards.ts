/**
 * Finds the settings that keep etcd and the kubelet off an overlay network such as Tailscale. Talos gives both the node's lowest address, which
 * may be the overlay's from its first boot on. A feature's own settings are among the needs of its image; these come from patches.
 */
import { shortName } from '../../catalog/extensions/extensions.ts';
import { FEATURES } from '../../catalog/features/features.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { hostOfUrl, passesSubnetFilter } from '../../spec/ip.ts';
import { configValues } from '../../talos/config-values.ts';
import { effectiveConfig } from '../../talos/effective/effective-config.ts';
import { ETCD_SUBNETS } from '../../talos/settings/rows/control-plane.ts';
import { EXTENSION_SERVICES } from '../../talos/settings/rows/host.ts';
import { KUBELET_ADDRESS } from '../../talos/settings/rows/kubelet.ts';
import { nameOfDocument } from '../../talos/settings/setting.ts';
import { configOf, type Draft } from '../core/step/draft.ts';

/** Each of these extensions has a service config of its own name. */
const OVERLAYS = FEATURES.flatMap(({ isOverlay, serviceConfigs = [] }) => (isOverlay === true ? serviceConfigs : []));

/** The node's pending subnets, if its next image starts an overlay. `added` are the extensions that the image gains. */
export function overlayGuards(
  draft: Draft,
  observed: NodeObservation,
  added: readonly string[],
): readonly ConfigDifference[] {
  const differences = valueOf(observed.facts.config)?.differences ?? [];

  // Only its service config shows the extension of a custom installer.
  const services = differences
    .filter((one) => one.change === 'added' && EXTENSION_SERVICES.has(one))
    .map(nameOfDocument);
  const started = [...added.map(shortName), ...services];
  if (!OVERLAYS.some((name) => started.includes(name))) return [];

  const ofEtcd = movesEtcd(draft, observed) ? [] : differences.filter((one) => ETCD_SUBNETS.has(one));
  return [...ofEtcd, ...differences.filter((one) => KUBELET_ADDRESS.has(one))];
}

/** A new address of etcd needs its own trial, and cannot be taken back with the image, since the other members follow it. */
function movesEtcd(draft: Draft, { node, facts }: NodeObservation): boolean {
  const etcd = valueOf(facts.etcd);
  if (etcd?.kind !== 'member') return false;

  const { etcdSubnets } = effectiveConfig(configValues(configOf(draft, node)) ?? []);
  return !etcd.self.peerUrls.some((url) => passesSubnetFilter(hostOfUrl(url), etcdSubnets));
}
