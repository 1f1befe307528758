/** Cilium's two kinds of host routing. CoreDNS reaches Talos' host DNS only with the legacy kind, which some of Cilium's features refuse. */
import type { Fields } from '../base/record.ts';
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
