import type { Rule } from '../../rule.ts';

export const schematicUnknown: Rule = {
  id: 'schematic-unknown',
  component: 'images',
  title: 'The Image Factory does not know the schematic',
  why: 'Each factory must be sent a schematic before it builds its images.',
  remedy: "`ichor apply` submits the file's schematics.",
  texts: { other: ['schematic ID … not found'] },
};
