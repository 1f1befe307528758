/**
 * Defines the fields needed to find a machine and order changes to it. They cover both the file's nodes and cluster members missing from
 * the file.
 */
import type { Cluster, NodeSpec } from '../../spec/model.ts';

export type MachineSpec = Pick<
  NodeSpec,
  'name' | 'role' | 'identity' | 'platform' | 'proxmox' | 'dnsName' | 'rebootMode'
> & {
  readonly address: { readonly kind: 'dhcp' } | { readonly kind: 'static' | 'reserved'; readonly ip: string };
};

/** A fleet has the machines that a run works with: the file's nodes, and others that it must count or remove. */
export interface Fleet extends Pick<Cluster, 'name' | 'limits'> {
  readonly nodes: readonly MachineSpec[];
}
