/** Rules of InlineDataVolumeConfig (Talos' `config/types/block/inline_data_volume_config.go`, 1.15). */
import { byteLength } from '../checks.ts';
import { at, entries, integer, text, type Field } from '../field.ts';
import { all, type DocumentRules, type RuleContext } from '../rule.ts';
import { volumeName } from './volumes.ts';

export const inlineDataRules: DocumentRules = { InlineDataVolumeConfig: all(volumeName(34), files, limits) };

const MAX_ENTRIES = 256;
const BLOCK_BYTES = 4096;
const MAX_BYTES = 1024 * 1024;

function files(document: Field, context: RuleContext): void {
  const byPath = new Map(entries(at(document, 'files')));
  if (byPath.size === 0) context.error(at(document, 'files'), 'at least one file is required');

  for (const [path, file] of byPath) {
    if (byteLength(path) > 1024 || !path.split('/').every(isPlainName))
      context.error(file, 'the path must be relative, and no part of it may be empty, be . or start with ..');
    else if (parentsOf(path).some((parent) => byPath.has(parent)))
      context.error(file, 'the path lies below another file');

    if (integer(at(file, 'mode')) > 0o777) context.error(at(file, 'mode'), 'the mode must be at most 0o777');
  }
}

function limits(document: Field, context: RuleContext): void {
  const field = at(document, 'files');
  const list = entries(field);
  const directories = new Set(list.flatMap(([path]) => parentsOf(path)));
  if (list.length > MAX_ENTRIES || directories.size > MAX_ENTRIES)
    context.error(field, `a volume takes at most ${MAX_ENTRIES} files and ${MAX_ENTRIES} directories`);

  const blocks = list.reduce(
    (sum, [, file]) => sum + Math.ceil(byteLength(text(at(file, 'contents'))) / BLOCK_BYTES),
    0,
  );
  if (blocks * BLOCK_BYTES > MAX_BYTES) context.error(field, 'the files take more than 1MiB, in blocks of 4KiB');
}

function isPlainName(name: string): boolean {
  return name !== '' && name !== '.' && !name.startsWith('..') && !name.includes('\0') && byteLength(name) <= 255;
}

function parentsOf(path: string): readonly string[] {
  return [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index));
}
