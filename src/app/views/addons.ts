/** The add-ons of a cluster, for `ichor status` and the web view. */
import type { AddonObservation } from '../../kubernetes/addons/observe.ts';
import { valueOf, type Observation } from '../../observe/facts/observation.ts';

export interface AddonRow {
  readonly name: string;
  readonly version: string;
  readonly owner: string;
  readonly state: string;
  /** Why it is not ready, for each object. */
  readonly reasons: readonly string[];
  readonly tone: 'good' | 'warning' | 'idle';
}

export function addonRows({ platform }: Observation): readonly AddonRow[] {
  const { addons = [], foreignAddons = [], leftToGit = [] } = (platform && valueOf(platform)) ?? {};
  const own = addons.filter(
    ({ name, size, release }) =>
      (leftToGit.includes(name) ? release !== undefined : size > 0) &&
      !foreignAddons.some((other) => other.name === name),
  );

  return [
    ...own.map((addon): AddonRow => {
      const state = stateText(addon);
      return {
        name: addon.name,
        version: addon.version ?? '-',
        owner: leftToGit.includes(addon.name) ? 'Git' : 'Ichor',
        state,
        reasons: [...addon.missing.map((object) => `${object} is missing`), ...addon.unready],
        tone: state === 'ready' ? 'good' : 'warning',
      };
    }),
    ...foreignAddons.map(({ name, version = '-', owner, unready, ignored }): AddonRow => {
      // The values of a chain's item are meant for its first install only.
      const isIgnored = ignored.length > 0 && !leftToGit.includes(name);
      return {
        name,
        version,
        owner,
        state: `${unready.length === 0 ? 'ready' : 'not ready'}${isIgnored ? ", the file's values have no effect" : ''}`,
        reasons: unready,
        tone: unready.length === 0 ? 'good' : 'warning',
      };
    }),
  ];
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
