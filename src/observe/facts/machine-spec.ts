/** What it takes to find a machine and to let it take its turn. A node of the file has it; so has a machine of the cluster that the file lacks. */
import type { Cluster, NodeSpec } from '../../spec/model.ts';

export type MachineSpec = Pick<
  NodeSpec,
  'name' | 'role' | 'identity' | 'platform' | 'proxmox' | 'dnsName' | 'rebootMode'
> & {
  readonly address: { readonly kind: 'dhcp' } | { readonly kind: 'static' | 'reserved'; readonly ip: string };
};

/** The machines that a run works with: the nodes of the file, and others that it has to count or to take out. */
export interface Fleet extends Pick<Cluster, 'name' | 'limits'> {
  readonly nodes: readonly MachineSpec[];
}
