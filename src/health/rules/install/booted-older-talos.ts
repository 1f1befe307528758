import { compareVersions, tryParseVersion } from '../../../catalog/version.ts';
import { versionOfIsoLabel } from '../../../catalog/boot.ts';
import type { NodeEvidence } from '../../evidence.ts';
import { cure } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';

export const bootedOlderTalos: Rule = {
  id: 'booted-older-talos',
  component: 'upkeep',
  reads: ['observation'],
  fails: 'status',
  normalDuring: ['run'],
  title: 'The node runs an older Talos than was installed',
  why: "A USB drive or boot server comes before the disk in the boot order, so each cold boot starts its Talos version. An older Talos may not read the config or etcd's data.",
  remedy: [
    "Update the boot server's cluster file (`git pull`), rewrite the drive, or put the disk first in the boot order. Then run ",
    cure('ichor apply'),
    '.',
  ],
  settings: [],
  find: onNodes((node) => {
    const evidence = olderBootOf(node);
    return evidence !== undefined && { evidence: [evidence] };
  }),
};

/** An install and each of Ichor's upgrades leave their version in the node's config. */
export function olderBootOf({ facts, wanted }: NodeEvidence): string | undefined {
  const { talos, disks = [], configKinds } = facts;
  const installed = configKinds?.installedWith ?? '';
  if (talos === undefined || tryParseVersion(installed) === undefined) return undefined;
  if ([installed, wanted.talos].some((version) => compareVersions(talos, version) >= 0)) return undefined;

  const drives = disks.filter(({ isoLabel }) => versionOfIsoLabel(isoLabel) !== undefined);
  const drive = drives.find(({ isoLabel }) => versionOfIsoLabel(isoLabel) === talos);
  const runs = `it runs ${talos}, although ${installed} was installed`;
  if (drive !== undefined) return `${runs}, and ${drive.devPath} holds ${drive.isoLabel}`;

  // A label of another version clears the drive.
  const media = (wanted.bootsFrom ?? []).filter((medium) => medium === 'network' || drives.length === 0);

  return media.length === 0 ? undefined : `${runs}, and it can boot from its ${media.join(' or its ')}`;
}
