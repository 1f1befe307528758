/** Finds iPXE's binaries, which Ichor does not ship, in the folders where distributions install them. */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { FIRMWARE } from '../firmware.ts';

export interface IpxeBinary {
  /** The name under which the binary is served. */
  readonly name: string;
  readonly path: string;
  readonly sizeBytes: number;
  readonly changedAt: number;
}

/** Debian's and Ubuntu's package `ipxe`. */
export const SYSTEM_FOLDERS: readonly string[] = ['/usr/lib/ipxe'];

/** Debian 13 has no `snponly.efi` for ARM64. It ships an iPXE build with native drivers instead. */
const OTHER_NAMES: Readonly<Record<string, string>> = { 'arm64/snponly.efi': 'ipxe-arm64.efi' };

/** Returns the binaries that exist. Earlier folders take precedence. */
export function findIpxeBinaries(folders: readonly string[]): readonly IpxeBinary[] {
  return FIRMWARE.flatMap(({ file: name }) => {
    const places = folders.flatMap((folder) => [name, OTHER_NAMES[name] ?? name].map((file) => join(folder, file)));
    for (const path of places) {
      const found = statSync(path, { throwIfNoEntry: false });
      if (found?.isFile()) return [{ name, path, sizeBytes: found.size, changedAt: found.mtimeMs }];
    }
    return [];
  });
}
