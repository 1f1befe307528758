import type { Rule } from '../../rule.ts';
import { inspect } from '../../remedy.ts';

export const configUnknownKeys: Rule = {
  id: 'config-unknown-keys',
  component: 'machine',
  title: 'The config has a key that Talos does not recognise',
  why: 'The key is misspelt, or newer than the Talos version on the node.',
  remedy: [inspect('ichor check'), ' names the file and line.'],
  texts: { talos: ['unknown keys found during decoding', 'failed to validate config acquired via'] },
};
