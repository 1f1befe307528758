/** Provides the ISO or disk image that a new VM boots from. The Proxmox host downloads it if its storage lacks it. Nothing is overwritten. */
import { IchorError, messageOf } from '../../base/errors.ts';
import type { Clock } from '../../base/system.ts';
import type { ProxmoxSession, Volume } from './port.ts';
import { followTask } from './tasks.ts';

export interface ImageRequest {
  readonly host: string;
  readonly content: 'iso' | 'import';
  readonly storage: string;
  /** An Image Factory URL: `…/image/SCHEMATIC/v1.13.9/nocloud-amd64.iso`. */
  readonly url: string;
}

/** The download timeout. It is long, because the Image Factory may have to build the image first. */
const DOWNLOAD_MS = 30 * 60_000;
/** Talos ISOs are at least 100 MB, whereas an error page saved as an image is tiny. */
const MIN_IMAGE_BYTES = 50_000_000;

/** Downloads the image to the storage if it is missing, and returns its volume id, such as `local:iso/ichor-….iso`. */
export async function provideImage(
  deps: { readonly session: ProxmoxSession; readonly clock: Clock; readonly report: (message: string) => void },
  request: ImageRequest,
  signal: AbortSignal,
): Promise<string> {
  const { session, clock, report } = deps;
  const { host, storage, content, url } = request;
  const fileName = imageName(url);
  const find = async (): Promise<Volume | undefined> =>
    (await session.volumes(host, storage, content, { signal })).find(({ id }) => id.endsWith(`/${fileName}`));
  const present = await find();
  if (present !== undefined) return requireCompleteImage(present, MIN_IMAGE_BYTES);

  report(`${host} is downloading ${url}`);
  const task = await session.download(host, { storage, content, url, fileName }, { signal });
  let failure: unknown;

  try {
    await followTask(
      { session, clock, what: `the download of ${url} to ${host}`, deadlineMs: DOWNLOAD_MS },
      task,
      signal,
    );
  } catch (reason) {
    signal.throwIfAborted();
    // Not fatal yet: another host may have downloaded the image to a shared storage.
    failure = reason;
  }

  const loaded = await find();
  if (loaded === undefined)
    throw failure ?? new IchorError('failed', `Proxmox: ${fileName} was downloaded, but is not on ${storage}`);

  // Still enforce the minimum size, since the size that the factory reports may itself be that of a bad response.
  return requireCompleteImage(loaded, Math.max(MIN_IMAGE_BYTES, await expectedImageSize(deps, request, signal)));
}

/** The name includes the schematic and version, so an existing file never has to be replaced. */
function imageName(url: string): string {
  const [schematic = '', version = '', file = ''] = url.split('/').slice(-3);
  return `ichor-talos-${version}-${schematic.slice(0, 12)}-${file}`;
}

/** Returns the image size that the factory reports, falling back to the minimum image size. */
async function expectedImageSize(
  { session, report }: { readonly session: ProxmoxSession; readonly report: (message: string) => void },
  { host, url }: ImageRequest,
  signal: AbortSignal,
): Promise<number> {
  try {
    return await session.sizeOfUrl(host, url, { signal });
  } catch (reason) {
    signal.throwIfAborted();
    report(`the size of the image could not be compared with the factory's: ${messageOf(reason)}`);
    return MIN_IMAGE_BYTES;
  }
}

function requireCompleteImage({ id, sizeBytes }: Volume, minBytes: number): string {
  if (sizeBytes >= minBytes) return id;
  throw new IchorError(
    'failed',
    `Proxmox: ${id} is not a complete image: it has ${sizeBytes} bytes and should have ${minBytes} or more`,
    {
      hint: 'Delete that file in Proxmox, and check what the factory sends to that host. The next run downloads it again.',
    },
  );
}
