/** Talos releases that no registry serves. The lab takes their programs from directories (docs/talos-lab.md). */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import * as z from 'zod';
import { compareVersions } from '../../../src/catalog/version.ts';

const description = z.strictObject({
  version: z.string().transform((version) => version.replace(/^v/, '')),
  etcd: z.string(),
  coredns: z.string(),
  flannel: z.string(),
  kernel: z.string(),
});

export type GivenRelease = z.output<typeof description> & { readonly directory: string };

/** The releases in these directories, oldest first. The list has the form of PATH. */
export function readGivenReleases(directories = ''): readonly GivenRelease[] {
  return directories
    .split(delimiter)
    .filter((directory) => directory !== '')
    .map((directory) => readRelease(resolve(directory)))
    .toSorted((one, other) => compareVersions(one.version, other.version));
}

function readRelease(directory: string): GivenRelease {
  const file = join(directory, 'release.json');
  const parsed = description.safeParse(JSON.parse(readFileSync(file, 'utf8')));
  if (!parsed.success) throw new Error(`${file} does not describe a Talos release:\n${z.prettifyError(parsed.error)}`);

  return { ...parsed.data, directory };
}

/** The program's path, and a stamp that changes when it is built again. */
export function givenProgram({ directory, version }: GivenRelease, name: string): { path: string; stamp: number } {
  const path = join(directory, name);
  if (!existsSync(path)) throw new Error(`the lab needs the program ${name} of Talos ${version} in ${directory}`);

  return { path, stamp: statSync(path).mtimeMs };
}
