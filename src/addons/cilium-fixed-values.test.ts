import { expect, test } from 'vitest';
import { fixedValueChanges } from './cilium-fixed-values.ts';

test.each([
  ['ipam', 'kubernetes', 'cluster-pool', ['ipam.mode']],
  ['ipam', 'cluster-pool', 'multi-pool', []],
  ['cluster-pool-ipv4-cidr', '10.1.0.0/16', '10.2.0.0/16', ['ipam.operator.clusterPoolIPv4PodCIDRList']],
  ['cluster-pool-ipv4-cidr', '10.1.0.0/16', '10.1.0.0/16 10.2.0.0/16', []],
  ['datapath-mode', 'veth', 'netkit', ['bpf.datapathMode']],
  ['datapath-mode', undefined, 'veth', []],
  ['debug', 'false', 'true', []],
])('%s from %s to %s', (key, from, to, values) => {
  const changes = fixedValueChanges({ data: { [key]: from } }, { data: { [key]: to } });

  expect(changes.map(({ value }) => value)).toEqual(values);
});
