/**
 * Reads which image a node runs, and which one its next boot starts. They differ once an installer has run, and after a choice in the boot
 * menu, which holds for one boot. systemd-boot shows both in EFI variables; for GRUB see `grub-entries.ts`.
 */
import { isContainer } from '../../catalog/platforms.ts';
import type { FactReaders } from './fact-reader.ts';
import { readLastInstaller } from './installed-image.ts';
import { readTalosVersion } from './machine.ts';
import { read, unread, valueOf, type BootEntries, type NodeObservation } from './observation.ts';
import { readBootedEntry, readEntries, versionOfEntry } from './systemd-boot.ts';

export const NOT_SYSTEMD_BOOT = 'systemd-boot has not started it';

export const bootEntriesFact: FactReaders<'bootEntries'> = {
  async bootEntries(source) {
    const { node, session, mode, options } = source;
    if (mode !== 'secure' || (node !== undefined && isContainer(node))) return unread('it has not booted from a disk');

    const booted = await readBootedEntry(source);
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
