import { inspect } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';
import { inFindings } from '../../search.ts';

export const volumeTypePending: Rule = {
  id: 'volume-type-pending',
  // The volume still works, so this explains no other fault.
  component: 'upkeep',
  reads: ['observation'],
  title: "The next boot hides a volume's data",
  why: "The node's config has another type for the volume, and Talos moves no data.",
  remedy: [inspect('ichor plan'), ' names the claims, and shows how to keep the data.'],
  find: inFindings('volume-type-pending'),
};
