/** Decides what an edit does to the volumes that are in use: which ones another volume replaces, and which stay until the new ones work. */
import { shellWord } from '../../base/shell-word.ts';
import { mountPathOf, volumeIdOf } from '../../images/disks/volume-documents.ts';
import { valueOf, type ObservedVolume } from '../../observe/facts/observation.ts';
import { storedType } from '../../observe/facts/volumes.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { isProvisioned } from '../../talos/volume-ids.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import type { Texts } from '../core/step/step.ts';
import { volumeText, type VolumeNeed } from './volume-needs.ts';
import type { VolumeWork } from './volume-work.ts';
import { isWholeDocument, wholeDocument } from '../../talos/settings/setting.ts';
import { SYSTEM_VOLUMES, VOLUME_SOURCE } from '../../talos/settings/rows/storage.ts';

export interface OldVolume {
  readonly document: string;
  readonly present: ObservedVolume;
  /** The document of the volume that takes its mount point or its device, so that the two cannot exist together. */
  readonly successor: string | undefined;
  /** What pods find at its mount point afterwards. */
  readonly leaves: 'nothing' | 'same-data' | 'other-data';
}

/** `replaced` documents are removed before the others are sent. The `adopted` ones among them keep their data at its path. */
export type ReplacementArguments = { replaced?: Texts; adopted?: Texts; destroys?: Texts; confirm?: Texts };

/** The ready volumes that lose their document, or their source, when `documents` are sent. */
export function oldVolumes(
  { observed }: VolumeWork,
  documents: Texts,
  needs: readonly VolumeNeed[],
): readonly OldVolume[] {
  const differences = valueOf(observed.facts.config)?.differences ?? [];
  const arriving = differences
    .filter((one) => (isWholeDocument(one) ? one.change === 'added' : VOLUME_SOURCE.has(one)))
    .map(({ document }) => document);

  return documents.flatMap((document): readonly OldVolume[] => {
    const present = valueOf(observed.facts.volumes)?.find(({ id }) => id === volumeIdOf(document));
    const isRemoved = differences.some(
      (one) => one.document === document && isWholeDocument(one) && one.change === 'removed',
    );
    if (
      present?.phase !== 'ready' ||
      SYSTEM_VOLUMES.is(wholeDocument(document)) ||
      !(isRemoved || arriving.includes(document))
    )
      return [];

    const path = mountPathOf(present.id);
    const atPath = arriving.find((other) => path !== undefined && mountPathOf(volumeIdOf(other) ?? '') === path);
    const onDevice = needs.find((need) => arriving.includes(need.volume.document) && findsDataOf(present, need))?.volume
      .document;
    const leaves = atPath === undefined ? 'nothing' : atPath === onDevice ? 'same-data' : 'other-data';

    return [{ document, present, successor: atPath ?? onDevice, leaves }];
  });
}

/** False also if Ichor cannot tell. */
function findsDataOf(old: ObservedVolume, { volume, present, disk, change }: VolumeNeed): boolean {
  if (volume.kind === 'existing')
    return storedType(old) === 'partition' && old.isEncrypted === false && volume.selectedLabel === old.id;
  if (old.location === undefined || change?.kind === 'destroys') return false;
  if (volume.type !== 'disk') return present?.location === old.location;
  return disk === old.location && volume.filesystem === old.filesystem && volume.isEncrypted === old.isEncrypted;
}

/** Other data at a volume's path needs the consent of a recreation: the application would start without its files. */
export function replacementArguments({ node }: VolumeWork, old: readonly OldVolume[]): ReplacementArguments {
  const replaced = old.filter(({ successor }) => successor !== undefined);
  if (replaced.length === 0) return {};

  const hidden = replaced.filter(({ leaves }) => leaves === 'other-data').map(({ present }) => present);
  return {
    replaced: replaced.map(({ document }) => document),
    adopted: replaced.filter(({ leaves }) => leaves === 'same-data').map(({ document }) => document),
    ...(hidden.length > 0 && {
      destroys: hidden.map((volume) => `${volumeText(volume)}, hidden by another volume`),
      confirm: hidden.map(({ id }) => `${node.name}/${id}`),
    }),
  };
}

export function keptFinding({ node }: VolumeWork, { present }: OldVolume): Finding {
  const hasPartition = isProvisioned(present.id) && present.partition !== undefined;
  const wipe = ` \`ichor wipe ${shellWord(node.name)} ${shellWord(present.id)}\` erases the volume and frees its space.`;

  return findingAboutNode(node, {
    ...byRule('volume-kept'),
    message: `${node.name}: ${present.id} stays in use, because a new volume is refused`,
    hint: `A volume with a new name starts empty.${hasPartition ? wipe : ''}`,
  });
}
