import type { Rule } from '../../rule.ts';
import { inspect } from '../../remedy.ts';

export const extensionNotAvailable: Rule = {
  id: 'extension-not-available',
  component: 'images',
  title: 'The Image Factory has no such extension or overlay for this Talos version',
  why: 'Its name is misspelt or has changed, or it needs a later version.',
  remedy: [inspect('ichor check'), ' suggests the correct name.'],
  texts: {
    other: [
      'official extension … is not available for Talos version',
      'official overlay … is not available for Talos version',
    ],
  },
};
