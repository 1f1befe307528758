/**
 * Finds a GRUB node whose next boot starts another image than the one that it runs. Talos does not mount the partition with GRUB's default. But
 * only an installer, a rollback and Talos' own revert change it, so it follows from machined's log and the record of the last upgrade.
 */
import type { GrubFallback } from '../../kubernetes/grub-fallback.ts';
import { isTalosError } from '../../talos-api/errors.ts';
import type { TalosNodeSession } from '../../talos-api/port.ts';
import { lastUpgradeIn, type LoggedUpgrade } from '../../talos/installer-log.ts';
import { NOT_SYSTEMD_BOOT } from './boot-entries.ts';
import { readIsUpgradeBoot } from './boot-fallback.ts';
import { readLastInstaller } from './installed-image.ts';
import { read, unread, valueOf, type BootEntries, type Fact, type NodeObservation } from './observation.ts';

type Seen = Pick<NodeObservation, 'facts'>;

/** The facts that must be read together with `bootEntries`. */
export const GRUB_FACTS = ['bootId', 'talos', 'schematic', 'extensions', 'kernelArgs', 'kubernetesNode'] as const;

const UNKNOWN_DEFAULT =
  "GRUB has started the image from before its last upgrade, and its log does not show GRUB's default";

/** Talos keeps two files of 5 MiB for each service, from 1.12 on. */
const STORED_LOGS = ['/var/log/machined.log', '/var/log/machined.log.1'];

/** Returns true if systemd-boot has not started the node. A node that always boots from the network counts too. */
export function hasGrub({ facts: { bootEntries } }: Seen): boolean {
  if (bootEntries.kind === 'read') return bootEntries.value.loader === 'grub';
  return bootEntries.why === NOT_SYSTEMD_BOOT || bootEntries.why === UNKNOWN_DEFAULT;
}

/** Returns true if the node may have been started from GRUB's menu, past a default that does not boot. */
export function hasUnknownDefault({ facts: { bootEntries } }: Seen): boolean {
  return bootEntries.kind === 'unread' && bootEntries.why === UNKNOWN_DEFAULT;
}

/** Returns the slot that GRUB has started. The result is undefined after a kexec, which always starts the default. */
export function bootedSlot({ facts }: Seen): string | undefined {
  const words = valueOf(facts.kernelArgs)?.commandLine ?? [];
  return words.flatMap((word) => /^BOOT_IMAGE=.*\/([AB])\/vmlinuz$/.exec(word)?.[1] ?? [])[0];
}

/** Returns all that a node reports of its image. */
export function imageSignature({ facts }: Seen): string | undefined {
  const talos = valueOf(facts.talos);
  const extensions = valueOf(facts.extensions);
  if (talos === undefined || extensions === undefined) return undefined;
  return `${talos} ${valueOf(facts.schematic) ?? extensions.toSorted().join()}`.trim();
}

export function grubFallbackOf(seen: Seen): GrubFallback | undefined {
  const node = valueOf(seen.facts.kubernetesNode);
  return hasGrub(seen) && node?.grubFallback?.machineId === node?.machineId ? node?.grubFallback : undefined;
}

/** Returns the record of the node's last upgrade, if the node has rebooted since and still runs the image from before it. */
export function abandonedUpgrade(seen: Seen): GrubFallback | undefined {
  const record = grubFallbackOf(seen);
  const bootId = valueOf(seen.facts.bootId);
  const slot = bootedSlot(seen);
  if (record?.image === undefined || bootId === undefined || bootId === record.bootId) return undefined;

  const started = valueOf(seen.facts.kernelArgs)?.commandLine ?? [];
  const isSame =
    record.image === imageSignature(seen) &&
    (slot === undefined || slot === (record.slot ?? slot)) &&
    (record.lacks ?? []).every((argument) => !started.includes(argument));

  return isSame ? record : undefined;
}

/** Returns undefined if nothing shows or suggests another default. Asks the node only if an upgrade has not led to its image. */
export async function readGrubEntries(
  seen: Seen,
  session: TalosNodeSession,
  signal: AbortSignal,
): Promise<Fact<BootEntries> | undefined> {
  const record = grubFallbackOf(seen);
  const bootId = valueOf(seen.facts.bootId);
  const slot = bootedSlot(seen);
  if (record === undefined) return undefined;

  const booted = `Talos ${valueOf(seen.facts.talos) ?? ''}${slot === undefined ? '' : ` in GRUB's slot ${slot}`}`;
  const entries = { booted, next: record.installer, menu: [], loader: 'grub' } as const;
  const from = 'the record on its Node, the log of machined';
  if (record.bootId === bootId) {
    // An action reads the log again before it installs or rolls back anything.
    const last = await readLastInstaller({ session, options: { signal } }).catch(() => signal.throwIfAborted());
    if (last?.isWritten === true) return read({ ...entries, next: last.image, installer: last.image }, from);
    return last?.isDefault === true && last.hasFailed === true
      ? read({ ...entries, next: last.image }, from)
      : undefined;
  }

  const isRolledBack = (record.rolledBackIn ?? bootId) !== bootId;
  if (isRolledBack || abandonedUpgrade(seen) === undefined) return undefined;
  if (slot === undefined) return seen.facts.kernelArgs.kind === 'read' ? undefined : unread(UNKNOWN_DEFAULT);

  const isPassedOver = await readIsStillDefault(record, session, signal).catch(() => signal.throwIfAborted());
  if (isPassedOver === undefined) return unread(UNKNOWN_DEFAULT);

  return isPassedOver ? read(entries, from) : undefined;
}

/**
 * Returns whether the recorded installer has changed the default, and nothing has changed it back. An installer that succeeds notes a
 * fallback in META. Talos' revert deletes that note silently. Otherwise the first boot that gets ready drops it and logs that, whichever
 * image it runs.
 */
async function readIsStillDefault(
  { installer }: GrubFallback,
  session: TalosNodeSession,
  signal: AbortSignal,
): Promise<boolean | undefined> {
  const logged = await readStoredUpgrade(session, signal);
  if (logged !== undefined && logged.installer !== installer) return undefined;
  if (logged?.isSwitchedBack === true) return false;
  if (logged?.isDefault === true) return true;
  const isFirstBoot = valueOf(await readIsUpgradeBoot(session, signal));
  return isFirstBoot === true || logged !== undefined ? isFirstBoot : undefined;
}

async function readStoredUpgrade(session: TalosNodeSession, signal: AbortSignal): Promise<LoggedUpgrade | undefined> {
  let text = '';
  for (const path of STORED_LOGS) {
    try {
      text = Buffer.from(await session.readFile(path, { signal })).toString('utf8') + text;
    } catch (reason) {
      if (isTalosError(reason) && reason.message.includes('no such file')) return undefined;
      throw reason;
    }

    const logged = lastUpgradeIn(text.split('\n'));
    if (logged !== undefined) return logged;
  }

  return undefined;
}
