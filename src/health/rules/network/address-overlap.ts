import type { Rule } from '../../rule.ts';
import { inDiagnostics } from '../../search.ts';
import { ifQuoted, linkSettings } from '../settings.ts';

export const addressOverlap: Rule = {
  id: 'address-overlap',
  component: 'link',
  reads: ['symptoms'],
  title: "The node's network overlaps the pod or service range",
  why: 'Talos treats such addresses as pod or Service addresses, and leaves them out of certificates and of the Node.',
  settings: ifQuoted(...linkSettings('addresses')),
  remedy:
    'Give the node an address outside both ranges. Or change `network.pods` and `network.services`, which requires rebuilding a running cluster.',
  texts: { talos: ['CIDR addresses overlap'], other: ['Waiting for etcd spec'] },
  find: inDiagnostics('address-overlap'),
};
