/** The add-ons in `ichor status`. */
import { addonRows } from '../../app/views/addons.ts';
import type { Observation } from '../../observe/facts/observation.ts';
import { renderTable } from './table.ts';

/** Returns undefined if the cluster has no add-ons. */
export function renderAddons(observation: Observation): string | undefined {
  const rows = addonRows(observation).map(({ name, version, owner, state }) => [name, version, owner, state]);
  return rows.length === 0 ? undefined : renderTable(['ADD-ON', 'VERSION', 'OWNER', 'STATE'], rows);
}

/**
 * Names the add-ons that need attention, and counts the others: `Add-ons: cni (not ready), 2 ready`. If another line counts the missing
 * pods, it names only those with a further problem.
 */
export function renderAddonLine(observation: Observation, arePodsCounted: boolean): string | undefined {
  const rows = addonRows(observation).filter(({ state }) => !arePodsCounted || !/^(not )?ready$/.test(state));
  const named = rows.flatMap(({ name, state }) => (state === 'ready' ? [] : `${name} (${state})`));
  const counted = named.length < rows.length ? [`${rows.length - named.length} ready`] : [];
  return rows.length === 0 ? undefined : `Add-ons: ${[...named, ...counted].join(', ')}`;
}
