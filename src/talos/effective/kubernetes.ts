/** The Kubernetes settings of a machine config: endpoint, address ranges, CNI and component arguments. */
import { KUBERNETES_API_PORT } from '../../base/kubernetes-port.ts';
import type { ConfigDocuments } from './documents.ts';
import type { ConfigRecord } from './accessors.ts';
import { isRecord, listAt, mapAt, textAt, textsAt, valueAt } from './accessors.ts';

export type EffectiveCni =
  | { readonly kind: 'flannel' }
  | { readonly kind: 'none' }
  | { readonly kind: 'custom'; readonly urls: readonly string[] };

export interface EffectiveKubernetes {
  /** The API endpoint URL, if configured. */
  readonly endpoint?: string;
  /** The port of a control plane's API server. */
  readonly apiPort: number;
  readonly pods: readonly string[];
  readonly services: readonly string[];
  readonly cni: EffectiveCni;
  /** The UDP port of flannel's tunnel; absent for a backend without one. */
  readonly flannelPort?: number;
  readonly coreDns: boolean;
  /** The name servers that the kubelet gives to pods. Absent for Talos' default, the tenth address of each Service range. */
  readonly clusterDns?: readonly string[];
  /** The control plane is tainted against workloads. */
  readonly taintsControlPlane: boolean;
  /** Set only if documents configure the API server; otherwise Talos supplies defaults. `authorizers` lists their types. */
  readonly access?: { readonly hasAuthentication: boolean; readonly authorizers: readonly string[] };
  readonly kubeProxy: boolean;
  readonly kubePrism: boolean;
  /** Absent where KubePrism is off. */
  readonly kubePrismPort?: number;
  readonly domain: string;
  /** CoreDNS asks the resolver that Talos runs on each node. */
  readonly forwardsDnsToHost: boolean;
  /** The texts of the inline manifests, and the URLs of the others. */
  readonly manifests: readonly string[];
  /** The prefix length of each node's pod CIDR, if configured. */
  readonly nodeMask: { readonly ipv4?: number; readonly ipv6?: number };
  readonly certSANs: readonly string[];
  /** Those of `certSANs` that go into the API server's certificate. */
  readonly apiCertSANs: readonly string[];
  /** The kubelet leaves a new Node to a cloud controller, and taints it until then. */
  readonly hasExternalCloudProvider: boolean;
  readonly nodeLabels: Readonly<Record<string, string>>;
  readonly taints?: readonly EffectiveTaint[];
  /** The arguments, config and image of each Kubernetes component. */
  readonly parts: Readonly<Record<ComponentKey, EffectiveComponent>>;
}

export interface EffectiveTaint {
  readonly key: string;
  readonly value: string;
  readonly effect: string;
  /** True if the kubelet registers its Node with the taint. Talos adds the others afterwards. */
  readonly isFromKubelet: boolean;
}

export type ComponentKey = 'kubelet' | 'apiServer' | 'controllerManager' | 'scheduler' | 'proxy';

export interface EffectiveComponent {
  /** Keyed by name without dashes. A repeated argument has several values. */
  readonly args: Readonly<Record<string, readonly string[]>>;
  /** The component's own configuration, if any. */
  readonly config: ConfigRecord;
  readonly image?: string;
}

const KUBEPRISM_PORT = 7445;
const CONTROL_PLANE = 'node-role.kubernetes.io/control-plane';

export function effectiveKubernetes(config: ConfigDocuments): EffectiveKubernetes {
  const { legacy, one } = config;
  const cluster = mapAt(legacy, 'cluster');
  const parts = effectiveComponents(config);
  const network = one('KubeNetworkConfig');
  const port = valueAt(cluster, 'controlPlane', 'localAPIServerPort') || one('KubeAPIServerConfig')['apiPort'];
  const endpoint = textAt(cluster, 'controlPlane', 'endpoint') ?? textAt(one('KubeClusterConfig'), 'endpoint');
  const features = mapAt(legacy, 'machine', 'features');
  const kubePrism = valueAt(features, 'kubePrism', 'enabled') === true || config.has('KubePrismConfig');
  const apiCertSANs = [
    ...textsAt(cluster, 'apiServer', 'certSANs'),
    ...textsAt(one('KubeAPIServerConfig'), 'certExtraSANs'),
  ];

  return {
    endpoint,
    apiPort: typeof port === 'number' && port > 0 ? port : KUBERNETES_API_PORT,
    pods: firstNonEmpty(textsAt(cluster, 'network', 'podSubnets'), textsAt(network, 'podSubnets')),
    services: effectiveServiceSubnets(config, parts),
    cni: cniOf(config),
    flannelPort: flannelPortOf(one('KubeFlannelCNIConfig')),
    coreDns: valueAt(cluster, 'coreDNS', 'disabled') !== true && one('KubeCoreDNSConfig')['enabled'] !== false,
    clusterDns: clusterDnsOf(config, parts.kubelet),
    taintsControlPlane: config.has('KubeNodeConfig')
      ? CONTROL_PLANE in mapAt(one('KubeNodeConfig'), 'taints')
      : (cluster['allowSchedulingOnControlPlanes'] ?? cluster['allowSchedulingOnMasters']) !== true,
    access: apiAccessSettings(config, parts.apiServer),
    kubeProxy: valueAt(cluster, 'proxy', 'disabled') !== true && one('KubeProxyConfig')['enabled'] !== false,
    kubePrism,
    kubePrismPort: kubePrism
      ? Number(valueAt(features, 'kubePrism', 'port') ?? one('KubePrismConfig')['port']) || KUBEPRISM_PORT
      : undefined,
    domain: textAt(cluster, 'network', 'dnsDomain') || textAt(network, 'dnsDomain') || 'cluster.local',
    forwardsDnsToHost: [features, one('ResolverConfig')].some(
      (part) => valueAt(part, 'hostDNS', 'forwardKubeDNSToHost') === true,
    ),
    manifests: manifestsOf(config),
    nodeMask: nodeMaskOf(network, parts.controllerManager),
    certSANs: [...textsAt(legacy, 'machine', 'certSANs'), ...apiCertSANs],
    apiCertSANs,
    hasExternalCloudProvider:
      parts.kubelet.args['cloud-provider']?.at(-1) === 'external' ||
      valueAt(cluster, 'externalCloudProvider', 'enabled') === true,
    nodeLabels: textMap({ ...mapAt(legacy, 'machine', 'nodeLabels'), ...mapAt(one('KubeNodeConfig'), 'labels') }),
    taints: taintsOf(config, parts.kubelet),
    parts,
  };
}

function taintsOf({ legacy, one }: ConfigDocuments, kubelet: EffectiveComponent): readonly EffectiveTaint[] {
  // Talos writes `VALUE:EFFECT` or `EFFECT`, and the kubelet's argument `KEY=VALUE:EFFECT` or `KEY:EFFECT`.
  const ofTalos = Object.entries(
    textMap({ ...mapAt(legacy, 'machine', 'nodeTaints'), ...mapAt(one('KubeNodeConfig'), 'taints') }),
  ).map(([key, text]) => {
    const [effect = '', value = ''] = text.split(':').toReversed();
    return { key, value, effect, isFromKubelet: false };
  });
  const ofArgument = (kubelet.args['register-with-taints'] ?? [])
    .flatMap((list) => list.match(/[^,]+/g) ?? [])
    .map((text) => {
      const [assignment = '', effect = ''] = text.trim().split(':');
      const [key = '', value = ''] = assignment.split('=');
      return { key, value, effect, isFromKubelet: true };
    });
  const ofConfig = listAt(kubelet.config, 'registerWithTaints').map((taint) => {
    const [key = '', value = '', effect = ''] = ['key', 'value', 'effect'].map((field) => textAt(taint, field));
    return { key, value, effect, isFromKubelet: true };
  });

  return [...ofTalos, ...ofArgument, ...ofConfig];
}

/** The kubelet's argument overrides its config, which overrides Talos' own key. */
function clusterDnsOf({ legacy, one }: ConfigDocuments, kubelet: EffectiveComponent): readonly string[] | undefined {
  const servers = firstNonEmpty(
    (kubelet.args['cluster-dns'] ?? []).flatMap((list) => list.split(',')),
    textsAt(kubelet.config, 'clusterDNS'),
    textsAt(legacy, 'machine', 'kubelet', 'clusterDNS'),
    textsAt(one('KubeletConfig'), 'clusterDNS'),
  );
  return servers.length === 0 ? undefined : servers;
}

function manifestsOf({ legacy, all }: ConfigDocuments): readonly string[] {
  return [
    ...listAt(legacy, 'cluster', 'inlineManifests').flatMap((entry) => textAt(entry, 'contents') ?? []),
    ...all('KubeInlineManifestConfig').flatMap((document) => textAt(document, 'manifest') ?? []),
    ...textsAt(legacy, 'cluster', 'extraManifests'),
    ...textsAt(legacy, 'cluster', 'externalCloudProvider', 'manifests'),
    ...all('KubeExternalManifestConfig').flatMap((document) => textAt(document, 'url') ?? []),
  ];
}

function effectiveComponents({ legacy, one }: ConfigDocuments): EffectiveKubernetes['parts'] {
  const componentOf = (old: ConfigRecord, document: ConfigRecord, configKey: string): EffectiveComponent => {
    const image = textAt(old, 'image') ?? textAt(document, 'image');
    return {
      args: { ...argsOf(old), ...argsOf(document) },
      config: { ...mapAt(old, configKey), ...mapAt(document, 'config') },
      image,
    };
  };
  const cluster = mapAt(legacy, 'cluster');

  return {
    kubelet: componentOf(mapAt(legacy, 'machine', 'kubelet'), one('KubeletConfig'), 'extraConfig'),
    apiServer: componentOf(mapAt(cluster, 'apiServer'), one('KubeAPIServerConfig'), 'config'),
    controllerManager: componentOf(mapAt(cluster, 'controllerManager'), one('KubeControllerManagerConfig'), 'config'),
    scheduler: componentOf(mapAt(cluster, 'scheduler'), one('KubeSchedulerConfig'), 'config'),
    proxy: componentOf(mapAt(cluster, 'proxy'), one('KubeProxyConfig'), 'config'),
  };
}

function argsOf(value: ConfigRecord): EffectiveComponent['args'] {
  return Object.fromEntries(
    Object.entries(mapAt(value, 'extraArgs')).map(([name, argumentValue]) => [
      name,
      (Array.isArray(argumentValue) ? argumentValue : [argumentValue]).map(String),
    ]),
  );
}

/** The service subnets. The API server's `service-cluster-ip-range` argument overrides `serviceSubnets`. */
function effectiveServiceSubnets(
  { legacy, one }: ConfigDocuments,
  parts: EffectiveKubernetes['parts'],
): readonly string[] {
  const rangeArgument = parts.apiServer.args['service-cluster-ip-range']?.at(-1);
  if (rangeArgument !== undefined) return rangeArgument.split(',').map((text) => text.trim());
  return firstNonEmpty(
    textsAt(legacy, 'cluster', 'network', 'serviceSubnets'),
    textsAt(one('KubeNetworkConfig'), 'serviceSubnets'),
  );
}

/**
 * Up to 1.13 Talos deploys flannel by default. From 1.14 on, a config with neither `KubeFlannelCNIConfig` nor the older `cluster.network` has
 * no built-in CNI.
 */
function cniOf({ legacy, has, all }: ConfigDocuments): EffectiveCni {
  if (has('KubeFlannelCNIConfig')) return { kind: 'flannel' };

  const name = textAt(legacy, 'cluster', 'network', 'cni', 'name');
  const isOld = isRecord(valueAt(legacy, 'cluster', 'network')) || !has('KubeClusterConfig');
  if (isOld && (name === undefined || name === '' || name === 'flannel')) return { kind: 'flannel' };

  const urls =
    name === 'custom'
      ? textsAt(legacy, 'cluster', 'network', 'cni', 'urls')
      : all('KubeExternalManifestConfig')
          .filter((document) => textAt(document, 'name')?.includes('cni') === true)
          .flatMap((document) => textAt(document, 'url') ?? []);

  return urls.length > 0 ? { kind: 'custom', urls } : { kind: 'none' };
}

/** Without a port in the document, flannel uses the backend's default. */
function flannelPortOf({ backendType, backendPort }: ConfigRecord): number | undefined {
  if (backendType === undefined) return 4789;

  const own = new Map([
    ['vxlan', 8472],
    ['udp', 8285],
    ['wireguard', 51_820],
  ]).get(String(backendType));

  return own === undefined ? undefined : Number(backendPort) || own;
}

function apiAccessSettings({ has, all }: ConfigDocuments, { args }: EffectiveComponent): EffectiveKubernetes['access'] {
  if (!has('KubeAPIServerConfig')) return undefined;
  const isByMode = Object.keys(args).some((name) => /^authorization-(mode$|webhook-)/.test(name));
  const authorizers = all('KubeAuthorizerConfig').flatMap((document) => textAt(document, 'type') ?? []);
  return { hasAuthentication: has('KubeAuthenticationConfig'), authorizers: isByMode ? ['Node', 'RBAC'] : authorizers };
}

function nodeMaskOf(network: ConfigRecord, { args }: EffectiveComponent): EffectiveKubernetes['nodeMask'] {
  const numberOf = (...candidates: readonly unknown[]): number | undefined =>
    candidates.map(Number).find((value) => Number.isInteger(value) && value > 0);
  const both = args['node-cidr-mask-size']?.at(-1);
  const ipv4 = numberOf(args['node-cidr-mask-size-ipv4']?.at(-1), both, network['nodeCIDRMaskSizeIPv4']);
  const ipv6 = numberOf(args['node-cidr-mask-size-ipv6']?.at(-1), both, network['nodeCIDRMaskSizeIPv6']);
  return { ipv4, ipv6 };
}

function firstNonEmpty(...lists: readonly (readonly string[])[]): readonly string[] {
  return lists.find((list) => list.length > 0) ?? [];
}

function textMap(words: ConfigRecord): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(words).flatMap(([key, value]) => (typeof value === 'string' ? [[key, value]] : [])),
  );
}
