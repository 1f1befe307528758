import type { Rule } from '../../rule.ts';
import { conditional } from '../../remedy.ts';

export const schematicUnknown: Rule = {
  id: 'schematic-unknown',
  component: 'images',
  title: 'The Image Factory does not know the schematic',
  why: 'An Image Factory builds images only for schematics that were submitted to it.',
  remedy: [conditional('ichor apply'), " submits the file's schematics."],
  texts: { other: ['schematic ID … not found', 'schematic not found'] },
};
