import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { thenApply } from '../../remedy.ts';
import { THE_FILE } from '../../file-terms.ts';

export const extensionWaits: Rule = {
  id: 'extension-waits',
  component: 'extensions',
  follows: ['time', 'extensions'],
  reads: ['observation'],
  title: 'An extension service is waiting to start',
  why: 'The service needs its ExtensionServiceConfig, or a device that the machine does not have. The node does not finish its boot until then.',
  settings: ['ExtensionServiceConfig'],
  remedy: [`Add the missing feature or config to ${THE_FILE}, or remove the extension`, thenApply('. Then run '), '.'],
  texts: { talos: ['Waiting for … extension service config'] },
  find: onNodes((node) => ({
    evidence: (node.facts.services ?? [])
      .filter(
        ({ id, state, message = '' }) =>
          id.startsWith('ext-') && state === 'Waiting' && message.startsWith('Waiting for'),
      )
      .map(({ id, message }) => `${id}: ${message}`),
  })),
};
