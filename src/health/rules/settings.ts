/** The settings of the machine config that several rules share, each as a field of `v1alpha1` and as a document of later Talos versions. */
import type { SettingPattern } from '../rule.ts';

type Paths = readonly string[];

export function ifQuoted(...paths: Paths): readonly SettingPattern[] {
  return paths.map((quoted) => ({ quoted }));
}

export function sysctls(...names: Paths): Paths {
  return names.flatMap((name) => [`machine.sysctls.${name}`, `SysctlConfig.params.${name}`]);
}

export function kubeletArgs(...names: Paths): Paths {
  return names.flatMap((name) => [`machine.kubelet.extraArgs.${name}`, `KubeletConfig.extraArgs.${name}`]);
}

export function kubeletConfig(...names: Paths): Paths {
  return names.flatMap((name) => [`machine.kubelet.extraConfig.${name}`, `KubeletConfig.config.${name}`]);
}

export function apiServerArgs(...names: Paths): Paths {
  return names.flatMap((name) => [`cluster.apiServer.extraArgs.${name}`, `KubeAPIServerConfig.extraArgs.${name}`]);
}

export function linkSettings(key: string): Paths {
  const kinds = ['LinkConfig', 'BondConfig', 'BridgeConfig', 'VLANConfig'];
  return ['machine.network.interfaces', 'machine.network.interfaces.vlans', ...kinds].map((path) => `${path}.${key}`);
}

export function taintSettings(keys: Paths): readonly SettingPattern[] {
  return [
    ...keys.flatMap((key) => [`machine.nodeTaints.${key}`, `KubeNodeConfig.taints.${key}`]),
    ...ifQuoted(...kubeletConfig('registerWithTaints')),
  ];
}

export const KUBELET_OPTIONS: Paths = [
  'machine.kubelet.extraArgs',
  'machine.kubelet.extraConfig',
  'KubeletConfig.extraArgs',
  'KubeletConfig.config',
];
export const KUBELET: Paths = [
  ...KUBELET_OPTIONS,
  'machine.kubelet.extraMounts',
  'machine.kubelet.credentialProviderConfig',
  'KubeCredentialProviderConfig',
];
export const NODE_IP: Paths = ['machine.kubelet.nodeIP', 'KubeNodeConfig.nodeIP'];

export const API_SERVER: Paths = [
  'cluster.apiServer',
  'KubeAPIServerConfig',
  'KubeAdmissionControlConfig',
  'KubeAuditPolicyConfig',
  'KubeAuthenticationConfig',
  'KubeAuthorizerConfig',
];
export const CONTROLLER_MANAGER: Paths = [
  'cluster.controllerManager',
  'machine.controlPlane.controllerManager',
  'KubeControllerManagerConfig',
];
export const SCHEDULER: Paths = ['cluster.scheduler', 'machine.controlPlane.scheduler', 'KubeSchedulerConfig'];

/** The settings of the static pods that these messages name. */
export function staticPodSettings(messages: Paths): Paths {
  const parts = { apiserver: API_SERVER, 'controller-manager': CONTROLLER_MANAGER, scheduler: SCHEDULER };
  return Object.entries(parts).flatMap(([name, paths]) =>
    messages.some((message) => message.startsWith(`kube-${name}`)) ? paths : [],
  );
}

/** Ichor compares etcd's settings as fields, whichever form the node has. */
export const ETCD_ARGS: Paths = ['cluster.etcd.extraArgs'];
export const ETCD_QUOTA: Paths = ['cluster.etcd.extraArgs.quota-backend-bytes'];
export const ETCD_SUBNETS: Paths = ['cluster.etcd.advertisedSubnets', 'cluster.etcd.listenSubnets'];

export const FIREWALL: Paths = ['NetworkRuleConfig', 'NetworkDefaultActionConfig'];
export const NAME_SERVERS: Paths = ['machine.network.nameservers', 'ResolverConfig.nameservers'];
export const HOST_DNS: Paths = ['machine.features.hostDNS', 'ResolverConfig.hostDNS'];
export const TIME: Paths = ['machine.time', 'TimeSyncConfig'];
export const VIP: Paths = ['machine.network.interfaces.vip', 'Layer2VIPConfig'];
export const KUBESPAN: Paths = ['machine.network.kubespan', 'KubeSpanConfig'];
export const KERNEL_MODULES: Paths = ['machine.kernel.modules', 'KernelModuleConfig'];

export const MIRRORS: Paths = ['machine.registries.mirrors', 'RegistryMirrorConfig'];
export const HOST_ENTRIES: Paths = ['machine.network.extraHostEntries', 'StaticHostConfig'];
export const IMAGES: readonly SettingPattern[] = ifQuoted(
  ...['machine.kubelet', 'KubeletConfig', 'cluster.etcd'].map((part) => `${part}.image`),
  ...['apiServer', 'controllerManager', 'scheduler', 'proxy', 'coreDNS'].map((part) => `cluster.${part}.image`),
  ...['APIServer', 'ControllerManager', 'Scheduler', 'Proxy', 'CoreDNS'].map((part) => `Kube${part}Config.image`),
);

export const INLINE_MANIFESTS: Paths = ['cluster.inlineManifests', 'KubeInlineManifestConfig'];
export const EXTRA_MANIFESTS: Paths = [
  'cluster.extraManifests',
  'cluster.extraManifestHeaders',
  'KubeExternalManifestConfig',
];

/** The kinds of objects that decide how a pod runs. */
export const POD_OBJECTS: Paths = ['Deployment', 'DaemonSet', 'StatefulSet', 'ConfigMap'];
export const WORKLOAD_OBJECTS: Paths = ['Deployment', 'DaemonSet', 'StatefulSet'];
