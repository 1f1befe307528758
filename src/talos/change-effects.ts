/**
 * Classifies how a config change takes effect on a running machine, per Talos minor. Sources: siderolabs/talos `CanApplyImmediate`
 * (v1alpha1_runtime.go), and the controller that reads each field (internal/app/machined/pkg/controllers).
 */
import { isAtLeastMinor } from '../catalog/version.ts';

export interface ChangeEffect {
  readonly kind: EffectKind;
  /** The services and static pods that a `restart` affects. Control-plane components do not exist on workers. */
  readonly services?: readonly string[];
  /** The reason for `never`, phrased to follow "because". */
  readonly why?: string;
}

export type EffectKind =
  /** Applies immediately, without restarts. */
  | 'live'
  | 'restart'
  /** Applies immediately, and may cut off the machine. */
  | 'network'
  | 'reboot'
  /** Volumes are created, grown and recreated by their own rules. */
  | 'volumes'
  /** Applies at the next upgrade or install, because only the installer reads the setting. */
  | 'installer'
  /** Applies with a Kubernetes upgrade: component versions, and objects that Talos deploys. */
  | 'kubernetes'
  /** Applies only after a reset. */
  | 'reset'
  | 'never'
  /** A document or field that is newer than this program. */
  | 'unknown';

export interface ConfigFieldChange {
  /** `v1alpha1` for the document without a kind, else `Kind` or `Kind/name`. */
  readonly document: string;
  /** `machine.sysctls.vm.max_map_count`; empty for a whole document. */
  readonly path: string;
  readonly change: 'added' | 'removed' | 'changed';
  /** The new value, as text. */
  readonly to?: string;
}

/** `talos` is the version that the machine runs. */
export function effectOf({ document, path, change, to }: ConfigFieldChange, talos: string): ChangeEffect {
  const [kind = '', name = ''] = document.split('/', 2);
  if (kind === 'ExtensionServiceConfig') return restart(`ext-${name}`);
  if (kind === 'v1alpha1' && change === 'added' && narrowsEtcd(path, to)) return NETWORK;
  // A module that is loaded stays until the next boot.
  if (change === 'removed' && (kind === 'KernelModuleConfig' || isWithin(path, 'machine.kernel.modules')))
    return REBOOT;
  // Talos deletes the file, and the image's own returns only at a boot. Until then, the kubelet cannot start (system/services/kubelet.go).
  if (change === 'removed' && document === 'EtcFileConfig/nfsmount.conf' && path === '') return REBOOT;
  const rule = ruleOf({ document, path });
  return rule === undefined ? { kind: 'unknown' } : effectForVersion(rule[1], talos);
}

type Setting = Pick<ConfigFieldChange, 'document' | 'path'>;

function ruleOf(setting: Setting): Rule | undefined {
  const rules = setting.document === 'v1alpha1' ? LEGACY : DOCUMENTS;
  return rules.find(([pattern]) => isWithin(rulePath(setting), pattern));
}

/** The pattern of the row that decides a setting's effect. */
export function rowOf(setting: Setting): string | undefined {
  return ruleOf(setting)?.[0];
}

/** The patterns of the rows that promise an effect without a reboot. */
export function rowsWithoutReboot(talos: string): readonly string[] {
  return [...LEGACY, ...DOCUMENTS]
    .filter(([, effect]) => ['live', 'restart', 'network'].includes(effectForVersion(effect, talos).kind))
    .map(([pattern]) => pattern);
}

/** What can remember a setting after the config has changed it. `aftereffects/memories.ts` says what each one keeps. */
export type Memory = keyof typeof REMEMBERED_BY;

const REMEMBERED_BY = {
  kernel: ['machine.sysctls', 'machine.sysfs', 'SysctlConfig', 'SysfsConfig'],
  module: ['machine.kernel', 'KernelModuleConfig'],
  link: ['machine.network.interfaces', 'LinkConfig', 'BondConfig', 'BridgeConfig', 'VLANConfig', 'WireguardConfig'],
  card: ['EthernetConfig'],
  udev: ['machine.udev', 'UdevRulesConfig'],
  etcFile: ['EtcFileConfig'],
  podResolver: [
    'machine.features.hostDNS',
    'machine.network.nameservers',
    'machine.network.searchDomains',
    'ResolverConfig',
  ],
  kubelet: ['machine.kubelet', 'KubeletConfig'],
  containers: ['machine.baseRuntimeSpecOverrides', 'CRIBaseRuntimeSpecConfig'],
} as const;

export function isRememberedBy(memory: Memory, setting: Setting): boolean {
  return REMEMBERED_BY[memory].some((pattern) => isWithin(rulePath(setting), pattern));
}

/**
 * etcd advertises a new address at once (etcd/advertised_peer.go), but keeps listening on the subnets it started with, or everywhere if there
 * were none. So just two changes work without a reboot: setting the list for the first time, and adding an exclusion.
 */
function narrowsEtcd(path: string, to = ''): boolean {
  const list = 'cluster.etcd.advertisedSubnets';
  return path === list || (path.startsWith(`${list}[`) && to.startsWith('!'));
}

/**
 * The component that can confirm a live change: the kernel for its parameters, the Node for labels, annotations and taints. For other
 * settings, Ichor only knows that the node accepted them.
 */
export function confirmingComponent(difference: Omit<ConfigFieldChange, 'change'>): 'kernel' | 'node' | undefined {
  const isOneOf = (patterns: readonly string[]): boolean =>
    patterns.some((pattern) => isWithin(rulePath(difference), pattern));
  if (isRememberedBy('kernel', difference)) return 'kernel';
  return isOneOf(NODE_KEYS) ? 'node' : undefined;
}

const NODE_KEYS = [
  'machine.nodeLabels',
  'machine.nodeAnnotations',
  'machine.nodeTaints',
  'KubeNodeConfig.labels',
  'KubeNodeConfig.annotations',
  'KubeNodeConfig.taints',
];

/**
 * True for a setting whose restart leaves etcd, all pods and the node's address alone: those of the kubelet, and registry logins. Talos stops
 * `cri` without the services that depend on it (cri/service.go). Other settings of containerd do not count, since a wrong one keeps it down.
 */
export function restartsWithoutOutage(
  difference: Omit<ConfigFieldChange, 'change'>,
  effect: ChangeEffect | undefined,
): boolean {
  const [services, path] = [effect?.services?.join(), rulePath(difference)];
  if (services === 'kubelet') return !/\.(nodeIP|node-ip)\b/.test(path);
  return services === 'cri' && ['machine.registries', 'RegistryAuthConfig'].some((one) => isWithin(path, one));
}

/** The path in the form that rule patterns use. */
function rulePath({ document, path }: Omit<ConfigFieldChange, 'change'>): string {
  const [kind = ''] = document.split('/', 1);
  return kind === 'v1alpha1' ? path : path === '' ? kind : `${kind}.${path}`;
}

/** A short description for the user. */
export function effectText({ kind, services = [], why }: ChangeEffect): string {
  switch (kind) {
    case 'live':
      return 'live';
    case 'restart':
      return `restarts ${services.join(', ')}`;
    case 'network':
      return 'changes its network';
    case 'reboot':
      return 'needs a reboot';
    case 'volumes':
      return 'changes its volumes';
    case 'installer':
      return 'with its next upgrade';
    case 'kubernetes':
      return 'with an upgrade of Kubernetes, or on request';
    case 'reset':
      return 'needs a reset';
    case 'never':
      return why === undefined ? 'not on a running node' : `not on a running node: ${why}`;
    case 'unknown':
      return 'effect unknown';
  }
}

type ByMinor = ChangeEffect | { readonly before: ChangeEffect; readonly since: string; readonly after: ChangeEffect };
/** The first pattern that matches the path or one of its parents wins. `*` matches anything. */
type Rule = readonly [pattern: string, effect: ByMinor];

const LIVE: ChangeEffect = { kind: 'live' };
const REBOOT: ChangeEffect = { kind: 'reboot' };
const NETWORK: ChangeEffect = { kind: 'network' };
const KUBERNETES: ChangeEffect = { kind: 'kubernetes' };
const INSTALLER: ChangeEffect = { kind: 'installer' };
const RESET: ChangeEffect = { kind: 'reset' };
const VOLUMES: ChangeEffect = { kind: 'volumes' };
// Saved plans hash these reasons as part of the config fact, so rewording one makes such a plan stale.
const KEYS = never('a key of the cluster is replaced step by step on all nodes, by a rotation');
const RANGES = never('pods, Services and cluster DNS keep the ranges and the domain that they were made with');
const NAME = never('Kubernetes knows the node by its name, and would get a second one');
const IDENTITY = never('it tells this cluster from others');

const API_SERVER = restart('kube-apiserver');
const MANAGER = restart('kube-controller-manager');
/** A scheduler change also restarts the API server, whose pod records the version of the scheduler's config (k8s/render_config_static_pods.go). */
const SCHEDULER = restart('kube-apiserver', 'kube-scheduler');
const KUBELET = restart('kubelet');
const COMPONENTS = restart('kube-apiserver', 'kube-controller-manager', 'kube-scheduler');
/** The components that reach the API through the endpoint or KubePrism. */
const CLIENTS = restart('kubelet', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler');
/** containerd changes need a reboot before Talos 1.14. From 1.14 on, a controller restarts containerd while pods keep running (cri/service.go). */
const CONTAINERD: ByMinor = { before: REBOOT, since: '1.14', after: restart('cri') };

const LEGACY: readonly Rule[] = [
  ['debug', LIVE],
  ['persist', REBOOT],
  ['version', REBOOT],
  ['machine.type', RESET],
  ['machine.token', KEYS],
  ['machine.ca', KEYS],
  ['machine.acceptedCAs', LIVE],
  ['machine.certSANs', LIVE],
  ['machine.controlPlane.controllerManager', MANAGER],
  ['machine.controlPlane.scheduler', SCHEDULER],
  ['machine.controlPlane', COMPONENTS],
  ['machine.kubelet.image', KUBERNETES],
  ['machine.kubelet.registerWithFQDN', NAME],
  ['machine.kubelet', KUBELET],
  ['machine.pods', LIVE],
  ['machine.network.hostname', NAME],
  ['machine.network.extraHostEntries', LIVE],
  ['machine.network', NETWORK],
  ['machine.disks', REBOOT],
  ['machine.install.disk', RESET],
  ['machine.install.diskSelector', RESET],
  ['machine.install', INSTALLER],
  ['machine.files', REBOOT],
  ['machine.env', REBOOT],
  ['machine.time', LIVE],
  ['machine.sysctls', LIVE],
  ['machine.sysfs', LIVE],
  ['machine.registries.config.*.auth', CONTAINERD],
  ['machine.registries', LIVE],
  ['machine.systemDiskEncryption', RESET],
  ['machine.features.stableHostname', NAME],
  ['machine.features.kubernetesTalosAPIAccess', LIVE],
  ['machine.features.kubePrism', CLIENTS],
  ['machine.features.hostDNS', LIVE],
  ['machine.features.imageCache', LIVE],
  // A different sort order may change the node's primary address.
  ['machine.features.nodeAddressSortAlgorithm', NETWORK],
  ['machine.features', REBOOT],
  ['machine.udev', { before: REBOOT, since: '1.14', after: LIVE }],
  ['machine.baseRuntimeSpecOverrides', CONTAINERD],
  ['machine.logging', LIVE],
  ['machine.kernel', LIVE],
  ['machine.seccompProfiles', LIVE],
  ['machine.nodeLabels', LIVE],
  ['machine.nodeAnnotations', LIVE],
  ['machine.nodeTaints', LIVE],
  ['cluster.id', IDENTITY],
  ['cluster.secret', IDENTITY],
  ['cluster.controlPlane', CLIENTS],
  ['cluster.clusterName', COMPONENTS],
  ['cluster.network.cni', KUBERNETES],
  ['cluster.network', RANGES],
  ['cluster.token', KEYS],
  ['cluster.aescbcEncryptionSecret', KEYS],
  ['cluster.secretboxEncryptionSecret', KEYS],
  ['cluster.ca', KEYS],
  ['cluster.acceptedCAs', CLIENTS],
  ['cluster.aggregatorCA', KEYS],
  ['cluster.serviceAccount', KEYS],
  ['cluster.apiServer.image', KUBERNETES],
  ['cluster.apiServer', API_SERVER],
  ['cluster.controllerManager.image', KUBERNETES],
  ['cluster.controllerManager', MANAGER],
  ['cluster.scheduler.image', KUBERNETES],
  ['cluster.scheduler', SCHEDULER],
  ['cluster.proxy', KUBERNETES],
  ['cluster.coreDNS', KUBERNETES],
  ['cluster.discovery', LIVE],
  ['cluster.etcd.ca', KEYS],

  // Talos starts etcd at boot and does not restart it for config changes (etcd/spec.go).
  ['cluster.etcd', REBOOT],
  ['cluster.externalCloudProvider.manifests', KUBERNETES],
  ['cluster.externalCloudProvider', restart('kubelet', 'kube-apiserver', 'kube-controller-manager')],
  ['cluster.extraManifests', KUBERNETES],
  ['cluster.extraManifestHeaders', KUBERNETES],
  ['cluster.inlineManifests', KUBERNETES],
  ['cluster.adminKubeconfig', LIVE],
  // The kubelet registers its Node with the taint (k8s/kubelet_spec.go).
  ['cluster.allowSchedulingOnControlPlanes', KUBELET],
  ['cluster.allowSchedulingOnMasters', KUBELET],
];

/** Talos accepts any document without a reboot. Either a controller applies it, or the next boot does. */
const DOCUMENTS: readonly Rule[] = [
  ...rulesFor(LIVE, [
    'SysctlConfig',
    'SysfsConfig',
    'KernelModuleConfig',
    'TimeSyncConfig',
    'EventSinkConfig',
    'KmsgLogConfig',
    'WatchdogTimerConfig',
    'TrustedRootsConfig',
    'OOMConfig',
    'TCPProbeConfig',
    'HTTPProbeConfig',
    'PCIDriverRebindConfig',
    'DiscoveryServiceConfig',
    'ImageVerificationConfig',
    'ImageCacheConfig',
    'FilesystemTrimConfig',
    'FilesystemScrubConfig',
    'EtcFileConfig',
    'UdevRulesConfig',
    'ContainerConfig',
    'StaticHostConfig',
    'ZswapConfig',
    'RegistryMirrorConfig',
    'RegistryTLSConfig',
    'KubeStaticPodConfig',
    'KubeTalosAPIAccessConfig',
  ]),
  ...rulesFor(NETWORK, [
    'LinkConfig',
    'BondConfig',
    'BridgeConfig',
    'VLANConfig',
    'DummyLinkConfig',
    'WireguardConfig',
    'VRFConfig',
    'VethConfig',
    'DHCPv4Config',
    'DHCPv6Config',
    'LinkAliasConfig',
    'EthernetConfig',
    'BlackholeRouteConfig',
    'RoutingRuleConfig',
    'BGPInstanceConfig',
    'Layer2VIPConfig',
    'HCloudVIPConfig',
    'ResolverConfig',
    'NetworkDefaultActionConfig',
    'NetworkRuleConfig',
    'KubeSpanConfig',
    'KubeSpanEndpointsConfig',
    'SideroLinkConfig',
  ]),
  ...rulesFor(VOLUMES, [
    'VolumeConfig',
    'UserVolumeConfig',
    'RawVolumeConfig',
    'SwapVolumeConfig',
    'ExistingVolumeConfig',
    'ExternalVolumeConfig',
    'LVMVolumeGroupConfig',
    'LVMLogicalVolumeConfig',
    'RAIDArrayConfig',
  ]),
  // These need a reboot, because running services keep their original environment.
  ...rulesFor(REBOOT, ['EnvironmentConfig', 'SecurityProfileConfig']),
  ...rulesFor(CONTAINERD, ['RegistryAuthConfig', 'CRICustomizationConfig', 'CRIBaseRuntimeSpecConfig']),
  ['UnattendedInstallConfig.provisioning.diskSelector', RESET],
  ['UnattendedInstallConfig', INSTALLER],
  ['HostnameConfig', NAME],
  ['DiscoveryIdentityConfig', IDENTITY],
  ...rulesFor(KUBERNETES, [
    'KubeletConfig.image',
    'KubeAPIServerConfig.image',
    'KubeControllerManagerConfig.image',
    'KubeSchedulerConfig.image',
    'KubeProxyConfig',
    'KubeFlannelCNIConfig',
    'KubeCoreDNSConfig',
    'KubeExternalManifestConfig',
    'KubeInlineManifestConfig',
  ]),
  ...rulesFor(CLIENTS, [
    'KubeAPIServerCAConfig.acceptedCAs',
    'KubeClusterConfig.endpoint',
    'KubePrismConfig',
    'KubeAPIServerConfig.apiPort',
  ]),
  ...rulesFor(API_SERVER, ['KubeServiceAccountConfig.issuer.issuerURL', 'KubeServiceAccountConfig.accepted']),
  ...rulesFor(KEYS, [
    'KubeAPIServerCAConfig',
    'KubeAggregatorCAConfig',
    'KubeServiceAccountConfig',
    'KubeEtcdEncryptionConfig',
  ]),
  ...rulesFor(API_SERVER, [
    'KubeAPIServerConfig',
    'KubeAdmissionControlConfig',
    'KubeAuditPolicyConfig',
    'KubeAuthenticationConfig',
    'KubeAuthorizerConfig',
  ]),
  ['KubeControllerManagerConfig', MANAGER],
  ['KubeSchedulerConfig', SCHEDULER],
  ['KubeClusterConfig', COMPONENTS],
  ['KubeNetworkConfig', RANGES],
  ['KubeNodeConfig.registerWithFQDN', NAME],
  ['KubeNodeConfig.labels', LIVE],
  ['KubeNodeConfig.annotations', LIVE],
  ...rulesFor(KUBELET, ['KubeNodeConfig', 'KubeletConfig', 'KubeCredentialProviderConfig']),
];

function rulesFor(effect: ByMinor, patterns: readonly string[]): readonly Rule[] {
  return patterns.map((pattern) => [pattern, effect]);
}

function restart(...services: readonly string[]): ChangeEffect {
  return { kind: 'restart', services };
}

function never(why: string): ChangeEffect {
  return { kind: 'never', why };
}

function effectForVersion(effect: ByMinor, talos: string): ChangeEffect {
  if ('kind' in effect) return effect;
  return isAtLeastMinor(talos, effect.since) ? effect.after : effect.before;
}

function isWithin(place: string, pattern: string): boolean {
  const [start = '', end] = pattern.split('*', 2);
  if (end !== undefined) return place.startsWith(start) && `${place}.`.includes(`${end}.`, start.length);
  return place === pattern || place.startsWith(`${pattern}.`) || place.startsWith(`${pattern}[`);
}
