import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { thenApply } from '../../remedy.ts';
import { linkSettings } from '../settings.ts';
import { THE_FILE } from '../../file-terms.ts';

export const linkMissing: Rule = {
  id: 'link-missing',
  component: 'link',
  reads: ['node-state'],
  title: 'The config refers to a network link that the node does not have',
  why: 'Talos ignores the settings of a missing link. Names such as eth0 differ between machines, and change with firmware.',
  settings: linkSettings('addresses'),
  remedy: [`Select the link by \`mac\` in ${THE_FILE}`, thenApply(), '.'],
  find: onNodes(({ config, links, isContainer }) => ({
    evidence:
      links === undefined || isContainer
        ? []
        : (config?.links ?? []).flatMap(({ name, addresses }) =>
            name === undefined || addresses.length === 0 || links.some(({ names }) => names.includes(name))
              ? []
              : `${addresses.join(', ')} is set for ${name}; the node has ${links.flatMap(({ names }) => names[0] ?? []).join(', ')}`,
          ),
  })),
};
