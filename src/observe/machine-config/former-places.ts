/**
 * Maps a setting in the documents of Talos 1.14 back to its fields in the older config that the node runs. The record `ichor-applied` lists
 * those fields, and so tells whether the file had the setting.
 */
import { migrateConfig } from '../../talos/migrate/migrate.ts';
import { settingIdsIn, splitSettingId, type ConfigDifference } from './diff.ts';
import { TO_DOCUMENTS } from './kubelet-form.ts';
import { parseSetting, outermostList, endsWithKey } from '../../talos/settings/setting.ts';

export type FormerPlaces = (difference: Pick<ConfigDifference, 'document' | 'path'>) => readonly string[];

export function formerPlacesIn(running: string): FormerPlaces {
  const { changes } = migrateConfig(running, TO_DOCUMENTS);
  const places = settingIdsIn(running).map((place) => ({ place, steps: splitSettingId(place) }));

  return (difference) => {
    const { kind, name = kind } = parseSetting(difference);
    const title = name === kind ? kind : `${kind} ${name}`;

    const fields = changes.flatMap((change) => (change.documents.includes(title) ? `v1alpha1.${change.path}.` : []));
    const moved = places.filter(({ steps }) => fields.some((field) => `${steps.join('.')}.`.startsWith(field)));
    const named = matchingOrAll(moved, ({ steps }) =>
      steps.some((step) => step === name || step.endsWith(`="${name}"]`)),
    );

    return matchingOrAll(named, ({ steps }) => endsWithKey(outermostList(difference), lastKey(steps))).map(
      ({ place }) => place,
    );
  };
}

/**
 * Returns the matching items, or all items if none match. Migrated keys usually keep their names. For a renamed key, every setting that moved
 * into the document is a candidate.
 */
function matchingOrAll<T>(all: readonly T[], fits: (one: T) => boolean): readonly T[] {
  return all.some(fits) ? all.filter(fits) : all;
}

/** The last key before the first list entry. */
function lastKey(steps: readonly string[]): string {
  const list = steps.findIndex((step) => step.startsWith('['));
  return steps.at(list < 0 ? -1 : list - 1) ?? '';
}
