import type { Rule } from '../../rule.ts';
import { inFindings } from '../../search.ts';
import { inspect } from '../../remedy.ts';
import { THE_FILE } from '../../file-terms.ts';

export const bootMediaTooOld: Rule = {
  id: 'boot-media-too-old',
  component: 'install',
  reads: ['observation'],
  title: "The boot image is too old for the node's config",
  why: 'The node in maintenance mode validates the config against its own Talos version, and rejects documents that it does not know.',
  settings: [],
  remedy: [`Boot the node with the Talos version in ${THE_FILE}. `, inspect('ichor image urls'), ' lists the images.'],
  texts: { talos: ['v1alpha1 …: not registered'] },
  find: inFindings('boot-media-too-old'),
};
