/**
 * Finds changes staged for a node's next boot that the cluster file does not want. They come from a killed run followed by an edit of the
 * file, or from manual staging. Any reboot would apply them.
 */
import { canonicalConfig } from './canonical.ts';
import { settingDifferences, type SettingDifference, BOTH_OF_NODE } from './diff.ts';
import { type SettingName, isWithinSetting, isWholeDocument } from '../../talos/settings/setting.ts';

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

  return settingDifferences(running, stored, ephemeral, BOTH_OF_NODE).filter((staged) =>
    unlikeWanted.some((other) => other.place === staged.place || isPartOf(staged, other)),
  );
}

/** True if the staged setting lies below the other. A staged new document is unwanted even if only a part of it differs. */
function isPartOf(staged: SettingName, other: SettingName): boolean {
  if (staged.document !== other.document) return false;

  return isWholeDocument(staged) || (staged.path !== other.path && isWithinSetting(staged, other));
}
