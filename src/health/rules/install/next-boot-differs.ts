import { nextBootText } from '../../../observe/facts/boot-entries.ts';
import { cure } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { THE_FILE } from '../../file-terms.ts';

export const nextBootDiffers: Rule = {
  id: 'next-boot-differs',
  component: 'upkeep',
  reads: ['observation'],
  fails: 'status',
  title: 'The next boot starts another image',
  why: 'An upgrade made the new image the default. The node has not rebooted yet, or somebody chose the old image in the boot menu. After a power cut, the node starts the new image, even if it is broken.',
  settings: [],
  remedy: [`Specify a working image in ${THE_FILE}, and run `, cure('ichor apply'), '.'],
  find: onNodes(({ facts: { bootEntries, stage } }) => {
    if (bootEntries === undefined || bootEntries.next === bootEntries.booted) return false;
    // An upgrade or a rollback changes the default just before its reboot.
    if (stage?.stage !== 'running' && stage?.stage !== 'booting') return false;
    return { evidence: [nextBootText(bootEntries)], normalDuring: bootEntries.installer === undefined ? [] : ['run'] };
  }),
};
