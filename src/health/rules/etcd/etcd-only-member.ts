import type { Rule } from '../../rule.ts';
import { conditional } from '../../remedy.ts';

export const etcdOnlyMember: Rule = {
  id: 'etcd-only-member',
  component: 'etcd',
  title: 'The only etcd member cannot transfer leadership or leave',
  why: 'There is no other member.',
  remedy: [
    'Add control planes first. To wipe the only one anyway, use ',
    conditional('ichor reset NODE --no-graceful'),
    '.',
  ],
  texts: { talos: ['cannot forfeit leadership, only one member'] },
};
