/** The resources that Talos' controllers derive from config settings. Keys and tokens are left out. */
import { isIP } from 'node:net';
import type { ConfigFacts } from '../config.ts';
import { at, flagAt, listAt, numberAt, textAt, textsAt, treeAt, type Tree } from '../tree.ts';
import { hasKubeSpan } from '../overlays.ts';
import { singleResource, type Projection, type ResourceDraft, type RunningView } from './resource.ts';

interface Settings {
  readonly facts: ConfigFacts;
  readonly machine: Tree;
  readonly all: (kind: string) => readonly Tree[];
}

export const SETTING_PROJECTIONS: Readonly<Record<string, Projection>> = {
  'OperatorSpecs.net.talos.dev': ({ network }) =>
    network.links.flatMap(({ name: linkName, runsDhcp, runsDhcp6, vips }) => [
      ...(runsDhcp6 === true
        ? singleResource(`dhcp6/${linkName}`, OPERATORS, { operator: 'dhcp6', linkName, requireUp: true })
        : []),
      ...(runsDhcp
        ? singleResource(`dhcp4/${linkName}`, OPERATORS, { operator: 'dhcp4', linkName, requireUp: true })
        : []),
      ...vips.flatMap((ip) =>
        singleResource(`vip/${linkName}/${ip}`, OPERATORS, {
          operator: 'vip',
          linkName,
          requireUp: true,
          vip: { ip, gratuitousARP: true },
        }),
      ),
    ]),
  'DiscoveryConfigs.cluster.talos.dev': projectionFromConfig(({ facts }, { run }) =>
    singleResource('cluster', 'cluster.ConfigController', {
      discoveryEnabled: facts.isDiscoveryOn && run.version.minor < 14,
      registryServiceEnabled: facts.isDiscoveryOn,
    }),
  ),
  'KubeSpanConfigs.kubespan.talos.dev': projectionFromConfig((_, view) =>
    singleResource('kubespan', 'kubespan.ConfigController', { enabled: hasKubeSpan(view) }),
  ),
  'KubePrismConfigs.kubernetes.talos.dev': projectionFromConfig(({ machine, all }) => {
    const older = at(machine, 'features', 'kubePrism');
    const prism = flagAt(older, 'enabled') === true ? older : all('KubePrismConfig')[0];
    const spec = { host: '127.0.0.1', port: numberAt(prism, 'port') || 7445 };
    return prism === undefined ? [] : singleResource('k8s-loadbalancer-config', 'k8s.KubePrismConfigController', spec);
  }),
  'CertSANs.secrets.talos.dev': projectionFromConfig(({ facts }, view) => [
    ...singleResource('api', 'secrets.APICertSANsController', certificateSans(facts.certSans, view)),
    ...(facts.role === 'worker'
      ? []
      : singleResource('k8s', 'secrets.KubernetesCertSANsController', certificateSans(facts.kubernetesCertSans, view))),
  ]),
  'RegistryConfigs.cri.talos.dev': projectionFromConfig(({ machine, all }) => {
    const mirror = (urls: readonly unknown[]): Tree => ({ endpoints: urls.map((endpoint) => ({ endpoint })) });
    const mirrors = Object.fromEntries([
      ...Object.entries(treeAt(machine, 'registries', 'mirrors')).map(([name, value]) => [
        name,
        mirror(textsAt(value, 'endpoints')),
      ]),
      ...all('RegistryMirrorConfig').map((document) => [
        textAt(document, 'name'),
        mirror(listAt(document, 'endpoints').map((entry) => textAt(entry, 'url'))),
      ]),
    ]);

    return singleResource('registries', 'cri.RegistriesConfigController', { mirrors });
  }),
  'ExtensionServiceConfigs.runtime.talos.dev': projectionFromConfig(({ all }) =>
    all('ExtensionServiceConfig').flatMap((document) =>
      singleResource(textAt(document, 'name') ?? '', 'runtime.ExtensionServiceConfigController', {
        files: at(document, 'configFiles'),
        environment: at(document, 'environment'),
      }),
    ),
  ),
  'KmsgLogConfigs.runtime.talos.dev': projectionFromConfig(({ all }) => {
    const destinations = all('KmsgLogConfig').map((document) => {
      const [scheme, host] = (textAt(document, 'url') ?? '').split(/:\/\/|[/?]/);
      return { scheme, host };
    });
    return destinations.length === 0
      ? []
      : singleResource('kmsg-log', 'runtime.KmsgLogConfigController', { destinations });
  }),
};

const OPERATORS = 'network.OperatorMergeController';

function projectionFromConfig(
  project: (settings: Settings, view: RunningView) => readonly ResourceDraft[],
): Projection {
  return (view) => {
    const facts = view.run.config?.facts;
    if (facts?.isComplete !== true) return [];
    const all = (kind?: string): readonly Tree[] => facts.documents.filter((document) => at(document, 'kind') === kind);
    return project({ facts, machine: treeAt(all()[0], 'machine'), all }, view);
  };
}

function certificateSans(extra: readonly string[], { network }: RunningView): Tree {
  const names = [...new Set([...network.addresses.map(({ ip }) => ip), network.hostname, ...extra])].toSorted();
  return { ips: names.filter((name) => isIP(name) !== 0), dnsNames: names.filter((name) => isIP(name) === 0) };
}
