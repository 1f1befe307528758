/** The images that a node needs from its Image Factory. */
import type { Cluster, NodeSpec } from '../spec/model.ts';
import type { RequiredImage } from './factory/provide-images.ts';
import { factoryOf, imageOf, mediaImageOf } from './node-image.ts';

export function requiredInstaller(cluster: Cluster, node: NodeSpec): RequiredImage {
  const digests = node.image.installer === undefined ? node.image.digests : undefined;
  return { node: node.name, factory: factoryOf(node), image: imageOf(cluster, node), installs: true, digests };
}

/** The medium that the node boots from before it is installed. */
export function requiredMedia(cluster: Cluster, node: NodeSpec): RequiredImage {
  return { node: node.name, factory: factoryOf(node), image: mediaImageOf(cluster, node), installs: false };
}
