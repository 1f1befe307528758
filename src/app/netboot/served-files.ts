/** Writes publicly served files atomically. Removes stale files from earlier runs, and leaves files that Ichor did not create. */
import { mkdir, readdir, readFile, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { replaceFile } from '../../base/written-file.ts';
import { MADE_BY } from '../../netboot/ipxe/script.ts';

export interface ServedFiles {
  /** The paths of the files that were written, relative to the served folder. */
  readonly written: readonly string[];
  readonly removed: readonly string[];
}

export async function writeServedFiles(folder: string, files: ReadonlyMap<string, string>): Promise<ServedFiles> {
  for (const [path, content] of files) await writeServedFile(join(folder, path), content);
  const removed: string[] = [];

  for (const path of await textsUnder(folder)) {
    if (files.has(path) || !(await readFile(join(folder, path), 'utf8')).includes(MADE_BY)) continue;
    await rm(join(folder, path));
    removed.push(path);
  }

  return { written: [...files.keys()], removed };
}

/** Writes a world-readable file, regardless of the umask. */
export async function writeServedFile(path: string, content: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await replaceFile(path, content, 0o644);
}

/** The matchbox groups that Ichor is not writing, keyed by path. */
export async function readOtherMatchboxGroups(
  folder: string,
  own: ReadonlyMap<string, string>,
): Promise<ReadonlyMap<string, string>> {
  const paths = (await textsUnder(folder, /^groups\/[^/]+\.json$/)).filter((path) => !own.has(path));
  const texts = await Promise.all(paths.map((path) => readFile(join(folder, path), 'utf8')));
  return new Map(paths.map((path, index) => [path, texts[index] ?? '']));
}

async function textsUnder(folder: string, name = /\.(ipxe|json|conf|md)$/): Promise<readonly string[]> {
  const paths = await readdir(folder, { recursive: true }).catch(() => []);
  return paths.filter((path) => name.test(path)).toSorted();
}
