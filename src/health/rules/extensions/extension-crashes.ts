import type { Rule } from '../../rule.ts';
import { crashLoopsOf, onNodes } from '../../search.ts';
import { inspect } from '../../remedy.ts';
import { failingService } from '../../facts.ts';

export const extensionCrashes: Rule = {
  id: 'extension-crashes',
  component: 'extensions',
  follows: ['link', 'gateway', 'dns', 'extensions'],
  reads: ['symptoms'],
  title: 'An extension service keeps crashing',
  why: 'The last line of its log usually gives the reason.',
  settings: ['ExtensionServiceConfig'],
  remedy: [
    inspect('ichor services NODE'),
    ' identifies the service, and ',
    inspect('ichor logs NODE SERVICE'),
    ' shows its log. Correct any rejected setting.',
  ],
  find: onNodes((node) => ({ ...crashLoopsOf(node, /^ext-/), renews: failingService(node, /^ext-/) })),
};
