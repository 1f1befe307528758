import type { Rule } from '../../rule.ts';
import { ipsOf, onNodes } from '../../search.ts';

export const addressMissing: Rule = {
  id: 'address-missing',
  part: 'link',
  severity: 'warning',
  title: 'The node does not have the address that the file gives it',
  why: 'Its config is for a link that is down or missing, or was never applied.',
  remedy: '`ichor plan` shows the difference, and `ichor apply` moves the node.',
  find: onNodes(
    (node) =>
      node.wanted.address !== undefined &&
      node.addresses !== undefined &&
      !ipsOf(node).includes(node.wanted.address) && {
        evidence: [`the file says ${node.wanted.address}; the node has ${ipsOf(node).join(', ')}`],
      },
  ),
};
