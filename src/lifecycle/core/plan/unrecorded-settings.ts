/** Finds the edits of a node whose values are not recorded. Its record proves only which settings the file had. */
import { valueOf, type NodeObservation } from '../../../observe/facts/observation.ts';
import { enclosingIds, MARK_DIGITS, markOf } from '../../../observe/machine-config/applied-settings.ts';
import { comparedForm } from '../../../observe/machine-config/compared-form.ts';
import { settingIdsIn, type ConfigDifference } from '../../../observe/machine-config/diff.ts';
import { isRenamedSetting, type EditSource } from './edited-settings.ts';

/**
 * Returns those of `settings` that the file has added or removed since the last apply. `confirmed` are the marks of the settings that the node
 * is known to have had. If they match no setting of the file, the record is missing or was made with another key, and proves no addition.
 */
export function unrecordedSettings(
  { rendered, digest }: EditSource,
  seen: NodeObservation,
  settings: readonly ConfigDifference[],
  confirmed: ReadonlySet<string>,
): readonly ConfigDifference[] {
  const config = valueOf(seen.facts.config);
  const wanted = rendered.get(seen.node);
  const form = config && wanted && comparedForm(config, wanted, digest);
  const recordedIds = (form === undefined ? [] : settingIdsIn(form)).filter((id) => confirmed.has(markOf(digest, id)));
  if (recordedIds.length === 0) return settings.filter(({ change }) => change === 'removed');

  // A missing list or document is one difference, but the record has its entries.
  const recorded = new Set([...new Set(recordedIds.flatMap(enclosingIds))].map((id) => markOf(digest, id)));
  // The record also lists what is only staged for the next boot.
  const staged = new Set(config?.wantedStored?.map(({ place }) => place));

  return settings.filter((setting) => {
    const { change, place = '' } = setting;
    if (change === 'removed' || staged.has(place)) return true;

    return !recorded.has(place.slice(0, MARK_DIGITS)) && !isRenamedSetting(config, setting);
  });
}
