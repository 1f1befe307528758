/**
 * What a node's image needs of its machine config: modules and sysctls of its hardware, and all that features with an extension ask for.
 * An extension's service waits for its document and keeps the boot from ending without it, so that these go where the image goes.
 */
import { tablesOf } from '../catalog/versions.ts';
import type { Feature } from '../spec/model.ts';
import { featureImage } from '../spec/node-features.ts';
import type { RenderInput } from './layers.ts';
import type { Fragment } from './setting.ts';
import { featureSettings } from './settings/features.ts';
import { hardwareSettings } from './settings/hardware.ts';

/** In the words of the Talos version that is to read them. Holds secrets. */
export function imageNeeds(input: RenderInput, talos: string): readonly Fragment[] {
  const { cluster, image, features } = input;
  const node = { ...input.node, talos };
  const minor = tablesOf(talos).minor;
  const withImage = { ...cluster, features: cluster.features.filter((feature) => bringsExtension(input, feature)) };
  return [
    ...hardwareSettings(node, image, minor),
    ...featureSettings({ cluster: withImage, node, features }, minor),
  ].flatMap(({ fragments }) => fragments);
}

/** On any node: its RuntimeClass comes with the control planes' configs, even if only workers have the runtime. */
function bringsExtension({ cluster }: RenderInput, { name, nodes }: Feature): boolean {
  return cluster.nodes.some(
    (node) =>
      nodes.includes(node.name) && featureImage(cluster, node).extensions.some(({ feature }) => feature === name),
  );
}
