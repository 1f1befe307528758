/** Finds the data that an install would overwrite, and the `--confirm` subjects with which the user accepts that loss. */
import type { NodeSpec } from '../../spec/model.ts';
import { resolveInstallDisk } from './install-disk.ts';
import { valueOf, type NodeObservation, type ObservedDisk } from '../../observe/facts/observation.ts';
import { declaredVolumes } from '../../images/disks/volume-documents.ts';
import { isProvisioned } from '../../talos/volume-ids.ts';

export interface InstallLosses {
  /** Descriptions of the data that is lost, such as `EPHEMERAL on /dev/sda`. */
  readonly losses: readonly string[];
  /** The volumes with the data of pods among them: `EPHEMERAL`, `u-data`. */
  readonly volumes: readonly string[];
  /** The consent subjects: the disk's name for another system's data, and the node's name for data from an earlier Talos. */
  readonly names: readonly string[];
  /** Facts that the node has not reported yet, without which the losses are not known. */
  readonly unread: readonly string[];
}

/**
 * Lists the data on the install disk of the rendered `config`. The installer always writes a new partition table; `wipe: false` only skips
 * zeroing the disk.
 */
export function installLosses(node: NodeSpec, observed: NodeObservation, config: string): InstallLosses {
  const disks = valueOf(observed.facts.disks);
  if (disks === undefined || !willInstall(node, observed)) return { losses: [], volumes: [], names: [], unread: [] };

  const chosen = resolveInstallDisk(config, disks);
  if (chosen.kind === 'unread') return { losses: [], volumes: [], names: [], unread: [chosen.why] };

  const overwritten = overwrittenDisks(chosen, disks);
  const names = overwritten
    .filter((disk) => lossesOf(disk).length > 0 || disk.isUnread === true)
    .map((disk) => (disk.foreign === undefined ? node.name : `${node.name}/${disk.name}`));

  return {
    losses: overwritten.flatMap(lossesOf),
    volumes: overwritten.flatMap(({ contents }) => contents).filter((id) => id === 'EPHEMERAL' || id.startsWith('u-')),
    names: [...new Set(names)],
    unread: overwritten.filter(({ isUnread }) => isUnread === true).map(({ devPath }) => `the contents of ${devPath}`),
  };
}

/** Says which user volumes a machine in maintenance mode finds again with `config`, and which start empty. Undefined if there are none, or that is unknown. */
export function volumesAfterInstall(node: NodeSpec, observed: NodeObservation, config: string): string | undefined {
  const disks = valueOf(observed.facts.disks)?.filter(({ cdrom, readonly }) => !cdrom && !readonly);
  if (observed.reached.kind !== 'maintenance' || !installsToDisk(node)) return undefined;
  if (disks === undefined || disks.some(({ isUnread }) => isUnread)) return undefined;

  const overwritten = willInstall(node, observed) ? overwrittenDisks(resolveInstallDisk(config, disks), disks) : [];
  const kept = disks.filter((disk) => !overwritten.includes(disk)).flatMap(({ contents }) => contents);
  const fates = declaredVolumes(config)
    .filter(({ kind, type }) => (kind === 'user' || kind === 'raw') && type === 'partition')
    .map(({ id }) => `${id} ${kept.includes(id) ? 'is found again' : 'starts empty'}`);

  return fates.length === 0 ? undefined : `On ${node.name}, ${fates.join(', ')}.`;
}

/** An installed Talos does not reinstall; it just boots with the new config. */
export function willInstall(node: NodeSpec, observed: NodeObservation): boolean {
  return installsToDisk(node) && valueOf(observed.facts.systemDisk) == null;
}

/** False for a node in a container, which has no disk to install Talos on. */
export function installsToDisk(node: NodeSpec): boolean {
  return node.platform !== 'container';
}

function lossesOf(disk: ObservedDisk): readonly string[] {
  return [
    ...(disk.foreign ?? []),
    ...disk.contents
      .filter((content) => disk.foreign === undefined || isTalosLabel(content))
      .map((content) => `${content} on ${disk.devPath}`),
  ];
}

function isTalosLabel(content: string): boolean {
  return ['STATE', 'EPHEMERAL', 'IMAGECACHE'].includes(content) || isProvisioned(content);
}

function overwrittenDisks(
  chosen: ReturnType<typeof resolveInstallDisk>,
  disks: readonly ObservedDisk[],
): readonly ObservedDisk[] {
  if (chosen.kind === 'found') return [chosen.disk];
  if (chosen.kind === 'ambiguous') return chosen.disks;
  return chosen.kind === 'unjudged' ? disks.filter((disk) => !disk.readonly && !disk.cdrom) : [];
}
