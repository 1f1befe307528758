/** Detects an image that an installer has written during this boot. Only machined's log shows it. */
import { isContainer } from '../../catalog/platforms.ts';
import { parseInstallerEvent } from '../../talos/installer-log.ts';
import type { FactReaders, FactSource } from './fact-reader.ts';
import { readExtensions, readTalosVersion } from './machine.ts';
import { read, unread } from './observation.ts';
import { readBootedEntry, readEntries } from './systemd-boot.ts';

export const unbootedImageFact: FactReaders<'unbootedImage'> = {
  async unbootedImage({ node, session, mode, options, wantedConfig }) {
    if (mode !== 'secure' || wantedConfig === undefined || (node !== undefined && isContainer(node)))
      return unread('no upgrade is due');

    const [talos, { schematic = '' }] = await Promise.all([
      readTalosVersion(session, options),
      readExtensions(session, options),
    ]);

    // The log is long, so read it only if the running image differs from the image in the config.
    if ([`:${talos}`, schematic].every((part) => wantedConfig.config.includes(part)))
      return unread('no upgrade is due');

    const last = await readLastInstaller({ session, options });
    return read(last?.isWritten === true ? last.image : null, 'the log of machined');
  },
};

export interface LastInstaller {
  readonly image: string;
  /** False if the installer is still running or has failed. */
  readonly isWritten: boolean;
  /** It has made its image GRUB's default, which a later failure does not undo. */
  readonly isDefault?: true;
  readonly hasFailed?: true;
  /** Nothing shows whether the installer has succeeded. It counts as written, since a second one could overwrite the running image. */
  readonly isUnconfirmed?: true;
}

export async function readLastInstaller({
  session,
  options,
}: Pick<FactSource, 'session' | 'options'>): Promise<LastInstaller | undefined> {
  let last: LastInstaller | undefined;
  let earlier: LastInstaller | undefined;

  for await (const line of session.logs({ id: 'machined' }, options)) {
    const event = parseInstallerEvent(line);
    if (event?.kind === 'writing') [earlier, last] = [last, { image: event.installer, isWritten: false }];
    else if (event?.kind === 'not-started') last = earlier;
    else if (event?.kind === 'written') last &&= { ...last, isWritten: true };
    else if (event?.kind === 'ended') last &&= { ...last, isWritten: true, isUnconfirmed: true };
    else if (event?.kind === 'default') last &&= { ...last, isDefault: true };
    else if (event?.kind === 'failed') last &&= { ...last, hasFailed: true };
    else if (event?.kind === 'reverted') last = undefined;
  }

  return last?.isUnconfirmed === true ? confirmByBootLoader({ session, options }, last) : last;
}

/** An installer makes its image systemd-boot's default only after it has copied the image. GRUB's default cannot be read. */
async function confirmByBootLoader(
  source: Pick<FactSource, 'session' | 'options'>,
  last: LastInstaller,
): Promise<LastInstaller> {
  const booted = await readBootedEntry(source);
  if (booted === undefined) return last;

  const [next = booted] = await readEntries(source, 'LoaderEntryDefault');
  const { image } = last;

  return next === booted ? { image, isWritten: false, hasFailed: true } : { image, isWritten: true };
}
