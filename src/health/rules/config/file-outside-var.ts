import type { Rule } from '../../rule.ts';

export const fileOutsideVar: Rule = {
  id: 'file-outside-var',
  component: 'install',
  title: 'The config creates a file outside /var',
  why: "Most of Talos's file system is read-only.",
  remedy:
    "Move the entry of `machine.files` under /var. containerd's settings go into /etc/cri/conf.d/20-customization.part.",
  texts: { other: ['create operation not allowed outside of /var'] },
};
