/** Says which versions, and which pairs of an add-on and Kubernetes, lie beyond Ichor's tables. They may well work, so none is held back. Pure. */
import { addonReleases } from '../../catalog/addon-releases.ts';
import { isAtLeastMinor, minorOf, tryParseVersion } from '../../catalog/version.ts';
import { isNewerThanCatalogue, NEWEST } from '../../catalog/versions.ts';

export interface NamedVersion {
  readonly name: string;
  readonly version: string;
}

/** A sentence for each reason why the offered version is not tested beside the `present` ones. */
export function untestedNotes(offer: NamedVersion, present: readonly NamedVersion[]): readonly string[] {
  const { name, version } = offer;
  if (tryParseVersion(version) === undefined) return [];

  const others = present.filter((one) => tryParseVersion(one.version) !== undefined);
  if (name === 'talos') return isNewerThanCatalogue(version) ? [newerThanIchor('Talos', version)] : [];
  if (name !== 'kubernetes')
    return others.flatMap((one) => (one.name === 'kubernetes' ? pairNotes(offer, one.version) : []));

  return [
    ...(isAtLeastMinor(NEWEST.kubernetesNewest, minorOf(version)) ? [] : [newerThanIchor('Kubernetes', version)]),
    ...others.flatMap((one) => pairNotes(one, version)),
  ];
}

function newerThanIchor(title: string, version: string): string {
  return `This version of Ichor was not tested with ${title} ${version}. Read the release notes before you upgrade.`;
}

function pairNotes({ name, version }: NamedVersion, kubernetes: string): readonly string[] {
  const releases = addonReleases(name);
  if (releases.length === 0) return [];

  const addon = `${name} ${minorOf(version)}`;
  const known = releases.find((one) => minorOf(one.version) === minorOf(version));
  if (known === undefined) return [`${addon} is unknown to Ichor. Check which Kubernetes versions it supports.`];

  const { kubernetesOldest: oldest, kubernetesNewest: newest } = known;
  const minor = minorOf(kubernetes);
  const untested = `${addon} is not tested with Kubernetes ${minor}`;
  if (!isAtLeastMinor(minor, oldest)) return [`${untested}. It requires ${oldest} or later.`];

  return isAtLeastMinor(newest, minor) ? [] : [`${untested}. Its maintainers test it up to ${newest}.`];
}
