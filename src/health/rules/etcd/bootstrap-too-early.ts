import type { Rule } from '../../rule.ts';
import { cure } from '../../remedy.ts';

export const bootstrapTooEarly: Rule = {
  id: 'bootstrap-too-early',
  component: 'etcd',
  title: 'The node cannot be bootstrapped yet',
  why: 'The node is still installing or booting, or it is a worker.',
  remedy: ['Run ', cure('ichor apply'), ', which waits until a control plane can be bootstrapped.'],
  texts: { talos: ['bootstrap is not available yet'] },
};
