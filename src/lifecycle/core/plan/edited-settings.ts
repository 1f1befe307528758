/** Selects the differences that an edit of the file has caused, as opposed to a change on the node. */
import { valueOf, type ConfigObservation, type NodeObservation } from '../../../observe/facts/observation.ts';
import { enclosingIds } from '../../../observe/machine-config/applied-settings.ts';
import type { AppliedValues } from '../../../observe/machine-config/applied-values.ts';
import { settingValuesIn, type ConfigDifference } from '../../../observe/machine-config/diff.ts';
import { comparedForm } from '../../../observe/machine-config/compared-form.ts';
import type { ObserverDeps } from '../../../observe/observer/cluster-observer.ts';
import { SUCCESSORS } from '../../../talos/settings/successors.ts';
import { SECRET } from '../../../talos/settings/shown.ts';
import { parseDocument } from '../../../talos/settings/setting.ts';

export interface EditSource extends Pick<ObserverDeps, 'rendered' | 'digest'> {
  /** The configs were rendered with sample secrets, so a value that differs need not be an edit. */
  readonly hasSamples: boolean;
}

/** `settings` are differences that the file asks for. For a removal, the record has decided that already. */
export function editedSettings(
  { rendered, digest, hasSamples }: EditSource,
  seen: NodeObservation,
  settings: readonly ConfigDifference[],
  applied: AppliedValues,
): readonly ConfigDifference[] {
  const config = valueOf(seen.facts.config);
  const wanted = rendered.get(seen.node);
  const form = settings.length > 0 && config && wanted ? comparedForm(config, wanted, digest) : undefined;
  if (form === undefined) return [];

  const values = [...settingValuesIn(form)];
  const changed = new Set(values.flatMap(([id, value]) => (applied.hasOtherThan(id, value) ? digest(id) : [])));

  // A missing list or document is one difference, but the record has its entries.
  const known = new Set([...new Set(values.flatMap(([id]) => (applied.has(id) ? enclosingIds(id) : [])))].map(digest));
  return settings.filter((setting) => {
    const { change, place = '', to } = setting;
    if (change === 'changed') return changed.has(place) && !(hasSamples && to?.includes(SECRET) !== false);
    return change === 'removed' || !(known.has(place) || isRenamedSetting(config, setting));
  });
}

/** The record names the settings of a rewritten config by their older fields. */
export function isRenamedSetting(config: ConfigObservation | undefined, { document }: ConfigDifference): boolean {
  return config?.isRewritten === true && SUCCESSORS.some(({ kind }) => kind === parseDocument(document).kind);
}
