/**
 * What the config that a node has stored for its next boot changes, and the file does not want: a run was killed after it had stored it, and the file
 * is another one since, or somebody has staged a config by hand. Any reboot would bring it.
 */
import { canonicalConfig } from './canonical.ts';
import { settingDifferences, type SettingDifference } from './diff.ts';

export interface StoredConfig {
  readonly running: string;
  readonly stored: string;
  /** In the words in which the stored one is written. */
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

/** A whole document that comes may be wanted otherwise in a part only. */
function isWithin(path: string, other: string, isWhole: boolean): boolean {
  return isWhole || other === '' || path.startsWith(`${other}.`) || path.startsWith(`${other}[`);
}
