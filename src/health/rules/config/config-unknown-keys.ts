import type { Rule } from '../../rule.ts';
import { inspect } from '../../remedy.ts';

export const configUnknownKeys: Rule = {
  id: 'config-unknown-keys',
  component: 'machine',
  title: 'Talos rejects a key or value of the config',
  why: 'The key is misspelt or newer than the Talos version on the node, or its value is invalid.',
  remedy: [inspect('ichor check'), ' shows the file and line.'],
  texts: {
    talos: [
      'unknown keys found during decoding',
      'failed to validate config acquired via',
      'failed to validate on-disk config',
    ],
  },
};
