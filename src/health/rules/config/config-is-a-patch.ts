import type { Rule } from '../../rule.ts';
import { thenApply } from '../../remedy.ts';
import { THE_FILE } from '../../file-terms.ts';

export const configIsAPatch: Rule = {
  id: 'config-is-a-patch',
  component: 'machine',
  title: 'A patch was sent as a whole config',
  why: 'A node accepts only complete configs.',
  remedy: [`Put the patch under \`patches\` in ${THE_FILE}`, thenApply(), '.'],
  texts: { talos: ["doesn't contain v1alpha1 config"] },
};
