import type { Rule } from '../../rule.ts';
import { inspect } from '../../remedy.ts';

export const configSetTwice: Rule = {
  id: 'config-set-twice',
  component: 'machine',
  title: 'A setting is in the config twice',
  why: 'A patch adds a document that already exists, or sets a legacy field as well as the document that replaces it. From Talos 1.12 on, generated configs have a HostnameConfig.',
  remedy: [inspect('ichor check'), ' shows both places. Keep one.'],
  texts: {
    talos: [
      'duplicate document',
      'conflicting documents',
      'already set in … v1alpha1 config',
      'is already configured in … v1alpha1',
    ],
  },
};
