/** Says under which name Talos registers a node in Kubernetes. */
import { kubernetesNameOfHost, type KubernetesName } from '../base/kubernetes-name.ts';
import type { NodeSpec } from './model.ts';
import { patchedValues } from './patched.ts';

/** The host name without its domain, unless a patch sets `registerWithFQDN`. A host name from DHCP is taken to be the node's name. */
export function kubernetesNameOf(node: Pick<NodeSpec, 'name' | 'patches'>): KubernetesName {
  const values = patchedValues(node);
  const patched = (path: RegExp): string | undefined => values.findLast(({ keys }) => path.test(keys.join('.')))?.text;

  const hostname = /^[\w.-]+$/.exec(patched(/^(machine\.network\.)?hostname$/) ?? '')?.[0] ?? node.name;
  const hasDomain = patched(/^(machine\.kubelet\.)?registerWithFQDN$/) === 'true';

  return kubernetesNameOfHost(hostname, hasDomain);
}
