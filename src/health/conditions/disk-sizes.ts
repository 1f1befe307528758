/** EPHEMERAL is at least as large as on the smallest supported install disk. */
import { INSTALL_DISK_MIN_BYTES } from '../../catalog/disks.ts';
import type { HealthCheck } from '../check.ts';
import { checkEveryNode } from '../every-node.ts';
import { readOne } from '../../talos-api/resources/kind.ts';
import { volumeStatusKind } from '../../talos-api/resources/volumes.ts';

const MIB = 2 ** 20;
/** The smallest install disk minus EFI, META, STATE and the partition table, as in Talos' own health check (`pkg/cluster/check`). */
const EPHEMERAL_MIN_BYTES = Number(INSTALL_DISK_MIN_BYTES) - (2101 + 100 + 1 + 10) * MIB;

export const diskSizes: HealthCheck = {
  name: 'disk-sizes',
  title: 'all nodes have enough disk space',
  stage: 'talos-api',
  check: (input) =>
    checkEveryNode(input, input.nodes, async (node) => {
      if (node.spec.platform === 'container') return undefined;

      const volume = await readOne(node.session, volumeStatusKind, 'EPHEMERAL', { signal: input.signal });
      const size = volume?.sizeBytes ?? 0;
      if (size === 0) return 'EPHEMERAL has no size yet';

      return size >= EPHEMERAL_MIN_BYTES
        ? undefined
        : `EPHEMERAL has ${Math.round(size / MIB)} MiB, but needs ${EPHEMERAL_MIN_BYTES / MIB} MiB`;
    }),
};
