/** Cilium's two kinds of host routing. CoreDNS reaches Talos' host DNS only with the legacy kind, which some of Cilium's features refuse. */
import type { Fields } from '../base/record.ts';
import { isAtLeastMinor } from '../catalog/version.ts';
import { valueAt } from '../talos/effective/accessors.ts';

/** Names a value beside which the agent exits if `bpf.hostLegacyRouting` is true. */
export function valueNeedingBpfRouting(values: Fields): string | undefined {
  const textOf = (name: string): string => String(valueAt(values, ...name.split('.')));
  const isOn = (name: string): boolean => textOf(name) === 'true';
  // The chart passes `bbr` on only with the manager.
  if (isOn('bandwidthManager.enabled') && isOn('bandwidthManager.bbr')) return 'bandwidthManager.bbr';
  if (textOf('bpf.datapathMode').startsWith('netkit')) return 'bpf.datapathMode';
  return ['enableIPv4BIGTCP', 'enableIPv6BIGTCP'].find(isOn);
}

/** From 1.21 on, eBPF masquerading is on by default, and eBPF host routing is off (cilium/cilium#47631). A range counts by its first minor. */
export function hasLegacyRoutingByDefault(version = ''): boolean {
  const minor = /^\D*(\d+\.\d+)/.exec(version)?.[1];
  return minor !== undefined && isAtLeastMinor(minor, '1.21');
}

/** Names a value beside which the agent of this version exits, because `values` leave `bpf.hostLegacyRouting` to the default. */
export function valueLackingBpfRouting(values: Fields, version: string | undefined): string | undefined {
  const isUnset = (valueAt(values, 'bpf', 'hostLegacyRouting') ?? undefined) === undefined;
  return isUnset && hasLegacyRoutingByDefault(version) ? valueNeedingBpfRouting(values) : undefined;
}
