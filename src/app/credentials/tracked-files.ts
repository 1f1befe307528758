/** Reads the files of the next commit from Git's index, not the working tree. It covers the whole repository from any of its folders. */
import { relative, resolve } from 'node:path';
import { decodeStoredText } from '../../secrets/stored-text.ts';
import { IchorError, messageOf } from '../../base/errors.ts';
import { runGit } from '../../base/git.ts';
import type { TrackedFile } from '../../secrets/plaintext.ts';
import { readBlobs, type BlobPart, type GitPlace } from '../project/git-blobs.ts';
import { realPathOf } from '../project/repository.ts';

const MAX_BYTES = 64 * 2 ** 20;
/** The length of a command line is limited. */
const PATHS_PER_CALL = 200;

export interface TrackedCount {
  readonly read: number;
  /** Binary files, very large ones, and submodules. */
  readonly skipped: number;
}

/** `staged` limits it to changed files. Paths are relative to the working directory. A hook's variables apply, since they name its index. */
export async function readTrackedFiles(
  host: GitPlace,
  scope: 'staged' | 'all',
  onFile: (file: TrackedFile) => void,
): Promise<TrackedCount> {
  const cwd = realPathOf(host.cwd);
  const top = { ...host, cwd: resolve(cwd, (await git(host, 'rev-parse', '--show-cdup')).trim()) };
  const changed =
    scope === 'all'
      ? undefined
      : new Set((await git(top, 'diff', '--cached', '--name-only', '--no-renames', '-z')).split('\0'));
  const entries = (await git(top, 'ls-files', '--stage', '-z')).split('\0').flatMap((entry) => {
    const [, mode, id, path] = /^(\d+) (\w+) \d\t(.*)$/s.exec(entry) ?? [];
    return path === undefined || changed?.has(path) === false ? [] : { isSubmodule: mode === '160000', id, path };
  });
  let read = 0;
  const onPart = ({ name, bytes, isFirst, isLast }: BlobPart): void => {
    const text = isFirst && isLast ? textOfBlob(bytes) : undefined;
    if (text === undefined) return;
    read += 1;
    onFile({ path: relative(cwd, resolve(top.cwd, entries[Number(name)]?.path ?? '')), text });
  };
  const list = entries.map(({ id, isSubmodule }, index) => (isSubmodule ? '' : `${id} ${index}\n`)).join('');
  await readBlobs(top, { list, partBytes: MAX_BYTES, onPart }).catch((cause: unknown) => {
    host.signal.throwIfAborted();
    throw new IchorError('failed', `the files of Git's index cannot be read: ${messageOf(cause)}`, {
      hint: 'Check the clone with `git fsck`.',
      cause,
    });
  });

  return { read, skipped: entries.length - read };
}

/** Returns those of `paths` for which the `.gitattributes` in Git's index set the attribute, so that a hook and CI agree. */
export async function pathsWithAttribute(
  host: GitPlace,
  attribute: string,
  paths: readonly string[],
): Promise<ReadonlySet<string>> {
  const marked = new Set<string>();

  for (let start = 0; start < paths.length; start += PATHS_PER_CALL) {
    const batch = paths.slice(start, start + PATHS_PER_CALL);
    // Git answers with three fields for each path: the path, the attribute and its state.
    const fields = (await git(host, 'check-attr', '--cached', '-z', attribute, '--', ...batch)).split('\0');

    for (const [index, path] of batch.entries()) if (fields[3 * index + 2] === 'set') marked.add(path);
  }

  return marked;
}

/** Undefined for binary content. */
function textOfBlob(bytes: Buffer): string | undefined {
  if (!bytes.subarray(0, 8000).includes(0)) return bytes.toString();
  try {
    // PowerShell redirects output as UTF-16.
    return decodeStoredText(bytes, 'the file');
  } catch {
    return undefined;
  }
}

async function git({ cwd, env, signal }: GitPlace, ...args: readonly string[]): Promise<string> {
  try {
    return await runGit(['-C', cwd, ...args], { env, signal });
  } catch (reason) {
    throw new IchorError('failed', `git ${args.join(' ')} failed: ${messageOf(reason)}`, {
      hint: 'Run this inside a Git work tree.',
      cause: reason,
    });
  }
}
