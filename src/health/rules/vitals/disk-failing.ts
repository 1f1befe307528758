import { describeDisk } from '../../disk-errors.ts';
import { inspect } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';
import { isUp } from '../../search.ts';

export const diskFailing: Rule = {
  id: 'disk-failing',
  component: 'disk',
  severity: 'warning',
  reads: ['vitals'],
  vitals: ['smart'],
  title: 'A disk reports that it is failing',
  why: "The disk's SMART status is unhealthy. Talos 1.15 reads SMART if the config has a DiskSMARTConfig document.",
  remedy: [
    'Back up the data on it now, and replace the disk. ',
    inspect('ichor talosctl NODE -- get smart -o yaml'),
    ' shows its attributes.',
  ],
  find: ({ nodes }) =>
    nodes.filter(isUp).flatMap((node) =>
      (node.vitals?.smart ?? [])
        .filter(({ isHealthy }) => !isHealthy)
        .map(({ disk, message }) => ({
          node: node.name,
          subject: disk,
          message: `The disk ${describeDisk(disk, node)} is failing`,
          evidence: [message === '' ? 'its SMART status is not healthy' : `SMART: ${message}`],
        })),
    ),
};
