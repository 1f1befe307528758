import { stringify } from 'yaml';
import { withAddressFilters } from '../../src/render/address-pin.ts';
import { configValues } from '../../src/talos/config-values.ts';

/** A config as releases up to 0.9.0 have sent it: the kubelet and etcd are not pinned to the node's address. */
export function withoutPin(config: string): string {
  return withAddressFilters(configValues(config) ?? [], { kubelet: [], etcd: [] })
    .map((document) => stringify(document))
    .join('---\n');
}
