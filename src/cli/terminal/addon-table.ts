/** The add-ons in `ichor status`. */
import type { AddonObservation } from '../../kubernetes/addons/observe.ts';
import { valueOf, type Observation } from '../../observe/facts/observation.ts';
import { renderTable } from './table.ts';

/** Undefined where the cluster has none. */
export function renderAddons({ platform }: Observation): string | undefined {
  const { addons = [], foreignAddons = [] } = (platform && valueOf(platform)) ?? {};
  const own = addons.filter(({ name, size }) => size > 0 && !foreignAddons.some((other) => other.name === name));
  const rows = [
    ...own.map((addon) => [addon.name, addon.version ?? '-', 'Ichor', stateText(addon)]),
    ...foreignAddons.map(({ name, version = '-', owner }) => [
      name,
      version,
      owner,
      "the file's values have no effect",
    ]),
  ];
  return rows.length === 0 ? undefined : renderTable(['ADD-ON', 'VERSION', 'OWNER', 'STATE'], rows);
}

function stateText(addon: AddonObservation): string {
  const states = {
    'change unfinished': addon.digest === undefined,
    'objects missing': addon.missing.length > 0,
    'not ready': addon.unready.length > 0,
    'differs from the file': addon.preview ?? addon.extraChanges ?? addon.foreignSecrets,
    'edited by hand': addon.edits,
    'pods run an old config': addon.stale ?? addon.staleUntilDeleted,
    'a secret is not compared': addon.notCompared,
  };
  return (
    Object.entries(states)
      .flatMap(([text, holds]) => (holds ? text : []))
      .join(', ') || 'ready'
  );
}
