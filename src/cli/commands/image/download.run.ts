import { copyFile, rename, stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { IchorError, messageOf } from '../../../base/errors.ts';
import type { IchorContext } from '../../context.ts';
import { openImageFetcher } from '../../image-fetcher.ts';
import { print, printJson, say } from '../../output.ts';
import { openEnvironment } from '../../world.ts';
import type { DownloadFlags } from './route.ts';
import { selectImage } from './select.ts';

export async function runDownload(this: IchorContext, flags: DownloadFlags, name?: string): Promise<void> {
  const { cluster, node } = await selectImage(this, flags, name, flags.asset);
  const file = await openImageFetcher(this, openEnvironment(this, {}), flags.confirm)(cluster, node, flags.asset);
  const copy = flags.to === undefined ? undefined : await copyTo(resolve(this.cwd, flags.to), file);
  if (flags.output === 'json')
    return printJson(this, { node: name ?? node.name, ...file, ...(copy !== undefined && { copy }) });

  say(this, `${file.wasCached ? 'Already cached' : 'Verified'}: ${file.sizeBytes} bytes, SHA-256 ${file.sha256}`);
  print(this, copy ?? file.path);
}

/** Copies the image atomically, through a temporary file. */
async function copyTo(path: string, file: { readonly path: string; readonly url: string }): Promise<string> {
  const isFolder = (await stat(path).catch(() => undefined))?.isDirectory() === true;
  const target = isFolder ? join(path, new URL(file.url).pathname.split('/').at(-1) ?? 'image') : path;

  try {
    await copyFile(file.path, `${target}.new`);
    await rename(`${target}.new`, target);
  } catch (reason) {
    throw new IchorError('failed', `${target} cannot be written: ${messageOf(reason)}`, {
      cause: reason,
      hint: `The verified image is at ${file.path}.`,
    });
  }

  return target;
}
