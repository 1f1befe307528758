import { withMore } from '../../combined-verdict.ts';
import { defineRule } from '../../rule.ts';
import { onCluster } from '../../search.ts';

export const longhornDiskFull = defineRule({
  id: 'longhorn-disk-full',
  component: 'services',
  produces: [],
  reads: ['system-workloads'],
  needs: ['storage'],
  fails: 'status',
  title: 'Longhorn has no room on a disk',
  why: 'Its free space is below the minimum, or all of it is reserved for replicas. This is an error if no disk has room for a new volume or a rebuild.',
  remedy: 'Delete snapshots or volumes that you no longer need, enlarge the disk, or add another.',
  texts: { other: ['is not schedulable for more replica'] },
  find: onCluster(({ storage }) => {
    const ready = (storage.longhorn?.disks ?? []).filter(({ notReady }) => notReady === undefined);
    const lines = ready.flatMap(({ path, node, whyFull }) =>
      whyFull === undefined ? [] : `Longhorn has no room in ${path} of ${node}: "${whyFull}"`,
    );
    const hasRoom = ready.some(({ whyFull, spec }) => whyFull === undefined && spec['allowScheduling'] !== false);

    return {
      severity: hasRoom ? 'warning' : 'error',
      evidence: lines,
      summary: () => withMore(lines[0] ?? '', lines.length),
    };
  }),
});
