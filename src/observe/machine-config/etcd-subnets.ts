/**
 * Decides whether a change of etcd's advertised subnets needs a reboot. It does only if etcd would advertise an address that it does not
 * listen on.
 */
import { passesSubnetFilter } from '../../spec/ip.ts';
import { staticAddresses } from '../../spec/node-address.ts';
import { configValues } from '../../talos/config-values.ts';
import { effectiveConfig } from '../../talos/effective/effective-config.ts';
import type { ConfigDifference } from './diff.ts';
import { ETCD_ADVERTISED_SUBNETS } from '../../talos/settings/rows/control-plane.ts';

interface SubnetChange {
  readonly running: string;
  readonly wanted: string;
  readonly addresses: (() => Promise<readonly string[]>) | undefined;
}

export async function withEtcdEffects(
  differences: readonly ConfigDifference[],
  { running, wanted, addresses }: SubnetChange,
): Promise<readonly ConfigDifference[]> {
  if (addresses === undefined || !differences.some(isEtcdSubnetChange)) return differences;

  const was = effectiveConfig(configValues(running) ?? []);
  const will = effectiveConfig(configValues(wanted) ?? []);
  const before = was.etcdSubnets;
  const after = will.etcdSubnets;
  const leaving = staticAddresses(was).filter((ip) => !staticAddresses(will).includes(ip));

  // A /32 or /128 address is a VIP, which moves between nodes.
  const own = (await addresses())
    .filter((cidr) => !/\/(32|128)$/.test(cidr))
    .map((cidr) => cidr.replace(/\/\d+$/, ''))
    .filter((ip) => after.length > 0 || !leaving.includes(ip));
  const advertised = own.filter((ip) => after.length === 0 || passesSubnetFilter(ip, after));
  if (advertised.length === 0 || !advertised.every((ip) => before.length === 0 || passesSubnetFilter(ip, before)))
    return differences;

  return differences.map((one) => (isEtcdSubnetChange(one) ? { ...one, effect: { kind: 'network' } } : one));
}

export function isEtcdSubnetChange(difference: ConfigDifference): boolean {
  return ETCD_ADVERTISED_SUBNETS.has(difference);
}
