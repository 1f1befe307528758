import type { Rule } from '../../rule.ts';
import { inFindings } from '../../search.ts';
import { cure } from '../../remedy.ts';

export const talosconfigEndpoints: Rule = {
  id: 'talosconfig-endpoints',
  component: 'client',
  severity: 'warning',
  reads: ['observation'],
  title: 'Your talosconfig has the wrong endpoints',
  why: 'Only control planes forward calls to other nodes, and the VIP is unavailable whenever etcd is down.',
  remedy: ['Run ', cure('ichor talosconfig'), '.'],
  texts: { talos: ['no request forwarding'] },
  find: inFindings('talosconfig-endpoints'),
};
