import { lastQuotedLines, logSinceChange, onNodes } from '../../search.ts';
import type { Rule } from '../../rule.ts';
import { thenApply } from '../../remedy.ts';
import { sysctls } from '../settings.ts';

export const conntrackFull: Rule = {
  id: 'conntrack-full',
  component: 'link',
  reads: ['connections'],
  title: 'The connection tracking table is full',
  why: 'The kernel drops the first packet of each new connection.',
  settings: sysctls('net.netfilter.nf_conntrack_max', 'net.nf_conntrack_max'),
  remedy: [
    'Find the pod that opens so many connections, or raise the sysctl `net.netfilter.nf_conntrack_max`',
    thenApply(' and run '),
    '.',
  ],
  texts: { other: ['nf_conntrack: table full'] },
  find: onNodes((node, _, matches) => {
    const [count = 0, max = 0] = ['count', 'max'].map((name) => node.sysctls?.[`net.netfilter.nf_conntrack_${name}`]);
    return {
      evidence: [
        ...(max > 0 && count > 0.95 * max ? [`it has ${count} of ${max} entries`] : []),
        ...lastQuotedLines(logSinceChange(node, 'kernel').filter(matches), 1),
      ],
    };
  }),
};
