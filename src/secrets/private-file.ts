/** Files that hold secrets: mode 0600, written whole or not at all. */
import { lstatSync } from 'node:fs';
import { IchorError } from '../base/errors.ts';
import { describeFileError } from '../base/file-trouble.ts';
import { readTextFileIfThere } from '../base/text-file.ts';
import { createFile, makeFolder, replaceFile } from '../base/written-file.ts';
import { decodeStoredText } from './stored-text.ts';

const OWNER_ONLY = 0o600;

/** Undefined when there is no such file. */
export async function readOptionalFile(path: string): Promise<string | undefined> {
  try {
    return readTextFileIfThere(path, path, decodeStoredText);
  } catch (cause) {
    if (cause instanceof IchorError) throw cause;
    throw new IchorError('invalid-input', `${path} cannot be read: ${describeFileError(cause)}`, { cause });
  }
}

/** Returns false without writing if the file exists. If two processes race, only one creates the file. */
export function createPrivateFile(path: string, content: string | Uint8Array): Promise<boolean> {
  return createFile(path, content, OWNER_ONLY);
}

/** Replaces an existing file; a symbolic link stays, and its target is replaced. */
export function replacePrivateFile(path: string, content: string | Uint8Array): Promise<void> {
  return replaceFile(path, content, OWNER_ONLY);
}

/** Creates the user's config folder with mode 0700 if it is missing. */
export function ensurePrivateFolder(path: string): Promise<void> {
  return makeFolder(path, { mode: 0o700, hint: 'Choose another file with --to, or print the config with --print.' });
}

/** True if users other than the owner can read the file. Undefined on systems without Unix permissions. */
export async function isOpenToOthers(path: string): Promise<boolean | undefined> {
  if (process.platform === 'win32') return undefined;
  return (lstatSync(path).mode & 0o077) !== 0;
}
