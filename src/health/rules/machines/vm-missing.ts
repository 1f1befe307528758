import type { Rule } from '../../rule.ts';
import { onAnyNode } from '../../search.ts';
import { cure } from '../../remedy.ts';

export const vmMissing: Rule = {
  id: 'vm-missing',
  component: 'machine',
  reads: ['observation'],
  title: 'The node has no VM in Proxmox',
  why: 'The VM was not created yet, or was deleted.',
  remedy: ['Run ', cure('ichor apply'), '.'],
  find: onAnyNode(
    ({ reached, facts: { virtualMachine: vm } }) =>
      reached.kind === 'unreachable' &&
      vm != null &&
      vm.kind !== 'there' && {
        summary: (nodes, isPlural) => `${nodes} ${isPlural ? 'have' : 'has'} no VM in Proxmox`,
        evidence: ['the Proxmox API does not list it'],
      },
  ),
};
