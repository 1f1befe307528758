import type { Rule } from '../../rule.ts';
import { THE_FILE } from '../../file-terms.ts';

export const bootloaderNotFound: Rule = {
  id: 'bootloader-not-found',
  component: 'install',
  title: 'The installer finds no bootloader, or several',
  why: "The disk has a second EFI partition, or the board's overlay is missing from the image.",
  settings: [],
  remedy: `Remove the stray partition, or set the board in ${THE_FILE}.`,
  texts: {
    other: ['failed to detect bootloader', 'failed to probe bootloader on upgrade', 'multiple EFI partitions found'],
  },
};
