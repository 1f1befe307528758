/** The version of this package, read where both the bundle and the sources find it. */
import { readFileSync } from 'node:fs';
import { embeddedFile } from '../base/executable.ts';

interface PackageFile {
  readonly version: string;
}

function readVersion(): string {
  // dist/cli/*.js and src/cli/*.ts both lie two folders below the package's root.
  const bytes = embeddedFile('package.json') ?? readFileSync(new URL('../../package.json', import.meta.url));
  const file: PackageFile = JSON.parse(bytes.toString());
  return file.version;
}

export const VERSION: string = readVersion();
