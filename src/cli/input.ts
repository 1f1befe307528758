/** Files that commands read by name: `-` is standard input. */
import { resolve } from 'node:path';
import { IchorError } from '../base/errors.ts';
import { isEmptyYaml } from '../base/yaml-text.ts';
import type { IchorContext } from './context.ts';
import { describeFileError } from '../base/file-trouble.ts';
import { readTextFile } from '../base/text-file.ts';

export async function readInput(context: IchorContext, file: string, maxBytes?: number): Promise<string> {
  if (file === '-') return context.readStdin(maxBytes);
  try {
    return readTextFile(resolve(context.cwd, file), file, maxBytes);
  } catch (reason) {
    if (reason instanceof IchorError) throw reason;
    throw new IchorError('not-found', `${file} cannot be read: ${describeFileError(reason)}`, {
      hint: 'Check the path; - reads standard input.',
      cause: reason,
    });
  }
}

/** Reads patches in order, skipping those that contain only comments. */
export async function readPatches(context: IchorContext, patches: readonly string[]): Promise<readonly string[]> {
  const texts = await Promise.all(patches.map((patch) => readPatch(context, patch)));
  return texts.filter((text) => !isEmptyYaml(text));
}

/** Reads a patch as talosctl does: `@file`, or inline text. Text without a newline, space or leading bracket is treated as a file name. */
async function readPatch(context: IchorContext, patch: string): Promise<string> {
  if (patch.startsWith('@')) return readInput(context, patch.slice(1));
  const isFileName = !/[\n ]/.test(patch) && !patch.startsWith('[') && !patch.startsWith('{');
  return isFileName ? readInput(context, patch) : patch;
}
