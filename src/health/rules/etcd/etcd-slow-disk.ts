import type { Rule } from '../../rule.ts';
import { lastQuotedLines, logOf, onNodes } from '../../search.ts';

export const etcdSlowDisk: Rule = {
  id: 'etcd-slow-disk',
  component: 'etcd-member',
  severity: 'warning',
  reads: ['logs'],
  title: 'The disk is too slow for etcd',
  why: 'etcd waits for every write to reach the disk. On a slow disk it loses its leader, and controllers lose their leases. If volumes are being restored, the slowdown is temporary.',
  remedy: 'Put etcd on an SSD with power-loss protection, away from busy workloads and from hypervisor snapshots.',
  texts: {
    etcd: ['slow fdatasync', 'leader is overloaded likely from slow disk', 'apply request took too long'],
    other: ['failed to send out heartbeat on time'],
  },
  find: onNodes((node) => {
    const slow = logOf(node, 'etcd', 10 * 60_000).filter((line) => line.includes('slow fdatasync'));
    return (
      slow.length >= 3 && {
        evidence: [
          `${slow.length} writes in the last ten minutes took more than a second`,
          ...lastQuotedLines(slow, 1),
        ],
      }
    );
  }),
};
