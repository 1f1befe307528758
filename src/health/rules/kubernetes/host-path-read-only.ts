import type { Rule } from '../../rule.ts';

export const hostPathReadOnly: Rule = {
  id: 'host-path-read-only',
  component: 'workloads',
  title: 'A pod mounts a host path that Talos cannot create',
  why: "Most of Talos's file system is read-only, and charts often default to the paths of other systems.",
  remedy: "Correct the `hostPath`, or the chart's value for it. Data belongs under /var/mnt, on a user volume.",
  texts: { other: ['failed to generate spec: failed to mkdir … read-only file system'] },
};
