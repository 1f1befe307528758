/**
 * Downloads the images that nodes boot from the network. An image that several nodes share is fetched once.
 */
import { readFile } from 'node:fs/promises';
import type { CachedAsset } from '../../images/cache/asset-cache.ts';
import { createImagePlanner, firstBootImageOf } from '../../images/node-image.ts';
import type { ImageUrls } from '../../images/urls.ts';
import { bootTarget, parseCommandLine, type BootTarget, type NetbootFiles } from '../../netboot/boot-target.ts';
import { onceFor } from '../../base/once.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import type { FetchImage } from './host.ts';

export interface TargetWithFiles {
  readonly target: BootTarget;
  /** The downloaded image files, keyed by their path relative to the server's root. */
  readonly files: ReadonlyMap<string, CachedAsset>;
}

export interface TargetOptions {
  readonly fetchImage: FetchImage;
  /** Kernel arguments that point to a config server. */
  readonly config?: readonly string[];
}

export function createTargetFetcher(
  cluster: Cluster,
  { fetchImage, config = [] }: TargetOptions,
): (node: NodeSpec) => Promise<TargetWithFiles> {
  const planOf = createImagePlanner(cluster);
  const fetched = new Map<string, Promise<CachedAsset>>();
  const lines = new Map<string, Promise<string>>();

  return async (node) => {
    const image = node.image.secureboot && node.meta !== undefined ? firstBootImageOf(cluster, node) : planOf(node);
    const asset = (name: keyof ImageUrls): Promise<CachedAsset> =>
      onceFor(fetched, image.urls[name], () => fetchImage(cluster, node, name));
    const line = await onceFor(lines, image.urls.cmdline, async () => readFile((await asset('cmdline')).path, 'utf8'));
    const target = bootTarget(node, image, { args: parseCommandLine(line), config });
    const files = new Map<string, CachedAsset>();
    for (const [name, path] of assetPaths(target.image.files)) files.set(path, await asset(name));

    return { target, files };
  };
}

function assetPaths(files: NetbootFiles): readonly (readonly [keyof ImageUrls, string])[] {
  return files.kind === 'uki'
    ? [['uki', files.uki]]
    : [
        ['kernel', files.kernel],
        ['initramfs', files.initramfs],
      ];
}
