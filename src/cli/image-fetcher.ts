/** Image downloads for a command: asks before a schematic becomes public, and prints progress. */
import type { Environment } from '../app/environment/environment.ts';
import type { FetchImage } from '../app/netboot/host.ts';
import { createImageFetcher } from '../app/netboot/image-file.ts';
import { prepareFactoryImages } from '../app/runs/image-factory.ts';
import { decimalSize } from '../base/byte-size.ts';
import { renderDuration } from '../base/duration.ts';
import type { DownloadProgress } from '../images/cache/meter.ts';
import { imageOfAsset } from '../images/node-image.ts';
import { requiredInstaller, requiredMedia } from '../images/required-images.ts';
import { createYesNoPrompt } from './cluster/approval.ts';
import type { IchorContext } from './context.ts';
import { say } from './output.ts';

/** `confirmed` holds the `--confirm` values. */
export function openImageFetcher(
  context: IchorContext,
  environment: Environment,
  confirmed: readonly string[] | undefined,
): FetchImage {
  const { signal } = context;
  const access = {
    fetch: environment.fetchImages,
    confirmed,
    ask: createYesNoPrompt(context),
    isSimulated: environment.simulated !== undefined,
  };

  return createImageFetcher({
    environment,
    signal,
    inform: (text) => say(context, text),
    onProgress: createProgressPrinter(context),
    submit(cluster, node, asset) {
      const requiredImage =
        asset === 'iso'
          ? requiredMedia(cluster, node)
          : { ...requiredInstaller(cluster, node), image: imageOfAsset(cluster, node, asset), installs: false };
      return prepareFactoryImages(context, cluster, { access, wanted: [requiredImage] }, signal);
    },
  });
}

/** Prints a line for every 10 % of each download, which also reads well in a log. */
export function createProgressPrinter(context: IchorContext): (progress: DownloadProgress) => void {
  let shown = 0;
  return ({ receivedBytes, totalBytes, bytesPerSecond, remainingMs }) => {
    const tenth = totalBytes === undefined ? 0 : Math.floor((receivedBytes / totalBytes) * 10);
    if (tenth < shown) shown = 0;
    if (tenth <= shown) return;
    shown = tenth;
    const left = remainingMs === undefined ? '' : `, ${renderDuration(remainingMs)} left`;
    say(context, `  ${tenth * 10} %, ${decimalSize(bytesPerSecond)}/s${left}`);
  };
}
