import { defineRule } from '../../rule.ts';
import { onAnyNode, failedPulls } from '../../search.ts';
import { MIRRORS, IMAGES, WORKLOAD_OBJECTS } from '../settings.ts';

export const imagePullFails = defineRule({
  id: 'image-pull-fails',
  component: 'images',
  follows: ['link', 'gateway', 'dns', 'time', 'peers', 'disk', 'images'],
  reads: ['symptoms'],
  uses: ['pods'],
  title: 'An image cannot be pulled',
  why: 'The node itself must reach the registry or its mirror, and the image must exist there.',
  settings: [...MIRRORS, ...IMAGES],
  objects: { kinds: WORKLOAD_OBJECTS },
  remedy: "Check the image's name, `network.nameservers`, `network.gateway` and the mirrors.",
  texts: { talos: ['failed to pull image'] },
  find: onAnyNode((node, evidence) => failedPulls(node, evidence, () => true)),
});
