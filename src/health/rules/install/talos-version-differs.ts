import { comparableVersion } from '../../../catalog/builds.ts';
import { defineRule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { cure } from '../../remedy.ts';
import { olderBootOf } from './booted-older-talos.ts';
import { aheadOfFile, isNewer } from '../../newer-versions.ts';

export const talosVersionDiffers = defineRule({
  id: 'talos-version-differs',
  component: 'install',
  severity: 'warning',
  reads: ['observation'],
  uses: ['versionOwners'],
  normalDuring: ['run'],
  title: 'The Talos version differs from the cluster file',
  why: 'Only an upgrade changes the version. If the node was upgraded, it either rolled back after a failed boot, or booted from the network or a USB drive.',
  remedy: [
    'Run ',
    cure('ichor apply'),
    '. If the node comes back with the old version again, put the disk first in the boot order, and read the console.',
  ],
  find: onNodes((node, all) => {
    const {
      facts: { talos },
      wanted,
    } = node;
    if (talos === undefined || talos === comparableVersion(wanted.talos) || olderBootOf(node) !== undefined)
      return false;

    const evidence = [`it runs ${talos}, but the cluster file specifies ${wanted.talos}`];
    return isNewer(talos, comparableVersion(wanted.talos)) ? aheadOfFile(all, 'Talos', talos, evidence) : { evidence };
  }),
});
