import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { thenApply } from '../../remedy.ts';
import { linkSettings } from '../settings.ts';
import { THE_FILE } from '../../file-terms.ts';

export const addressOnTwoLinks: Rule = {
  id: 'address-on-two-links',
  component: 'link',
  reads: ['node-state'],
  title: 'One address is on several links',
  why: 'A link selector matches more than one network card, so replies leave by the wrong one.',
  settings: [...linkSettings('addresses'), 'LinkAliasConfig'],
  remedy: [`Select the link by \`mac\` in ${THE_FILE}`, thenApply(), '.'],
  find: onNodes(({ addresses = [] }) => ({
    evidence: addresses.flatMap(({ address, linkName }, index) => {
      const first = addresses.slice(0, index).find((other) => other.address === address);
      return first === undefined || /\/(32|128)$/.test(address)
        ? []
        : `${address} is on ${first.linkName} and on ${linkName}`;
    }),
  })),
};
