/** The values and kernels with which Cilium's published chart does not install, or its agent does not start. */
import { ciliumFixFor } from '../../catalog/cilium-kernel.ts';
import { hasUnknownContent } from '../../catalog/manifest-urls.ts';
import { at, listAt, textAt, type Tree } from '../machine/tree.ts';
import { clusterOf, type Turn } from '../machine/turn.ts';
import { servedKinds } from './custom-kinds.ts';
import type { KubernetesNode } from './kubernetes.ts';
import { remoteManifests } from './remote-manifests.ts';

/** Simulator-only annotations on the agents' DaemonSet. */
const VERSION = 'simulated/cilium-version';
const CRASHES = 'simulated/crashes';
const LACKS_ROUTES = 'simulated/lacks-routes';
const LACKS_MASQUERADING = 'simulated/lacks-masquerading';

/** Helm's error for these values, if there is one. */
export function ciliumChartError(turn: Turn, values: Tree): string | undefined {
  const hasRelay = isOn(values, 'hubble.relay.enabled');
  if (isOn(values, 'hubble.ui.enabled') && !hasRelay && !isOn(values, 'hubble.ui.standalone.enabled'))
    return 'Hubble UI requires .Values.hubble.relay.enabled=true';
  if (hasRelay && !isOn(values, 'hubble.enabled', true)) return 'Hubble Relay requires .Values.hubble.enabled=true';

  const cluster = clusterOf(turn);
  if (cluster === undefined || remoteManifests(turn.world).some(hasUnknownContent)) return undefined;

  const served = servedKinds(cluster, turn.now).map(({ kind }) => kind);
  const missing = customKinds(values).find((kind) => !served.includes(kind));
  return missing && `no matches for kind "${missing}": ensure CRDs are installed first`;
}

/** The kinds of other projects that the chart renders. */
export function customKinds(values: Tree): readonly string[] {
  const exporters = Object.entries({
    prometheus: isOn(values, 'prometheus.enabled'),
    'operator.prometheus': isOn(values, 'operator.prometheus.enabled', true),
    'envoy.prometheus': isOn(values, 'envoy.prometheus.enabled', true),
    'hubble.relay.prometheus': isOn(values, 'hubble.relay.prometheus.enabled'),
    'hubble.metrics': Boolean(at(values, 'hubble', 'metrics', 'enabled')),
  });
  const servers = Object.entries({
    hubble: isOn(values, 'hubble.enabled', true) && isOn(values, 'hubble.tls.enabled', true),
    'clustermesh.apiserver': isOn(values, 'clustermesh.useAPIServer'),
  });
  const isMonitored = exporters.some(([part, runs]) => runs && isOn(values, `${part}.serviceMonitor.enabled`));
  const isIssued = servers.some(
    ([part, runs]) => runs && textAt(values, ...part.split('.'), 'tls', 'auto', 'method') === 'certmanager',
  );

  return [...(isMonitored ? ['ServiceMonitor'] : []), ...(isIssued ? ['Certificate'] : [])];
}

/** The annotations from which `ciliumCrashesOn` tells whether the agents of a release start. */
export function ciliumAnnotations(version: string | undefined, values: Tree): Tree {
  const capabilities = at(values, 'securityContext', 'capabilities');
  const agent = at(capabilities, 'ciliumAgent') ?? 'SYS_MODULE';
  const asksForModules = [agent, at(capabilities, 'cleanCiliumState')].flat().includes('SYS_MODULE');
  const routesInTunnel = isOn(values, 'autoDirectNodeRoutes') && (values['routingMode'] || 'tunnel') === 'tunnel';
  const needsBpfRouting =
    (isOn(values, 'bandwidthManager.enabled') && isOn(values, 'bandwidthManager.bbr')) ||
    isOn(values, 'enableIPv4BIGTCP') ||
    isOn(values, 'enableIPv6BIGTCP') ||
    (textAt(values, 'bpf', 'datapathMode') ?? '').startsWith('netkit');

  // Legacy host routing is the default from 1.21 on (cilium/cilium#47631).
  const isLegacyByDefault = Number(/^v?1\.(\d+)/.exec(version ?? '')?.[1]) >= 21;
  const lacksBpfRouting = needsBpfRouting && isOn(values, 'bpf.hostLegacyRouting', isLegacyByDefault);
  const crashes = routesInTunnel || lacksBpfRouting || (asksForModules && !isOn(values, 'securityContext.privileged'));
  const lacksRoutes =
    values['routingMode'] === 'native' &&
    !isOn(values, 'autoDirectNodeRoutes') &&
    !isOn(values, 'bgpControlPlane.enabled');

  const lacksMasquerading = !isOn(values, 'enableIPv4Masquerade', true) && !isOn(values, 'bgpControlPlane.enabled');

  return {
    [VERSION]: version,
    ...(crashes && { [CRASHES]: 'true' }),
    ...(lacksRoutes && { [LACKS_ROUTES]: 'true' }),
    ...(lacksMasquerading && { [LACKS_MASQUERADING]: 'true' }),
  };
}

/** True if packets leave the cluster with their pod's address, to which the simulated router has no route. */
export function ciliumLacksMasquerading(daemonSet: Tree): boolean {
  return textAt(daemonSet, 'metadata', 'annotations', LACKS_MASQUERADING) !== undefined;
}

/** True if the agents are ready, and no node has a route to the pods of another. */
export function ciliumLacksRoutes(daemonSet: Tree): boolean {
  return textAt(daemonSet, 'metadata', 'annotations', LACKS_ROUTES) !== undefined;
}

export function ciliumCrashesOn(daemonSet: Tree, { talos }: KubernetesNode): boolean {
  const annotations = at(daemonSet, 'metadata', 'annotations');
  const image = textAt(listAt(daemonSet, 'spec', 'template', 'spec', 'containers')[0], 'image') ?? '';
  const version = /:v([\d.]+)/.exec(image)?.[1] ?? textAt(annotations, VERSION);
  return textAt(annotations, CRASHES) !== undefined || ciliumFixFor(version, talos) !== undefined;
}

function isOn(values: Tree, name: string, byDefault = false): boolean {
  return String(at(values, ...name.split('.')) ?? byDefault) === 'true';
}
