import { binarySize } from '../../../base/byte-size.ts';
import { roughDuration } from '../../../base/duration.ts';
import { EVICTION_THRESHOLD_PERCENT } from '../../../catalog/image-space.ts';
import { fullMounts } from '../../facts.ts';
import { conditional, inspect, type Remedy } from '../../remedy.ts';
import { defineRule, type Detection } from '../../rule.ts';
import { percentUsed, usageKey, volumeUsageOf, type VolumeUsage } from '../../vitals/volume-usage.ts';

export const volumeFilling = defineRule({
  id: 'volume-filling',
  component: 'disk',
  severity: 'warning',
  reads: ['vitals'],
  vitals: ['mounts'],
  uses: ['claimedVolumes'],
  title: 'A volume is nearly full, or will be within a day',
  why: 'An application that cannot write often keeps running and loses data, and a database may not start again until it has room.',
  remedy: claimRemedy('NAMESPACE/NAME'),
  find: ({ nodes, claimedVolumes, volumeForecasts = {}, at }) =>
    volumeUsageOf(nodes, claimedVolumes).flatMap((usage): readonly Detection[] => {
      const { node, volume, server, sizeBytes, availableBytes } = usage;
      const isFull = percentUsed(usage) >= Number(EVICTION_THRESHOLD_PERCENT);
      const fullAt = volumeForecasts[usageKey(usage)];
      const isOfDiskFull = nodes.some(
        (one) => one.name === node && fullMounts(one).some(({ mountedOn }) => mountedOn === volume),
      );
      if (isOfDiskFull || (!isFull && fullAt === undefined)) return [];

      const isClaim = !volume.startsWith('/');
      const state = isFull
        ? `is ${percentUsed(usage)}% full`
        : `will be full in about ${roughDuration(Math.max(60_000, (fullAt ?? at) - at))} at its current rate`;

      return [
        {
          node,
          subject: volume,
          message: `The ${isClaim ? 'PVC' : 'volume'} ${volume} ${state}`,
          evidence: [
            `${binarySize(availableBytes)} of ${binarySize(sizeBytes)} are free${server ? ` on ${server}` : ''}`,
          ],
          remedy: remedyFor(usage),
          // A forecast rests on minutes of growth already.
          since: fullAt === undefined ? undefined : at - 3 * 60_000,
        },
      ];
    }),
});

function remedyFor(usage: VolumeUsage): Remedy {
  const { volume, server } = usage;
  if (volume.startsWith('/')) return nodeRemedy(usage);
  if (server === undefined) return claimRemedy(volume);

  // Without a quota, the PVC shows the server's whole file system, and a larger request changes nothing.
  return [
    `Other data on the server ${server} may share this space. Free some there, or enlarge the export. If the PVC has a quota, raise it.`,
  ];
}

function claimRemedy(claim: string): Remedy {
  const [namespace = '', name = namespace] = claim.split('/');

  return [
    'Make the application keep less data, or raise `spec.resources.requests.storage` of the PVC, in Git or with ',
    conditional('kubectl -n', namespace, 'edit', 'pvc', name),
    '. Its StorageClass must allow volume expansion.',
  ];
}

function nodeRemedy({ volume }: VolumeUsage): Remedy {
  return [
    inspect('ichor talosctl NODE -- usage --humanize --depth 2', volume),
    ' shows what fills it. Delete what you no longer need, or enlarge the disk.',
  ];
}
