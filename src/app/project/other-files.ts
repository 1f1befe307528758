/** Looks at files and folders for what `spec/other-file.ts` recognises. */
import { closeSync, openSync, readdirSync, readSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';
import { otherFile, refuseOtherFile, type Expected, type FileKind, type OtherFile } from '../../spec/other-file.ts';

const HEAD_BYTES = 512 * 1024;
const MAX_FILES = 200;
/** Where talhelper, Talos' manual and most repositories keep these files. */
const USUAL_FOLDERS = ['.', 'talos', 'clusterconfig', '_out'];

/** Undefined for anything but a readable regular file: a pipe can be read only once. */
export function recogniseFile(cwd: string, file: string): OtherFile | undefined {
  const path = resolve(cwd, file);
  let handle: number | undefined;

  try {
    const stats = statSync(path);
    if (!stats.isFile()) return undefined;

    handle = openSync(path, 'r');
    const head = Buffer.alloc(Math.min(stats.size, HEAD_BYTES));
    readSync(handle, head);

    // Not `decodeText`: the head may end inside a character, and binary files are recognised too.
    const encoding = getBOMEncoding(head);
    return otherFile(file, encoding === null ? head.toString('latin1') : new TextDecoder(encoding).decode(head));
  } catch {
    // The command that needs the file reports why it cannot be read.
    return undefined;
  } finally {
    if (handle !== undefined) closeSync(handle);
  }
}

/** Only for a file that the command cannot use. Recognition is a guess, so it must not overrule a parser: see `readAs`. */
export function expectFile(cwd: string, file: string, expected: Expected): void {
  refuseOtherFile(recogniseFile(cwd, file), expected);
}

/** Runs the command's own reader. If that fails on a file of another kind, the error says what the file is. */
export async function readAs<T>(cwd: string, file: string, expected: Expected, read: () => T | Promise<T>): Promise<T> {
  const found = recogniseFile(cwd, file);
  // Encrypted values parse as text, and would fail only where they are used.
  if (found?.kind === 'encrypted') refuseOtherFile(found, expected);

  try {
    return await read();
  } catch (reason) {
    refuseOtherFile(found, expected);
    throw reason;
  }
}

/** Names the folder's most useful file of another tool, and the way in from it. `kinds` limits the choice. */
export function wayInFrom(cwd: string, folder: string, kinds?: readonly FileKind[]): string | undefined {
  const [best] = USUAL_FOLDERS.flatMap((inner) => filesIn(cwd, join(folder, inner)))
    .flatMap((file) => recogniseFile(cwd, file) ?? [])
    .filter(({ kind }) => kind !== 'cluster' && kinds?.includes(kind) !== false)
    .toSorted((left, right) => left.rank - right.rank);
  return best && `${best.file} is ${best.what}. ${best.hint}`;
}

/** The way in from a file or folder that was given in place of a command. */
export function wayInFromPath(cwd: string, path: string): string | undefined {
  const found = recogniseFile(cwd, path);
  return found === undefined ? wayInFrom(cwd, path) : `${path} is ${found.what}. ${found.hint}`;
}

/** A cluster file in the folder or in a usual subfolder, under any name. */
export function nearbyClusterFile(cwd: string): string | undefined {
  return USUAL_FOLDERS.flatMap((inner) => filesIn(cwd, inner)).find(
    (file) => recogniseFile(cwd, file)?.kind === 'cluster',
  );
}

/** The hint for a folder without the default cluster file. What the folder has comes before `ichor init`. */
export function missingFileHint(cwd: string): string {
  const own = nearbyClusterFile(cwd);
  if (own !== undefined) return `${own} is a cluster file. Specify it with --file.`;
  const wayIn = wayInFrom(cwd, '.');
  return wayIn === undefined
    ? 'Create a cluster file with `ichor init --discover`, or specify yours with --file.'
    : `${wayIn} For a new cluster, run \`ichor init\`.`;
}

function filesIn(cwd: string, folder: string): readonly string[] {
  try {
    return readdirSync(resolve(cwd, folder))
      .filter((name) => /config$|\.(ya?ml|json|tfstate|db|snap|snapshot|tar|age|zst)$/.test(name))
      .filter((name) => !name.endsWith('.schema.json'))
      .toSorted()
      .slice(0, MAX_FILES)
      .map((name) => join(folder, name));
  } catch {
    return [];
  }
}
