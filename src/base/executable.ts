/** What differs when Ichor runs as a single executable (tools/build-binary.js), which has the files of dist/cli inside. */
import { resolve } from 'node:path';

export function isSingleExecutable(): boolean {
  return process.getBuiltinModule('node:sea').isSea();
}

/** A file by its path below dist/cli, without a copy: do not write to it. Undefined outside a single executable. */
export function embeddedFile(name: string): Buffer | undefined {
  if (!isSingleExecutable()) return undefined;
  const asset: ArrayBuffer | string = process.getBuiltinModule('node:sea').getRawAsset(name);
  return typeof asset === 'string' ? Buffer.from(asset) : Buffer.from(asset, 0);
}

/** The words that start this program again, from any folder. */
export function ownCommand(): readonly string[] {
  return isSingleExecutable() ? [process.execPath] : [process.execPath, resolve(process.argv[1] ?? 'ichor')];
}
