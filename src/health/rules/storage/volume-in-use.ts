import type { Rule } from '../../rule.ts';
import { conditional } from '../../remedy.ts';

export const volumeInUse: Rule = {
  id: 'volume-in-use',
  component: 'disk',
  title: 'A disk cannot be wiped while its volume is in use',
  why: 'The config still declares the volume, or a pod has it mounted.',
  remedy: ['Use ', conditional('ichor wipe NODE VOLUME'), ', which releases it first.'],
  texts: { talos: ['is in use by volume'] },
};
