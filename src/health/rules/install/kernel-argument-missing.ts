import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { thenApply } from '../../remedy.ts';
import { isArgumentPending, pendingOn } from '../../pending-edits.ts';
import { shownArgument } from '../../../talos/settings/shown.ts';

export const kernelArgumentMissing: Rule = {
  id: 'kernel-argument-missing',
  component: 'install',
  severity: 'warning',
  reads: ['observation'],
  normalDuring: ['run'],
  title: 'The kernel lacks an argument that the cluster file lists',
  why: 'Kernel arguments change only with an upgrade. They belong in the schematic, because systemd-boot ignores `extraKernelArgs`. With GRUB, an older config needs them too.',
  settings: [],
  remedy: [
    'Put the argument under `image.kernelArgs`',
    thenApply(),
    '. If it is there already, add `--confirm install:NODE` to reinstall the image.',
  ],
  find: onNodes(
    ({ facts: { kernelArgs }, name: node, wanted, isContainer }, { pending }) =>
      kernelArgs !== undefined &&
      !isContainer && {
        evidence: (wanted.kernelArgs ?? [])
          .filter((word) => !word.startsWith('-') && !kernelArgs.commandLine.includes(shownArgument(word)))
          .filter((word) => !isArgumentPending(pendingOn(pending, node), word))
          .map((word) => `missing: ${shownArgument(word)}`),
      },
  ),
};
