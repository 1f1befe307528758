import type { Rule } from '../../rule.ts';
import { onAnyNode } from '../../search.ts';

export const wipesAtEveryBoot: Rule = {
  id: 'wipes-at-every-boot',
  component: 'install',
  severity: 'warning',
  reads: ['observation'],
  title: 'The node was booted with a kernel argument that wipes it',
  why: 'With `talos.experimental.wipe` in a schematic or boot script, the node loses its config and data at every boot.',
  remedy: 'Remove the argument from `image.kernelArgs` and from the boot script before the next reboot.',
  find: onAnyNode(({ facts }) => ({
    evidence: (facts.kernelArgs?.commandLine ?? [])
      .filter((word) => word.startsWith('talos.experimental.wipe='))
      .map((word) => `kernel argument ${word}`),
  })),
};
