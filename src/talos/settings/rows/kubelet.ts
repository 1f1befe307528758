/** The settings of the kubelet, of its Node and of its static pods. */
import { KUBERNETES, LIVE, NEVER_NAME, RESTARTS_KUBELET } from '../effect.ts';
import type { Row } from '../row.ts';
import { anyOf, fieldsBelow, matchSettings, type SettingMatcher } from '../setting.ts';

export const KUBELET_FIELDS = matchSettings('machine.kubelet');
export const KUBELET_DOCUMENT = matchSettings('KubeletConfig');
export const KUBELET_IMAGE = matchSettings('machine.kubelet.image', 'KubeletConfig.image');
export const KUBELET_ARGUMENTS = matchSettings('machine.kubelet.extraArgs', 'KubeletConfig.extraArgs');
export const KUBELET_CONFIG = matchSettings('machine.kubelet.extraConfig', 'KubeletConfig.config');
export const KUBELET_MOUNTS = matchSettings('machine.kubelet.extraMounts');
export const CREDENTIAL_PROVIDERS = matchSettings(
  'machine.kubelet.credentialProviderConfig',
  'KubeCredentialProviderConfig',
);
export const NODE_IP = matchSettings('machine.kubelet.nodeIP', 'KubeNodeConfig.nodeIP');
export const REGISTER_WITH_FQDN = matchSettings('machine.kubelet.registerWithFQDN', 'KubeNodeConfig.registerWithFQDN');
export const NODE_LABELS = matchSettings('machine.nodeLabels', 'KubeNodeConfig.labels');
export const NODE_ANNOTATIONS = matchSettings('machine.nodeAnnotations', 'KubeNodeConfig.annotations');
export const NODE_TAINTS = matchSettings('machine.nodeTaints', 'KubeNodeConfig.taints');
export const SCHEDULING_ON_CONTROL_PLANES = matchSettings(
  'cluster.allowSchedulingOnControlPlanes',
  'cluster.allowSchedulingOnMasters',
);

/** The kubelet's arguments with these names. */
export function kubeletArguments(...names: readonly string[]): SettingMatcher {
  return fieldsBelow(KUBELET_ARGUMENTS, ...names);
}

/** These fields of the kubelet's own configuration. */
export function kubeletFields(...names: readonly string[]): SettingMatcher {
  return fieldsBelow(KUBELET_CONFIG, ...names);
}

/** Everything that chooses the address with which the kubelet registers. */
export const KUBELET_ADDRESS = anyOf(NODE_IP, kubeletArguments('node-ip'));

/** The taints that the kubelet sets only when it registers its Node. */
export const REGISTRATION_TAINTS = anyOf(kubeletFields('registerWithTaints'), kubeletArguments('register-with-taints'));

/** The name servers that pods get. */
export const CLUSTER_DNS = anyOf(
  fieldsBelow(anyOf(KUBELET_FIELDS, KUBELET_DOCUMENT, KUBELET_CONFIG), 'clusterDNS'),
  kubeletArguments('cluster-dns'),
);

export const STATIC_PODS = matchSettings('machine.pods', 'KubeStaticPodConfig');
const POD = matchSettings('machine.pods', 'KubeStaticPodConfig.pod');
const POD_CONTAINERS = fieldsBelow(POD, 'spec.containers', 'spec.initContainers');

export const POD_COMMANDS = fieldsBelow(POD_CONTAINERS, 'command', 'args');

export const KUBELET_ROWS: readonly Row[] = [
  {
    setting: anyOf(KUBELET_FIELDS, KUBELET_DOCUMENT),
    effect: RESTARTS_KUBELET,
    memory: 'kubelet',
    visibility: 'public',
  },
  { setting: KUBELET_IMAGE, effect: KUBERNETES },
  { setting: kubeletFields('staticPodURL', 'staticPodURLHeader'), visibility: 'text' },
  { setting: matchSettings('KubeCredentialProviderConfig'), effect: RESTARTS_KUBELET },
  // A provider gets its credentials as arguments or as variables.
  { setting: CREDENTIAL_PROVIDERS, visibility: 'text' },
  { setting: matchSettings('KubeCredentialProviderConfig.configFiles.name'), visibility: 'public' },
  { setting: matchSettings('KubeCredentialProviderConfig.configFiles.content'), visibility: 'secret' },

  { setting: matchSettings('KubeNodeConfig'), effect: RESTARTS_KUBELET, visibility: 'public' },
  { setting: REGISTER_WITH_FQDN, effect: NEVER_NAME },
  { setting: NODE_LABELS, effect: LIVE, readBack: 'labels', visibility: 'public' },
  { setting: NODE_ANNOTATIONS, effect: LIVE, readBack: 'annotations', visibility: 'public' },
  { setting: NODE_TAINTS, readBack: 'taints', visibility: 'public' },
  // Only the document's taints are a part of the kubelet's registration.
  { setting: matchSettings('machine.nodeTaints'), effect: LIVE },
  // The kubelet registers its Node with the taint (k8s/kubelet_spec.go).
  { setting: SCHEDULING_ON_CONTROL_PLANES, effect: RESTARTS_KUBELET, visibility: 'public' },

  { setting: STATIC_PODS, effect: LIVE, visibility: 'text' },
  {
    setting: fieldsBelow(
      POD,
      'apiVersion',
      'kind',
      'metadata.name',
      'metadata.namespace',
      'metadata.labels',
      'spec.dnsPolicy',
      'spec.hostAliases',
      'spec.priorityClassName',
      'spec.restartPolicy',
      'spec.securityContext',
      'spec.tolerations',
      'spec.volumes.name',
      'spec.volumes.hostPath',
    ),
    visibility: 'public',
  },
  {
    setting: fieldsBelow(
      POD_CONTAINERS,
      'name',
      'image',
      'imagePullPolicy',
      'env.name',
      'ports',
      'resources',
      'securityContext',
      'volumeMounts',
    ),
    visibility: 'public',
  },
];
