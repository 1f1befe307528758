import type { Rule } from '../../rule.ts';
import { inFindings } from '../../search.ts';
import { inspect } from '../../remedy.ts';

export const installDiskAmbiguous: Rule = {
  id: 'install-disk-ambiguous',
  component: 'install',
  reads: ['observation'],
  title: 'Several disks match the install disk selector',
  why: 'Talos overwrites the first one that it finds.',
  remedy: ['Set `install.disk` to the selector that ', inspect('ichor discover'), ' shows for the disk.'],
  find: inFindings('install-disk-ambiguous'),
};
