import type { Rule } from '../../rule.ts';
import { onNodes, nodesWithSameValue } from '../../search.ts';

export const clonedMachine: Rule = {
  id: 'cloned-machine',
  component: 'machine',
  severity: 'warning',
  reads: ['observation'],
  title: 'Several machines have the same UUID',
  why: 'The machines are clones of one VM, or their firmware has no UUID of its own. Disk keys and cloud integrations identify a machine by its UUID.',
  remedy: 'Give each VM its own `smbios1` UUID. Create VMs from an image, never from an installed disk.',
  find: onNodes((node, evidence) => ({
    evidence: node.isContainer
      ? []
      : nodesWithSameValue(node, evidence, ({ facts }) => facts.identity?.uuid).map(
          (twin) => `same UUID as ${twin}: ${node.facts.identity?.uuid}`,
        ),
  })),
};
