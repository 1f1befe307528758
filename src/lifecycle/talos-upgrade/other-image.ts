/** Determines the version of a node's other image, which a rollback boots. Talos does not report it. */
import { createHash } from 'node:crypto';
import { compareVersions, isAtLeastMinor, minorOf, parseVersion } from '../../catalog/version.ts';
import type { EarlierImage } from '../../kubernetes/upgraded-from.ts';
import { bootEntriesOf } from '../../observe/facts/boot-entries.ts';
import { versionOfEntry } from '../../observe/facts/systemd-boot.ts';
import { hasUnknownDefault } from '../../observe/facts/grub-entries.ts';
import { recordedInstaller } from '../../observe/facts/installer.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';

export interface OtherImage {
  /** The image's version if `isKnown`, and otherwise the oldest that it may have. */
  readonly talos: string;
  readonly isKnown: boolean;
}

/**
 * Undefined if a rollback keeps the running image or undoes one across a minor, or the node does not report its version. Upgrades only raise a version, so a boot menu or a
 * record that another tool has outdated is still a lower bound. Without one, the previous minor is assumed.
 */
export function otherImageOf(seen: NodeObservation): OtherImage | undefined {
  const { facts } = seen;
  const talos = valueOf(facts.talos);
  const entries = bootEntriesOf(seen);

  // A rollback drops an image that is installed but not booted.
  if (talos === undefined || valueOf(facts.unbootedImage) != null || entries?.next !== entries?.booted)
    return undefined;

  // Whichever is GRUB's default, the rollback leads to the running image or to that of the upgrade from it.
  if (hasUnknownDefault(seen)) return undefined;

  const { booted = '', menu = [] } = entries ?? {};
  const other = menu.includes(booted) ? menu.find((entry) => entry !== booted) : undefined;
  if (other !== undefined) return { talos: versionOfEntry(other), isKnown: true };

  const earlier = valueOf(facts.kubernetesNode)?.upgradedFrom;
  // The node has left a newer minor, so whatever was installed since, the other image is of the running minor at least.
  if (earlier !== undefined && !isAtLeastMinor(talos, minorOf(earlier.talos))) return undefined;

  const recorded = earlier !== undefined && isLeftBehind(earlier, seen, talos) ? earlier.talos : undefined;
  // Only Ichor's upgrades keep these two true.
  const isByIchor = valueOf(facts.configKinds)?.installedWith === talos || recordedInstaller(seen) !== undefined;
  if (recorded !== undefined && isByIchor) return { talos: recorded, isKnown: true };

  const { major, minor } = parseVersion(talos);
  const bounds = [
    `v${major}.${minor - 1}.0`,
    recorded,
    menu.map(versionOfEntry).toSorted(compareVersions)[0],
    // The installer numbers an image whose version is on the disk already.
    booted.includes('~') && configNamesEarlierImage(seen) ? `v${major}.${minor}.0` : undefined,
  ];

  return { talos: bounds.filter((one) => one !== undefined).reduce(newerOf), isKnown: false };
}

/** Identifies the running image among those of its version: by its schematic, or else by a digest of its installer's name. */
export function imageMark(seen: NodeObservation): string | undefined {
  const installer = recordedInstaller(seen);
  const named = installer && `installer_${createHash('sha256').update(installer).digest('hex').slice(0, 16)}`;
  return valueOf(seen.facts.schematic) ?? named;
}

/** True if the config names another installer of the running minor, as another tool's upgrade leaves it. Ichor's own record counts first. */
export function configNamesEarlierImage(seen: NodeObservation): boolean {
  const { facts } = seen;
  const talos = valueOf(facts.talos);
  const config = valueOf(facts.configKinds);
  const named = config?.installedWith;
  if (talos === undefined || named === undefined || valueOf(facts.kubernetesNode)?.upgradedFrom !== undefined)
    return false;
  if (!named.startsWith(`v${minorOf(talos)}.`)) return false;

  return named !== talos || config?.installerSchematic !== (valueOf(facts.schematic) ?? config?.installerSchematic);
}

/** True if the other image is, or may be, of an older minor. */
export function isOlderMinor(other: OtherImage, running: string): boolean {
  return !isAtLeastMinor(other.talos, minorOf(running));
}

/** A record that names the running image proves nothing: that upgrade has failed, or was rolled back. */
function isLeftBehind({ talos, schematic }: EarlierImage, seen: NodeObservation, running: string): boolean {
  if (talos !== running) return compareVersions(talos, running) < 0;
  return schematic !== undefined && schematic !== (imageMark(seen) ?? schematic);
}

function newerOf(one: string, other: string): string {
  return compareVersions(one, other) < 0 ? other : one;
}
