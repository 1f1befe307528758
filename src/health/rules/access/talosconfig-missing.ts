import type { Rule } from '../../rule.ts';
import { conditional } from '../../remedy.ts';

export const talosconfigMissing: Rule = {
  id: 'talosconfig-missing',
  component: 'client',
  title: 'talosctl on this computer has no endpoints',
  why: 'There is no talosconfig, or its current context is unset or has no endpoints.',
  remedy: ['Run ', conditional('ichor talosconfig'), ', and check `TALOSCONFIG`.'],
  texts: { other: ['failed to determine endpoints', 'no context is set'] },
};
