/**
 * Finds changes staged for a node's next boot that the cluster file does not want. They come from a killed run followed by an edit of the
 * file, or from manual staging. Any reboot would apply them.
 */
import { canonicalConfig } from './canonical.ts';
import { settingDifferences, type SettingDifference } from './diff.ts';

export interface StoredConfig {
  readonly running: string;
  readonly stored: string;
  /** The wanted config, in the stored config's format. */
  readonly wanted: string;
  readonly ephemeral?: readonly string[];
}

export function unwantedStored({
  running,
  stored,
  wanted,
  ephemeral = [],
}: StoredConfig): readonly SettingDifference[] {
  if (stored === running || canonicalConfig(stored) === canonicalConfig(running)) return [];
  const unlikeWanted = settingDifferences(stored, wanted, ephemeral);
  return settingDifferences(running, stored, ephemeral).filter(({ document, path, place }) =>
    unlikeWanted.some(
      (other) => other.place === place || (other.document === document && isWithin(path, other.path, path === '')),
    ),
  );
}

/** True if `path` lies below `other`. `isWhole` matches any path: a staged new document is unwanted even if only part of it differs. */
function isWithin(path: string, other: string, isWhole: boolean): boolean {
  return isWhole || other === '' || path.startsWith(`${other}.`) || path.startsWith(`${other}[`);
}
