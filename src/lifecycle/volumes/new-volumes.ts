/** Finds a place for the volumes that a running node does not have yet. */
import { resolveDiskSelector } from '../../images/disks/selector.ts';
import { declaredVolumes, isVolumeDocument, mountPathOf, volumeIdOf } from '../../images/disks/volume-documents.ts';
import { valueOf } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { diskExpression } from '../../render/disk-expression.ts';
import { dataDiskExpression } from '../../spec/data-disk.ts';
import type { Finding } from '../../spec/finding.ts';
import { configOf } from '../core/step/draft.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { planDiskErasure } from './used-disk.ts';
import { matchingDisks, type VolumeNeed } from './volume-needs.ts';
import type { VolumeWork } from './volume-work.ts';

/** The volumes that cannot be created, each with the reason. */
type Obstacles = ReadonlyMap<VolumeNeed, string>;

/**
 * The volumes whose document is still to be sent, and matches no disk. Talos would accept it, fail the volume, and hold back the later ones.
 * Any other change of the node may bring the disk, as a driver or a RAID array does, so then the run decides.
 */
export function withoutDisk({ draft, node, observed }: VolumeWork, needs: readonly VolumeNeed[]): Obstacles {
  const pending = (valueOf(observed.facts.config)?.differences ?? []).filter(
    ({ change, mayGo }) => change !== 'removed' || mayGo === true,
  );
  const mayGainDisk =
    draft.steps.some((step) => step.node === node.name) || pending.some(({ document }) => !isVolumeDocument(document));

  // Talos reports a hot-plugged disk a moment after Proxmox has attached it.
  const ofVm = (node.proxmox?.disks ?? []).map(({ name }, index) => dataDiskExpression(name, index));
  const obstacles = new Map<VolumeNeed, string>();

  for (const need of mayGainDisk ? [] : needs) {
    const { match, kind, document } = need.volume;
    if (match === undefined || kind === 'existing' || ofVm.includes(match)) continue;
    if (!pending.some((one) => one.document === document) || matchingDisks(need.volume, observed)?.length !== 0)
      continue;

    // The message quotes the selector as the user wrote it.
    const written = node.volumes.find(
      ({ disk }) => Object.keys(disk).length > 0 && diskExpression(disk) === match,
    )?.disk;
    const resolved = resolveDiskSelector(written ?? match, {
      disks: valueOf(observed.facts.disks) ?? [],
      systemDisk: valueOf(observed.facts.systemDisk)?.devPath ?? null,
    });
    if (resolved.kind === 'none') obstacles.set(need, resolved.why);
  }

  return obstacles;
}

/**
 * The ids of the volumes that `documents` mount over a folder of EPHEMERAL. A directory is that folder, so it covers nothing. Where the node
 * declares a volume already, the new one is its replacement, or the successor of its missing disk.
 */
export function newMounts({ draft, node, observed }: VolumeWork, documents: readonly string[]): readonly string[] {
  const directories = declaredVolumes(configOf(draft, node.name)).filter(({ type }) => type === 'directory');
  const declared = (valueOf(observed.facts.volumes) ?? []).filter(({ phase }) => phase !== 'undeclared');
  const taken = new Set([...directories, ...declared].map(({ id }) => mountPathOf(id)));
  return documents
    .flatMap((document) => volumeIdOf(document) ?? [])
    .filter((id) => mountPathOf(id) !== undefined && !taken.has(mountPathOf(id)));
}

/** Plans the erasure of used disks, and returns the volumes whose selectors are too wide for that. */
export function planErasures(work: VolumeWork, needs: readonly VolumeNeed[]): Obstacles {
  const obstacles = new Map<VolumeNeed, string>();
  for (const need of needs) {
    const why = whyNotOneDisk(work, need) ?? planDiskErasure(work, need);
    if (why !== undefined) obstacles.set(need, why);
  }
  return obstacles;
}

/** A whole-disk volume has no label, so Talos fails it if several disks match, even blank ones. */
export function whyNotOneDisk({ observed }: VolumeWork, { volume }: VolumeNeed): string | undefined {
  const paths = volume.type === 'disk' ? (matchingDisks(volume, observed) ?? []) : [];
  return paths.length > 1 ? `it takes a whole disk, and its selector matches ${paths.join(', ')}` : undefined;
}

/** Reserves space for the volumes that fit, and returns the others. */
export function placeVolumes({ space }: Pick<VolumeWork, 'space'>, needs: readonly VolumeNeed[]): Obstacles {
  const obstacles = new Map<VolumeNeed, string>();
  for (const need of needs) {
    const why = space.whyNoRoom(need);
    if (why === undefined) space.create(need);
    else obstacles.set(need, why);
  }

  return obstacles;
}

export function ambiguousDiskFinding({ node }: VolumeWork, { volume }: VolumeNeed, why: string): Finding {
  return findingAboutNode(node, {
    severity: 'error',
    rule: 'volume-disk-ambiguous',
    message: `${node.name}: ${volume.id} is not created: ${why}`,
    hint: 'Use the selector that `ichor discover` shows for one disk. The plan then offers to erase that disk if necessary.',
  });
}

export function noDiskFinding({ node }: VolumeWork, { volume }: VolumeNeed, why: string): Finding {
  return findingAboutNode(node, {
    ...byRule('volume-disk-missing'),
    message: `${node.name}: ${volume.id} cannot be created: ${why}`,
    hint: 'Attach the disk, or correct the selector. `ichor discover` shows a selector for each disk.',
  });
}

export function noRoomFinding({ node }: Pick<VolumeWork, 'node'>, { volume }: VolumeNeed, why: string): Finding {
  return findingAboutNode(node, {
    ...byRule('volume-without-room'),
    message: `${node.name}: ${volume.id} cannot be created: ${why}`,
    hint: 'Make the volume smaller, or use another disk.',
  });
}
