import type { Rule } from '../../rule.ts';
import { inspect } from '../../remedy.ts';

export const configBusy: Rule = {
  id: 'config-busy',
  component: 'machine',
  title: 'The node is applying another config',
  why: 'Another tool or person is changing the config, or the node is about to reboot.',
  remedy: ['Wait until ', inspect('ichor status'), ' shows the node as running, and try again.'],
  texts: {
    talos: [
      'another apply configuration is already in progress',
      'configuration was already applied and node is rebooting',
    ],
  },
};
