import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { thenApply } from '../../remedy.ts';
import { TIME } from '../settings.ts';
import { timeHint } from '../../../catalog/time.ts';
import { THE_FILE } from '../../file-terms.ts';

export const timeNotSynced: Rule = {
  id: 'time-not-synced',
  component: 'time',
  follows: ['link', 'gateway', 'dns'],
  reads: ['symptoms'],
  title: "The node's time is not in sync",
  why: 'etcd and the kubelet wait for time sync. UDP port 123 is blocked, or the time server is wrong. From Talos 1.14 on, the default server uses NTS, which also needs TCP port 4460 and fails if a router intercepts NTP.',
  settings: TIME,
  remedy: ['Set `network.timeservers` to servers that the node can reach by plain NTP', thenApply(), '.'],
  texts: { talos: ['time is not in sync yet', 'time query error', 'Waiting for … time sync'] },
  find: onNodes(({ problems = [] }) => {
    const problem = problems.find(({ kind }) => kind === 'time');
    return (
      problem && {
        evidence: [problem.message],
        remedy:
          problem.hint === timeHint(true)
            ? [`${problem.hint} Make any edit in ${THE_FILE}`, thenApply(), '.']
            : undefined,
      }
    );
  }),
};
