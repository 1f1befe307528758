import type { Rule } from '../../rule.ts';
import { logOf, onNodes } from '../../search.ts';
import { conditional, inspect } from '../../remedy.ts';

export const talosControllerPanics: Rule = {
  id: 'talos-controller-panics',
  component: 'machine',
  reads: ['logs'],
  title: 'A Talos controller keeps crashing',
  why: 'This is a bug in Talos. The resources that the controller manages, such as volumes or links, are no longer updated.',
  remedy: [
    'Save ',
    inspect('ichor logs NODE controller-runtime'),
    ' for a bug report to Talos, and run ',
    conditional('ichor reboot NODE'),
    '.',
  ],
  texts: { talos: ['controller failed … panicked'] },
  find: onNodes((node, _, matches) => {
    const [, again] = logOf(node, 'controller-runtime').filter(matches);
    // Keep only the panic message, without the stack trace that follows it.
    return { evidence: again?.replaceAll('\\"', '').match(/\S+ panicked[^\\"]*/) ?? [] };
  }),
};
