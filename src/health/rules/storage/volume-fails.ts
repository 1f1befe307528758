import type { Rule } from '../../rule.ts';
import { onNodes, ofVolumes } from '../../search.ts';
import { waitsForInstall } from '../../../observe/symptoms/machine.ts';
import { THE_FILE } from '../../file-terms.ts';

export const volumeFails: Rule = {
  id: 'volume-fails',
  component: 'disk',
  follows: ['disk'],
  reads: ['observation'],
  title: 'A volume has failed',
  why: 'The message from Talos gives the reason.',
  settings: ['UserVolumeConfig', 'VolumeConfig'],
  remedy: `Check the disk, and the volume's size and selector in ${THE_FILE}.`,
  texts: { talos: ['multiple disks matched … for disk volume'] },
  find: onNodes(({ facts }) =>
    ofVolumes(
      (facts.volumes ?? [])
        // A whole-disk volume that selects by `system_disk` keeps the error that STATE has during an install.
        .filter(({ id, phase, error = '' }) => phase === 'failed' && (id.startsWith('u-') || !waitsForInstall(error))),
    ),
  ),
};
