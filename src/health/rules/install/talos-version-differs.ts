import { comparableVersion } from '../../../catalog/builds.ts';
import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { cure } from '../../remedy.ts';

export const talosVersionDiffers: Rule = {
  id: 'talos-version-differs',
  component: 'install',
  severity: 'warning',
  reads: ['observation'],
  normalDuring: ['run'],
  title: 'The Talos version differs from the cluster file',
  why: 'A config never changes the version: only an upgrade does. If the node was upgraded, it rolled back because its first boot failed, or it booted from the network or a USB drive.',
  remedy: [
    'Run ',
    cure('ichor apply'),
    '. If the node comes back with the old version again, put the disk first in the boot order, and read the console.',
  ],
  find: onNodes(
    ({ facts, wanted }) =>
      facts.talos !== undefined &&
      facts.talos !== comparableVersion(wanted.talos) && {
        evidence: [`it runs ${facts.talos}, but the cluster file specifies ${wanted.talos}`],
      },
  ),
};
