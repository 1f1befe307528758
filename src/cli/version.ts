/** The package version, read from a path that works for both the bundle and the sources. */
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
