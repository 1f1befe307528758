import type { Rule } from '../../rule.ts';
import { inPulls } from '../../search.ts';
import { MIRRORS, IMAGES, WORKLOAD_OBJECTS } from '../settings.ts';

export const imageNotFound: Rule = {
  id: 'image-not-found',
  component: 'images',
  reads: ['symptoms'],
  restates: ['no-diagnostics'],
  title: 'The registry does not have the image',
  why: 'Its name or tag is wrong, or a mirror lacks it. A mirror whose URL has a path needs `overridePath`.',
  settings: [...MIRRORS, ...IMAGES],
  objects: { kinds: WORKLOAD_OBJECTS },
  remedy: "Correct the image or the mirror in the file, or in the pod's manifest.",
  texts: { containerd: ['failed to resolve reference …: not found', 'failed to resolve image …: not found'] },
  find: inPulls,
};
