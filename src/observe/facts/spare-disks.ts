/** Finds the disks of a running node that hold data, and that Talos does not use. */
import { valueOf, type NodeObservation, type ObservedDisk } from './observation.ts';

/** Leaves out network disks, and is empty unless the node has shown which disks its volumes use. */
export function usedSpareDisks({ facts }: NodeObservation): readonly ObservedDisk[] {
  const system = valueOf(facts.systemDisk)?.devPath;
  const inUse = (valueOf(facts.volumes) ?? []).flatMap((volume) => [volume.disk, volume.location]);

  // A list without the system's own volumes is incomplete, and does not prove that no volume uses a disk.
  if (system === undefined || !inUse.includes(system)) return [];

  return (valueOf(facts.disks) ?? []).filter((disk) => {
    const devices = [disk.devPath, ...(disk.heldBy ?? []).map((name) => `/dev/${name}`)];
    const isWritable = !disk.readonly && !disk.cdrom && !isNetworkDisk(disk);
    return isWritable && dataOn(disk).length > 0 && !devices.some((path) => inUse.includes(path));
  });
}

/** Something on the node has connected such a disk, so its data is live. */
function isNetworkDisk({ transport, name }: ObservedDisk): boolean {
  return transport === 'iscsi' || /^(rbd|nbd|drbd)/.test(name);
}

export function dataOn({ foreign, contents, devPath }: ObservedDisk): readonly string[] {
  return foreign ?? contents.map((content) => `${content} on ${devPath}`);
}

/** A shorter id could be part of a text by chance. */
const MIN_ID_LENGTH = 8;

/** Returns the one disk whose WWID, UUID or serial number is in these texts. Drivers differ in case and punctuation. */
export function diskNamedIn(texts: readonly string[], disks: readonly ObservedDisk[]): ObservedDisk | undefined {
  const plain = (text: string): string => text.toLowerCase().replaceAll(/[^\da-z]/g, '');
  const [first, second] = disks.filter(({ wwid = '', uuid = '', serial = '' }) =>
    [wwid.replace(/^\w+\./, ''), uuid, serial]
      .map(plain)
      .some((id) => id.length >= MIN_ID_LENGTH && texts.some((text) => plain(text).includes(id))),
  );

  return second === undefined ? first : undefined;
}
