/** The table of how full each volume is. */
import { binarySize } from '../../base/byte-size.ts';
import { percentUsed, type VolumeUsage } from '../../health/vitals/volume-usage.ts';
import { renderTable } from './table.ts';

/** Undefined if no volume was measured. */
export function renderVolumeUsage(volumes: readonly VolumeUsage[]): string | undefined {
  const rows = volumes
    .toSorted((left, right) => left.node.localeCompare(right.node, 'en', { numeric: true }))
    .map((usage) => [
      usage.node,
      usage.volume,
      `${percentUsed(usage)}%`,
      binarySize(usage.availableBytes),
      binarySize(usage.sizeBytes),
    ]);

  return rows.length === 0 ? undefined : renderTable(['NODE', 'VOLUME OR PVC', 'USED', 'FREE', 'SIZE'], rows);
}
