import type { Rule } from '../../rule.ts';
import { conditional } from '../../remedy.ts';

export const insecureRefused: Rule = {
  id: 'insecure-refused',
  component: 'client',
  title: 'The node has a config, and refuses calls without a certificate',
  why: '`--insecure` works only in maintenance mode.',
  remedy: ["Call the node with the cluster's talosconfig: ", conditional('ichor talosctl NODE -- COMMAND'), '.'],
  texts: { talos: ['tls: …certificate required'] },
};
