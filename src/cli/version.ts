/** What package.json says of this build, read from a path that works for both the bundle and the sources. */
import { readFileSync } from 'node:fs';
import { embeddedFile } from '../base/executable.ts';

interface PackageFile {
  readonly version: string;
  readonly engines: { readonly node: `>=${string}` };
}

function readPackageFile(): PackageFile {
  // dist/cli/*.js and src/cli/*.ts both lie two folders below the package's root.
  const bytes = embeddedFile('package.json') ?? readFileSync(new URL('../../package.json', import.meta.url));
  return JSON.parse(bytes.toString());
}

const { version, engines } = readPackageFile();

export const VERSION: string = version;

/** Such as `26.10`. Earlier releases of 26 read only a part of some zstd files, and report no error. */
export const OLDEST_NODE: string = engines.node.slice('>='.length);
