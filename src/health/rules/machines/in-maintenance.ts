import type { Rule } from '../../rule.ts';
import { onAnyNode, preferringRestore } from '../../search.ts';
import { cure } from '../../remedy.ts';

export const inMaintenance: Rule = {
  id: 'in-maintenance',
  component: 'machine',
  reads: ['observation'],
  quotesLogs: true,
  title: 'The node is in maintenance mode',
  why: 'It has no machine config: it is new, was reset, or booted from a medium that has none. Its logs show only on its console.',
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
            `${reached.address} answers without a config${facts.talos === undefined ? '' : `, with Talos ${facts.talos}`}`,
          ],
        },
    ),
  ),
};
