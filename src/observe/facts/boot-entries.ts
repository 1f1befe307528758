/**
 * Reads which image a node runs, and which one its next boot starts. They differ once an installer has run, and after a choice in the boot
 * menu, which holds for one boot. systemd-boot shows both in EFI variables; for GRUB see `grub-entries.ts`.
 */
import * as z from 'zod';
import { comparableVersion } from '../../catalog/builds.ts';
import { isContainer } from '../../catalog/platforms.ts';
import { isTalosError } from '../../talos-api/errors.ts';
import { defineKind, readAll } from '../../talos-api/resources/kind.ts';
import type { FactReaders, FactSource } from './fact-reader.ts';
import { readLastInstaller } from './installed-image.ts';
import { readTalosVersion } from './machine.ts';
import { read, unread, valueOf, type BootEntries, type NodeObservation } from './observation.ts';

export const NOT_SYSTEMD_BOOT = 'systemd-boot has not started it';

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

export const bootEntriesFact: FactReaders<'bootEntries'> = {
  async bootEntries(source) {
    const { node, session, mode, options } = source;
    if (mode !== 'secure' || (node !== undefined && isContainer(node))) return unread('it has not booted from a disk');

    const [booted] = entriesAmong(await readAll(session, bootedEntryKind, options));
    if (booted === undefined) return unread(NOT_SYSTEMD_BOOT);

    const [talos, [next = booted], menu] = await Promise.all([
      readTalosVersion(session, options),
      readEntries(source, 'LoaderEntryDefault'),
      readEntries(source, 'LoaderEntries'),
    ]);
    if (versionOfEntry(booted) !== talos) return unread(`it runs ${talos}, but reports the boot entry ${booted}`);

    const last = next === booted ? undefined : await readLastInstaller(source);
    const from = 'BootedEntries, EFI variables';
    if (last?.isWritten === true) return read({ booted, next, menu, installer: last.image }, from);

    // The firmware can remember a default of an earlier installation, which systemd-boot ignores.
    return read({ booted, next: menu.includes(next) ? next : booted, menu }, from);
  },
};

export function bootEntriesOf({ facts }: NodeObservation): BootEntries | undefined {
  return valueOf(facts.bootEntries);
}

/** Returns the node's entries if its next boot starts another image than the one that it runs. */
export function otherNextBoot(node: NodeObservation): BootEntries | undefined {
  const entries = bootEntriesOf(node);
  return entries?.next === entries?.booted ? undefined : entries;
}

/** Works like `otherNextBoot`, but only if that image may not boot: it was passed over in the boot menu, or its installer has failed. */
export function bypassedDefault(node: NodeObservation): BootEntries | undefined {
  const entries = otherNextBoot(node);
  return entries?.installer === undefined ? entries : undefined;
}

export function nextBootText({ booted, next }: BootEntries): string {
  return `it runs ${booted}, but its next boot starts ${next}`;
}

export function versionOfEntry(entry: string): string {
  return comparableVersion(ENTRY.exec(entry)?.[1] ?? '');
}

/** Decodes the entries in an EFI variable. A variable has four bytes of attributes, and then UTF-16 strings that each end with a zero. */
async function readEntries({ session, options }: FactSource, variable: string): Promise<readonly string[]> {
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
