import type { Rule } from '../../rule.ts';
import { onAnyNode, preferringRestore } from '../../search.ts';
import { cure } from '../../remedy.ts';

export const inMaintenance: Rule = {
  id: 'in-maintenance',
  component: 'machine',
  reads: ['observation'],
  quotesLogs: true,
  title: 'The node is in maintenance mode',
  why: 'The node has no machine config. It is new, was reset, or started from boot media. Only its console shows its logs.',
  settings: [],
  remedy: ['Run ', cure('ichor apply'), ' to send the machine config.'],
  texts: { talos: ['entering maintenance service'] },
  find: preferringRestore(
    onAnyNode(
      ({ reached, facts }, { findings }) =>
        reached.kind === 'maintenance' &&
        facts.install?.failure === undefined &&
        !findings.some(({ rule }) => rule === 'install-disk-missing' || rule === 'install-disk-ambiguous') && {
          summary: (nodes, isPlural) =>
            `${nodes} ${isPlural ? 'are' : 'is'} in maintenance mode, without a machine config`,
          evidence: [
            `${reached.address} runs Talos${facts.talos === undefined ? '' : ` ${facts.talos}`} without a config`,
          ],
        },
    ),
  ),
};
