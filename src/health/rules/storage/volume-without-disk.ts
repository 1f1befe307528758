import type { Rule } from '../../rule.ts';
import { inVolumes } from '../../search.ts';
import { inspect, thenApply } from '../../remedy.ts';

export const volumeWithoutDisk: Rule = {
  id: 'volume-without-disk',
  component: 'disk',
  reads: ['observation'],
  restates: ['volumes-ready', 'no-diagnostics'],
  title: 'No disk matches a volume',
  why: 'The disk is missing, or the selector is too strict.',
  settings: ['UserVolumeConfig', 'VolumeConfig'],
  remedy: [
    inspect('ichor status'),
    " lists the disks. Reconnect a missing disk, or correct the volume's `disk` in the file",
    thenApply(),
    '.',
  ],
  texts: { talos: ['no disks matched selector for volume'] },
  find: inVolumes,
};
