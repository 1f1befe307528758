/** The images that boot machines before there is a cluster file: plain Talos for bare metal, in the version that `ichor init` writes. */
import { recommendedRelease } from '../../catalog/versions.ts';
import { imageUrls } from '../../images/urls.ts';
import { loadCluster } from '../../spec/load.ts';
import type { Cluster } from '../../spec/model.ts';
import { kubernetesFor } from '../../spec/template.ts';
import { VANILLA_SCHEMATIC_ID } from '../../talos/schematic/schematic.ts';

/** Named as the Image Factory names their files, without `metal-`. */
export const PLAIN_IMAGES = {
  amd64: { arch: 'amd64', secureboot: false },
  arm64: { arch: 'arm64', secureboot: false },
  'amd64-secureboot': { arch: 'amd64', secureboot: true },
  'arm64-secureboot': { arch: 'arm64', secureboot: true },
} as const;

export const DEFAULT_PLAIN_IMAGE = 'amd64';

export function plainIsoUrl(talos: string = recommendedRelease()): string {
  const image = PLAIN_IMAGES[DEFAULT_PLAIN_IMAGE];
  return imageUrls({ ...image, schematicId: VANILLA_SCHEMATIC_ID, talos, platform: 'metal' }).iso;
}

/** A cluster with a node named after each plain image, so that these take the same path as every other node's image. Nothing contacts it. */
export async function plainImageCluster(): Promise<Cluster> {
  const talos = recommendedRelease();
  const nodes = Object.entries(PLAIN_IMAGES).map(([name, image], index) => [
    name,
    { role: 'controlplane', platform: 'metal', address: `192.0.2.${index + 1}/24`, image },
  ]);
  const text = JSON.stringify({
    ichor: 1,
    name: 'plain',
    endpoint: 'https://192.0.2.1:6443',
    talos,
    kubernetes: kubernetesFor(talos),
    nodes: Object.fromEntries(nodes),
  });
  const { cluster, findings } = await loadCluster({ path: 'plain.yaml', readFile: () => text });
  if (cluster === undefined) throw new Error(`the file of the plain images is invalid: ${findings[0]?.message}`);

  return cluster;
}
