/** The settings that several rules suspect, as the spellings that the table of settings has for them. */
import type { SettingPattern } from '../rule.ts';
import * as controlPlane from '../../talos/settings/rows/control-plane.ts';
import * as host from '../../talos/settings/rows/host.ts';
import * as kubelet from '../../talos/settings/rows/kubelet.ts';
import * as manifests from '../../talos/settings/rows/manifests.ts';
import * as network from '../../talos/settings/rows/network.ts';
import * as registries from '../../talos/settings/rows/registries.ts';
import { anyOf, fieldsBelow } from '../../talos/settings/setting.ts';

type Paths = readonly string[];

export function ifQuoted(...paths: Paths): readonly SettingPattern[] {
  return paths.map((quoted) => ({ quoted }));
}

export function sysctls(...names: Paths): Paths {
  return host.sysctls(...names).spellings;
}

export function kubeletArgs(...names: Paths): Paths {
  return kubelet.kubeletArguments(...names).spellings;
}

export function kubeletConfig(...names: Paths): Paths {
  return kubelet.kubeletFields(...names).spellings;
}

export function apiServerArgs(...names: Paths): Paths {
  return controlPlane.apiServerArguments(...names).spellings;
}

export function linkSettings(key: string): Paths {
  return fieldsBelow(network.LINKS, key).spellings;
}

export function taintSettings(keys: Paths): readonly SettingPattern[] {
  return [...fieldsBelow(kubelet.NODE_TAINTS, ...keys).spellings, ...ifQuoted(...kubeletConfig('registerWithTaints'))];
}

export const KUBELET_OPTIONS: Paths = anyOf(kubelet.KUBELET_ARGUMENTS, kubelet.KUBELET_CONFIG).spellings;
export const KUBELET: Paths = [
  ...KUBELET_OPTIONS,
  ...anyOf(kubelet.KUBELET_MOUNTS, kubelet.CREDENTIAL_PROVIDERS).spellings,
];
export const NODE_IP: Paths = kubelet.NODE_IP.spellings;

export const API_SERVER: Paths = controlPlane.API_SERVER.spellings;
export const CONTROLLER_MANAGER: Paths = controlPlane.CONTROLLER_MANAGER.spellings;
export const SCHEDULER: Paths = controlPlane.SCHEDULER.spellings;

/** The settings of the static pods that these messages name. */
export function staticPodSettings(messages: Paths): Paths {
  const parts = { apiserver: API_SERVER, 'controller-manager': CONTROLLER_MANAGER, scheduler: SCHEDULER };
  return Object.entries(parts).flatMap(([name, paths]) =>
    messages.some((message) => message.startsWith(`kube-${name}`)) ? paths : [],
  );
}

export const ETCD_ARGS: Paths = controlPlane.ETCD_ARGUMENTS.spellings;
export const ETCD_QUOTA: Paths = fieldsBelow(controlPlane.ETCD_ARGUMENTS, 'quota-backend-bytes').spellings;
export const ETCD_SUBNETS: Paths = controlPlane.ETCD_SUBNETS.spellings;

export const FIREWALL: Paths = network.FIREWALL.spellings;
export const NAME_SERVERS: Paths = network.NAME_SERVERS.spellings;
export const HOST_DNS: Paths = network.HOST_DNS.spellings;
export const VIP: Paths = network.VIP.spellings;
export const KUBESPAN: Paths = network.KUBESPAN.spellings;
export const HOST_ENTRIES: Paths = network.HOST_ENTRIES.spellings;

export const TIME: Paths = host.TIME.spellings;
export const KERNEL_MODULES: Paths = host.KERNEL_MODULES.spellings;
export const MIRRORS: Paths = registries.MIRRORS.spellings;

export const IMAGES: readonly SettingPattern[] = ifQuoted(
  ...anyOf(kubelet.KUBELET_IMAGE, controlPlane.CONTROL_PLANE_IMAGES).spellings,
  ...fieldsBelow(anyOf(controlPlane.ETCD, manifests.KUBE_PROXY, manifests.CORE_DNS), 'image').spellings,
);

export const INLINE_MANIFESTS: Paths = manifests.INLINE_MANIFESTS.spellings;
export const EXTRA_MANIFESTS: Paths = manifests.EXTRA_MANIFESTS.spellings;

/** The kinds of objects that decide how a pod runs. */
export const POD_OBJECTS: Paths = ['Deployment', 'DaemonSet', 'StatefulSet', 'ConfigMap'];
export const WORKLOAD_OBJECTS: Paths = ['Deployment', 'DaemonSet', 'StatefulSet'];
