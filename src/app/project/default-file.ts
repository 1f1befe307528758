/** Finds the default cluster file, used when the command line names none. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';

const NAMES = ['cluster.yaml', 'cluster.yml'] as const;

/** The first of the usual names that exists in the folder; `cluster.yaml` when none does. */
export function defaultFile(folder: string): string {
  return NAMES.find((name) => existsSync(resolve(folder, name))) ?? NAMES[0];
}

/** Reports that `cluster.yaml` shadows `cluster.yml`, whose edits would be silently ignored. */
export function shadowedFileFindings(folder: string, file: string): readonly Finding[] {
  const [first, second] = NAMES;
  if (file !== first || !existsSync(resolve(folder, second))) return [];
  const message = `${second} is not read, since there is also a ${first}`;
  return [{ ...byRule('second-cluster-file'), message, hint: 'Remove or rename one of the two.' }];
}
