/**
 * Where Cilium serves host ports. It does so as a part of its kube-proxy replacement, or through the portmap plugin (cilium/cilium,
 * Documentation/installation/cni-chaining-portmap.rst). The replacement answers at one address of each link, which is never the VIP, unless
 * `nodePort.addresses` names ranges (pkg/datapath/tables/node_address.go, getAddressesFromDevice).
 */
import type { Fields } from '../base/record.ts';
import { valueAt } from '../talos/effective/accessors.ts';
import { isInside } from './ip.ts';

/** What serves host ports with these chart values. `portmap` answers at every address of a node. */
export function hostPortServer(values: Fields): 'cilium' | 'portmap' | undefined {
  const textOf = (name: string): string => String(valueAt(values, ...name.split('.')));
  if (textOf('cni.chainingMode') === 'portmap') return 'portmap';
  // Up to 1.18, the parts of the replacement had their own switches.
  const hasParts = textOf('hostPort.enabled') === 'true' && textOf('nodePort.enabled') === 'true';
  return hasParts || ['true', 'strict'].includes(textOf('kubeProxyReplacement')) ? 'cilium' : undefined;
}

export function nodePortRanges(values: Fields): readonly string[] {
  return [valueAt(values, 'nodePort', 'addresses') ?? []]
    .flat()
    .flatMap((entry) => String(entry).split(/[\s,]+/))
    .filter(Boolean);
}

/** Those of `addresses` that `nodePort.addresses` leaves out. None if it is not set. */
export function addressesOutsideNodePorts(values: Fields, addresses: readonly string[]): readonly string[] {
  const ranges = nodePortRanges(values);
  return ranges.length === 0 ? [] : addresses.filter((ip) => !ranges.some((range) => isInside(ip, range)));
}
