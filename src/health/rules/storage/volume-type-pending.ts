import { inspect } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';
import { inFindings } from '../../search.ts';

export const volumeTypePending: Rule = {
  id: 'volume-type-pending',
  // The volume still works, so this explains no other fault.
  component: 'upkeep',
  reads: ['observation'],
  title: "The next boot hides a volume's data",
  why: "The node's config changes the volume's type, and Talos does not move the data.",
  remedy: [inspect('ichor plan'), ' lists the PVCs, and shows how to keep their data.'],
  find: inFindings('volume-type-pending'),
};
