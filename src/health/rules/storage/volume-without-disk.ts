import { oldText } from '../../../backup/names.ts';
import { withMore } from '../../combined-verdict.ts';
import type { NodeEvidence } from '../../evidence.ts';
import { defineRule, type Detection } from '../../rule.ts';
import { inVolumes } from '../../search.ts';
import { inspect, thenApply, type Remedy } from '../../remedy.ts';
import { THE_FILE } from '../../file-terms.ts';
import type { With } from '../../needs.ts';

/** The paths that a node's list of disks is certain to have. */
const WHOLE_DISK = /^\/dev\/((sd|vd|xvd)[a-z]+|nvme\d+n\d+|disk\/by-id\/(?!.*-part\d+$).+)$/;

export const volumeWithoutDisk = defineRule({
  id: 'volume-without-disk',
  component: 'disk',
  reads: ['observation'],
  uses: ['volumeBackups'],
  title: 'No disk matches a volume',
  why: 'The disk is missing, or the selector is too strict.',
  settings: ['UserVolumeConfig', 'VolumeConfig'],
  remedy: remedyEndingIn('.'),
  texts: { talos: ['no disks matched selector for volume'] },
  find: (evidence, matches) => [
    ...inVolumes(evidence, matches).map((found) => withClaims(found, evidence)),
    ...evidence.nodes.flatMap(missingUserDisks),
  ],
});

function remedyEndingIn(end: string): Remedy {
  return [
    inspect('ichor discover'),
    ` lists the disks. Reconnect a missing disk, or correct the volume's \`disk\` in ${THE_FILE}`,
    thenApply(),
    end,
  ];
}

/** The disk may only be loose, and then still has the newest files. So the PVCs are named, and no restore is advised. */
function withClaims(found: Detection, { volumeBackups, at }: With<'volumeBackups'>): Detection {
  const claims = volumeBackups.claims.filter(({ node, deadVolume }) => node === found.node && deadVolume);
  if (claims.length === 0) return found;

  const texts = claims.map(
    ({ claim, backedUpAt }) =>
      `${claim} (${backedUpAt === undefined ? 'no backup' : `last backup ${oldText(at - backedUpAt)}`})`,
  );
  const names = withMore(texts.slice(0, 3).join(', '), Math.max(texts.length - 2, 1));
  const restores = claims.some(({ backedUpAt }) => backedUpAt !== undefined)
    ? ' On a new disk, that run also restores them from their backups.'
    : '';

  return { ...found, remedy: remedyEndingIn(`. These PVCs are on the missing disk: ${names}.${restores}`) };
}

/** Talos makes no volume for a device of `machine.disks` that it cannot find (`UserDiskConfigController`), so no volume reports it. */
function missingUserDisks({ name, config, facts: { disks } }: NodeEvidence): readonly Detection[] {
  if (disks === undefined) return [];

  return (config?.userDisks ?? [])
    .filter((path) => WHOLE_DISK.test(path))
    .filter((path) => !disks.some(({ devPath, symlinks }) => devPath === path || symlinks?.includes(path)))
    .map((path) => ({
      node: name,
      subject: path,
      message: `\`machine.disks\` uses ${path}, which the machine does not have`,
      evidence: [`its disks: ${disks.map(({ devPath }) => devPath).join(', ')}`],
      remedy: [
        inspect('ichor discover'),
        ' lists the disks. Reconnect the disk, or correct its `device` in the patch',
        thenApply(),
        '.',
      ],
    }));
}
