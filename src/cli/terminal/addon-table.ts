/** The add-ons in `ichor status`. */
import { addonRows } from '../../app/views/addons.ts';
import type { Observation } from '../../observe/facts/observation.ts';
import { renderTable } from './table.ts';

/** Returns undefined if the cluster has no add-ons. */
export function renderAddons(observation: Observation): string | undefined {
  const rows = addonRows(observation).map(({ name, version, owner, state }) => [name, version, owner, state]);
  return rows.length === 0 ? undefined : renderTable(['ADD-ON', 'VERSION', 'OWNER', 'STATE'], rows);
}
