import type { Rule } from '../../rule.ts';

export const etcdClocksDiffer: Rule = {
  id: 'etcd-clocks-differ',
  component: 'time',
  title: "The clocks of etcd's members differ",
  why: 'A member has no time sync. A very slow link between the members can look the same.',
  remedy: 'Check that every control plane can reach its `timeservers`.',
  texts: { other: ['the clock difference against peer'], assumed: ['prober found high clock drift'] },
};
