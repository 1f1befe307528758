import type { Rule } from '../../rule.ts';
import { inVolumes } from '../../search.ts';

export const volumeWithoutDisk: Rule = {
  id: 'volume-without-disk',
  component: 'disk',
  reads: ['observation'],
  restates: ['volumes-ready', 'no-diagnostics'],
  title: 'No disk matches a volume',
  why: 'The disk is missing, or the selector is too strict.',
  remedy: "`ichor status` lists the disks. Correct the volume's `disk` in the file, and run `ichor apply`.",
  texts: { talos: ['no disks matched selector for volume'] },
  find: inVolumes,
};
