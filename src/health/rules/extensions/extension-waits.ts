import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';

export const extensionWaits: Rule = {
  id: 'extension-waits',
  part: 'extensions',
  follows: ['time', 'extensions'],
  reads: ['observation'],
  title: 'The service of an extension waits',
  why: 'It needs its ExtensionServiceConfig, or a device that the machine does not have. The node does not finish its boot until then.',
  remedy:
    'Add the feature or the config that it waits for to the file, or take the extension out. Then run `ichor apply`.',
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
