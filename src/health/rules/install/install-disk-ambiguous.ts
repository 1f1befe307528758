import type { Rule } from '../../rule.ts';
import { inFindings } from '../../search.ts';

export const installDiskAmbiguous: Rule = {
  id: 'install-disk-ambiguous',
  part: 'install',
  title: 'Several disks match the install disk',
  why: 'Talos overwrites the first one that it finds.',
  remedy: 'Add the serial number of the right one to `install.disk`.',
  find: inFindings('install-disk-ambiguous'),
};
