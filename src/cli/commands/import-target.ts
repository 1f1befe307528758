/** Decides whether an import may write its cluster file over a file that exists. */
import { existsSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { recogniseFile } from '../../app/project/other-files.ts';
import { IchorError } from '../../base/errors.ts';
import { readTextFile } from '../../base/text-file.ts';
import type { ConfigFile } from '../../spec/import/machine-configs.ts';
import type { IchorContext } from '../context.ts';
import { namedFileOf } from '../output.ts';
import type { ImportFlags } from './import.ts';

const CREDENTIAL = /AGE-SECRET-KEY-|AGE-PLUGIN-|age-encryption\.org\/|-----BEGIN |ENC\[AES|^(export )?[A-Z_0-9]+=/m;
const CONFIG = /^(apiVersion|machine|cluster|creation_rules|releases|- op):/m;

/** Even --force replaces no input, config or credential: it may be the only copy. */
export function refuseExisting({ cwd }: IchorContext, flags: ImportFlags, inputs: readonly ConfigFile[] = []): void {
  const file = namedFileOf(flags.to);
  if (file === undefined || !existsSync(resolve(cwd, file))) return;

  const what = protectedContent(cwd, file, inputs);
  if (what !== undefined)
    throw new IchorError('refused', `${file} is ${what}, which an import never overwrites`, {
      hint: 'Choose another path for the new cluster file with --to.',
    });

  if (!flags.force)
    throw new IchorError('refused', `${file} already exists`, {
      hint: 'Choose another path with --to, or overwrite with --force.',
    });
}

function protectedContent(cwd: string, file: string, inputs: readonly ConfigFile[]): string | undefined {
  const found = recogniseFile(cwd, file);
  if (found !== undefined) return found.kind === 'cluster' ? undefined : found.what;

  const path = resolve(cwd, file);
  if (!statSync(path).isFile()) return undefined;

  const text = readTextFile(path, file).trim();
  // The content identifies an input under any path or link.
  if (text !== '' && inputs.some((input) => input.text.trim() === text)) return 'one of the imported files';
  if (CREDENTIAL.test(text)) return 'a file with keys or secrets';

  return CONFIG.test(text) ? 'a config or patch' : undefined;
}
