import type { Rule } from '../../rule.ts';
import { inspect } from '../../remedy.ts';

export const extensionNotAvailable: Rule = {
  id: 'extension-not-available',
  component: 'images',
  title: 'The Image Factory has no such extension for this Talos version',
  why: 'The extension is misspelt, was renamed, or came with a later version.',
  remedy: [inspect('ichor check'), ' suggests the correct name.'],
  texts: { other: ['official extension … is not available for Talos version'] },
};
