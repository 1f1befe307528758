/** Support for running as a single executable (tools/build-binary.ts), which embeds the files of dist/cli. */
import { resolve } from 'node:path';

function isSingleExecutable(): boolean {
  return process.getBuiltinModule('node:sea').isSea();
}

/** Returns an embedded file by its path below dist/cli. The buffer is shared, so do not modify it. Undefined outside a single executable. */
export function embeddedFile(name: string): Buffer | undefined {
  if (!isSingleExecutable()) return undefined;
  const asset: ArrayBuffer | string = process.getBuiltinModule('node:sea').getRawAsset(name);
  return typeof asset === 'string' ? Buffer.from(asset) : Buffer.from(asset, 0);
}

/** The command line that starts this program again, from any folder. */
export function ownCommand(): readonly string[] {
  return isSingleExecutable() ? [process.execPath] : [process.execPath, resolve(process.argv[1] ?? 'ichor')];
}
