/** The values that Cilium's documentation says not to change on a running cluster. They are compared in its ConfigMap, so a default counts too. */
import type { Fields } from '../base/record.ts';
import { map, text } from '../kubernetes/objects.ts';

export interface FixedValueChange {
  /** The name of the chart's value. */
  readonly value: string;
  /** `restart` if the change works once every pod has been created again. */
  readonly needs: 'restart' | 'rebuild';
}

type IsChanged = (from: string, to: string) => boolean;

const differs: IsChanged = (from, to) => from !== to;
const losesRange: IsChanged = (from, to) => from.split(' ').some((range) => !to.split(' ').includes(range));

const FIXED: readonly (readonly [key: string, FixedValueChange, IsChanged])[] = [
  [
    'ipam',
    { value: 'ipam.mode', needs: 'rebuild' },
    (from, to) => from !== to && `${from} ${to}` !== 'cluster-pool multi-pool',
  ],
  ['cluster-pool-ipv4-cidr', { value: 'ipam.operator.clusterPoolIPv4PodCIDRList', needs: 'rebuild' }, losesRange],
  ['cluster-pool-ipv4-mask-size', { value: 'ipam.operator.clusterPoolIPv4MaskSize', needs: 'rebuild' }, differs],
  ['max-connected-clusters', { value: 'clustermesh.maxConnectedClusters', needs: 'rebuild' }, differs],
  ['datapath-mode', { value: 'bpf.datapathMode', needs: 'restart' }, differs],
  ['enable-ipv4-big-tcp', { value: 'enableIPv4BIGTCP', needs: 'restart' }, differs],
  ['enable-ipv6-big-tcp', { value: 'enableIPv6BIGTCP', needs: 'restart' }, differs],
  ['enable-bbr', { value: 'bandwidthManager.bbr', needs: 'restart' }, differs],
];

/** `live` and `wanted` are the ConfigMap `cilium-config`. */
export function fixedValueChanges(live: Fields, wanted: Fields): readonly FixedValueChange[] {
  return FIXED.flatMap(([key, change, isChanged]) => {
    const from = text(map(live, 'data'), key);
    const to = text(map(wanted, 'data'), key);

    return from !== undefined && to !== undefined && isChanged(from, to) ? change : [];
  });
}
