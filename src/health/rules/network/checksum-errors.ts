import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { thenApply } from '../../remedy.ts';

export const checksumErrors: Rule = {
  id: 'checksum-errors',
  component: 'peers',
  reads: ['connections'],
  title: 'TCP packets arrive with wrong checksums',
  why: 'With virtio and VXLAN, checksum offload leaves inner packets incomplete. TCP between pods on different nodes fails, while ping works and all Nodes are Ready.',
  settings: ['EthernetConfig.features'],
  remedy: ["Switch `tx-checksum-ip-generic` off for the nodes' links with an EthernetConfig patch", thenApply(), '.'],
  find: onNodes(
    ({ checksumErrors = 0 }) =>
      checksumErrors >= 3 && { evidence: [`InCsumErrors rose by ${checksumErrors} within a few seconds`] },
  ),
};
