import type { Rule } from '../../rule.ts';
import { conditional } from '../../remedy.ts';
import { reinstallCommand } from '../../../catalog/reinstall.ts';

export const bootPartitionFull: Rule = {
  id: 'boot-partition-full',
  component: 'install',
  title: 'The EFI or BOOT partition has no room for the new image',
  why: 'Nodes that were installed with Talos 1.10 or earlier have a small EFI or BOOT partition, which never grows.',
  remedy: [
    'Use fewer extensions, or reinstall the node: ',
    conditional(reinstallCommand('NODE', { wholeDisk: true })),
    '.',
  ],
  texts: { other: ['EFI/Linux…no space left on device'], assumed: ['/boot/…no space left on device'] },
};
