/** Reads systemd-boot's entries from Talos and from the EFI variables. */
import * as z from 'zod';
import { comparableVersion } from '../../catalog/builds.ts';
import { isTalosError } from '../../talos-api/errors.ts';
import { defineKind, readAll } from '../../talos-api/resources/kind.ts';
import type { FactSource } from './fact-reader.ts';

type Source = Pick<FactSource, 'session' | 'options'>;

const SYSTEMD_BOOT = '4a67b082-0a4c-41cf-b6c7-440b29bb8c4f';

/**
 * An entry is named like `Talos-v1.14.1.efi`, and a second image of that version is `Talos-v1.14.1~1.efi`. systemd-boot
 * reports names in lower case.
 */
const ENTRY = /^talos-(v\d+\.\d+\.\d+[^~]*?)(~\d+)?\.efi/i;

const bootedEntryKind = defineKind({
  namespace: 'runtime',
  type: 'BootedEntries.talos.dev',
  schema: z.object({ bootedEntry: z.string().default('') }),
  map: ({ bootedEntry }) => bootedEntry,
});

/** Undefined if another boot loader has started the node. */
export async function readBootedEntry({ session, options }: Source): Promise<string | undefined> {
  return entriesAmong(await readAll(session, bootedEntryKind, options))[0];
}

export function versionOfEntry(entry: string): string {
  return comparableVersion(ENTRY.exec(entry)?.[1] ?? '');
}

/** Decodes the entries in an EFI variable. A variable has four bytes of attributes, and then UTF-16 strings that each end with a zero. */
export async function readEntries({ session, options }: Source, variable: string): Promise<readonly string[]> {
  try {
    const bytes = await session.readFile(`/sys/firmware/efi/efivars/${variable}-${SYSTEMD_BOOT}`, options);
    return entriesAmong(Buffer.from(bytes).toString('utf16le', 4).split('\0'));
  } catch (reason) {
    if (isTalosError(reason) && reason.message.includes('no such file')) return [];
    throw reason;
  }
}

/** Returns each of Talos' images once. The reset entries are profiles of the same files. */
function entriesAmong(names: readonly string[]): readonly string[] {
  const files = names.flatMap((name) => ENTRY.exec(name)?.[0] ?? []);
  return [...new Set(files.map((file) => file.toLowerCase().replace('talos', 'Talos')))];
}
