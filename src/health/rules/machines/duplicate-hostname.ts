import type { Rule } from '../../rule.ts';
import { onNodes, nodesWithSameValue } from '../../search.ts';
import { thenApply } from '../../remedy.ts';

export const duplicateHostname: Rule = {
  id: 'duplicate-hostname',
  component: 'machine',
  reads: ['observation'],
  title: 'Several machines have the same hostname',
  why: 'Their kubelets write to one Node, which then flips between them.',
  settings: ['machine.network.hostname', 'HostnameConfig'],
  remedy: ['Remove the patch or DHCP option that sets the hostname', thenApply(), '.'],
  find: onNodes((node, evidence) => ({
    involves: nodesWithSameValue(node, evidence, ({ facts }) => facts.identity?.hostname),
    evidence: nodesWithSameValue(node, evidence, ({ facts }) => facts.identity?.hostname).map(
      (twin) => `same hostname as ${twin}: ${node.facts.identity?.hostname}`,
    ),
  })),
};
