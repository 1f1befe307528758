/** Fetches the files of node images into the cache: submits the schematic, downloads and verifies. */
import { wallClock } from '../../base/system.ts';
import { createAssetCache } from '../../images/cache/asset-cache.ts';
import type { DownloadProgress } from '../../images/cache/meter.ts';
import { comparePublished, readPublishedChecksum } from '../../images/factory/published-checksum.ts';
import { imageOfAsset } from '../../images/node-image.ts';
import { factoryFetchOf } from '../environment/environment.ts';
import type { FetchImage, ServerHost } from './host.ts';

export interface ImageFetcherDeps extends Pick<ServerHost, 'environment' | 'signal' | 'inform'> {
  /** Submits the image's schematic to its factory. That may need the operator's consent. */
  submit(...wanted: Parameters<FetchImage>): Promise<void>;
  onProgress(progress: DownloadProgress): void;
}

export function createImageFetcher(deps: ImageFetcherDeps): FetchImage {
  const { environment, signal, inform, submit, onProgress } = deps;
  const { imageFolder } = environment;

  return async (cluster, node, asset) => {
    const fetch = factoryFetchOf(environment);
    const url = imageOfAsset(cluster, node, asset).urls[asset];
    const cache = createAssetCache({ folder: imageFolder, fetch, clock: wallClock });
    const present = await cache.find(url);

    if (present !== undefined) {
      if ((await comparePublished(fetch, present, signal)) !== 'other') return present;
      inform(`The cached copy of ${url} differs from the factory's; downloading it again`);
    }

    await submit(cluster, node, asset);
    const checksum = await readPublishedChecksum(fetch, url, signal);
    inform(`Downloading ${url}`);
    const file = await cache.get({ url, signal, onProgress, checksum });
    if (checksum === undefined)
      inform('This factory publishes no checksums, so Ichor checked only the size, type and structure of the file.');

    return file;
  };
}
