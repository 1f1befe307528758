/** The name of a node's Node, and its label `kubernetes.io/hostname`. It can differ from the name in the cluster file. */
export type KubernetesName = string & { readonly brand: 'KubernetesName' };

/** For a name that Kubernetes itself has reported. */
export function asKubernetesName(name: string): KubernetesName {
  return name as KubernetesName;
}

/** Talos registers a machine without its domain, unless the kubelet has `registerWithFQDN`. */
export function kubernetesNameOfHost(hostname: string, keepsDomain = false): KubernetesName {
  return asKubernetesName((keepsDomain ? hostname : hostname.replace(/\..*/, '')).toLowerCase());
}
