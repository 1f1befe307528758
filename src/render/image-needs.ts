/**
 * The machine config that a node's image depends on: hardware modules and sysctls, and the settings of features with an extension. An
 * extension service blocks the boot until its document exists, so these settings must accompany the image.
 */
import { releaseWithTables } from '../catalog/versions.ts';
import type { Feature } from '../spec/model.ts';
import { featureImage } from '../spec/node-features.ts';
import type { RenderInput } from './layers.ts';
import type { Fragment } from './setting.ts';
import { featureSettings } from './settings/features.ts';
import { hardwareSettings } from './settings/hardware.ts';

/** Returns the config fragments that the image needs, in the format of the Talos version `talos`. The fragments contain secrets. */
export function imageNeeds(input: RenderInput, talos: string): readonly Fragment[] {
  const { cluster, image, features } = input;
  const node = { ...input.node, talos };
  const minor = releaseWithTables(talos).minor;
  const withImage = { ...cluster, features: cluster.features.filter((feature) => bringsExtension(input, feature)) };

  return [
    ...hardwareSettings(node, image, minor),
    ...featureSettings({ cluster: withImage, node, features }, minor),
  ].flatMap(({ fragments }) => fragments);
}

/** True if the feature adds an extension to any node. Control plane configs hold a RuntimeClass even if only workers have the runtime. */
function bringsExtension({ cluster }: RenderInput, { name, nodes }: Feature): boolean {
  return cluster.nodes.some(
    (node) =>
      nodes.includes(node.name) && featureImage(cluster, node).extensions.some(({ feature }) => feature === name),
  );
}
