/** Chooses the upgrades that `ichor outdated` judges: the newest patch release and the next minor, of Talos and of Kubernetes. Pure. */
import { tryParseVersion } from '../../catalog/version.ts';
import type { Component } from './components.ts';
import { compare, currentVersions, findUpdate, STABLE } from './updates.ts';

export interface NextUpgrade {
  readonly name: string;
  readonly kind: 'patch' | 'minor';
  readonly version: string;
  /** The places in the file that get the version. */
  readonly components: readonly Component[];
}

/** The next minor is chosen even if something holds it back, since the answer then says what. */
export function nextUpgrades(all: readonly Component[]): readonly NextUpgrade[] {
  return ['talos', 'kubernetes'].flatMap((name) => {
    const components = all.filter((one) => one.name === name && one.nodes !== undefined);
    const [newest] = components.toSorted((left, right) => compare(presentVersion(right), presentVersion(left)));
    const present = newest && tryParseVersion(presentVersion(newest));
    if (newest === undefined || present === undefined) return [];

    const minor = newest.releases
      .map(({ version }) => version.replace(/^v?/, 'v'))
      .filter((version) => STABLE.test(version) && version.startsWith(`v${present.major}.${present.minor + 1}.`))
      .toSorted(compare)
      .at(-1);
    const choices = [
      { kind: 'patch', version: findUpdate(newest, all).patch },
      { kind: 'minor', version: minor },
    ] as const;

    return choices.flatMap(({ kind, version }) =>
      version === undefined || compare(version, presentVersion(newest)) <= 0 ? [] : { name, kind, version, components },
    );
  });
}

function presentVersion(component: Component): string {
  return currentVersions(component).at(-1) ?? '';
}
