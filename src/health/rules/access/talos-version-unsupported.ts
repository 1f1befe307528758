import type { Rule } from '../../rule.ts';
import { inspect } from '../../remedy.ts';

export const talosVersionUnsupported: Rule = {
  id: 'talos-version-unsupported',
  component: 'client',
  title: 'A tool does not support this Talos version',
  why: 'talosctl, a config generator or the boot files may be from a different release than the node.',
  remedy: [inspect('ichor status'), ' shows the version of each node. Use tools and boot files of that minor version.'],
  texts: { assumed: ['unsupported Talos version'] },
};
