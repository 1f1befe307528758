import type { Rule } from '../../rule.ts';
import { onAnyNode } from '../../search.ts';
import { THE_FILE } from '../../file-terms.ts';

export const platformDiffers: Rule = {
  id: 'platform-differs',
  component: 'install',
  severity: 'warning',
  reads: ['observation'],
  title: 'The node runs an image for a different platform',
  why: 'A metal image ignores cloud-init, and the next upgrade would change the platform.',
  settings: [],
  remedy: `Set \`platform\` correctly in ${THE_FILE}, and boot the machine from the image for that platform.`,
  find: onAnyNode(({ facts, wanted }) => ({
    evidence: (facts.kernelArgs?.commandLine ?? [])
      .filter((word) => word.startsWith('talos.platform=') && word !== `talos.platform=${wanted.platform}`)
      .map((word) => `it runs with ${word}, but the cluster file specifies ${wanted.platform}`),
  })),
};
