/** What a plan says about volumes that are to become larger. Talos grows a partition only at a boot, and only into the space right after it. */
import { gigabytes } from '../../base/byte-size.ts';
import { shellWord } from '../../base/shell-word.ts';
import { defaultEphemeral, hasFixedSize, volumeIdOf } from '../../images/disks/volume-documents.ts';
import { valueOf, type NodeObservation, type ObservedVolume } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { volumeNeeds, type VolumeNeed } from './volume-needs.ts';
import type { VolumeWork } from './volume-work.ts';
import { VOLUME_MAX_SIZE } from '../../talos/settings/rows/storage.ts';

const MIB = 2 ** 20;

/** The volumes that reach their exact size only if Ichor adds `grow` to their documents. */
export function growingToSize(needs: readonly VolumeNeed[]): readonly VolumeNeed[] {
  return needs.filter(({ volume, change }) => change?.kind === 'grow' && hasFixedSize(volume));
}

/** The new and recreated volumes that could take the space into which another one is to grow, each with that volume's id. */
export function waitingForGrowth(needs: readonly VolumeNeed[]): ReadonlyMap<VolumeNeed, string> {
  // Before Talos 1.12 the free space is unknown, and a volume may never grow.
  const growing = growingToSize(needs).filter(({ present }) => present?.freeBehindBytes !== undefined);
  return new Map(
    needs.flatMap((need) => {
      const { volume, present, change, disk = present?.disk } = need;
      const isMade = volume.type === 'partition' && (present?.location === undefined || change?.kind === 'destroys');
      const first = growing.find((one) => disk === undefined || one.present?.disk === disk);
      return isMade && volume.kind !== 'existing' && first !== undefined ? [[need, first.volume.id] as const] : [];
    }),
  );
}

export function waitingFinding({ node, observed }: VolumeWork, { volume }: VolumeNeed, first: string): Finding {
  const isSent = valueOf(observed.facts.config)?.growing?.some((document) => volumeIdOf(document) === first);
  const reboot = `\`ichor reboot ${shellWord(node.name)}\``;

  return findingAboutNode(node, {
    ...byRule('volume-waits-for-growth'),
    message: `${node.name}: ${volume.id} cannot be created until ${first} has grown, because Talos could put it into the free space after ${first}`,
    hint:
      isSent === true ? `Run ${reboot} first.` : `Apply the larger size alone, run ${reboot}, and then make this edit.`,
  });
}

export function growthFindings(work: VolumeWork, needs: readonly VolumeNeed[]): readonly Finding[] {
  return [...needs, ...undocumentedEphemeral(work, needs)].flatMap(
    (need) => growsFinding(work, need) ?? cannotGrowFinding(work, need) ?? keepsSizeFinding(work, need) ?? [],
  );
}

/** EPHEMERAL without a document has room to grow once its disk is enlarged. */
function undocumentedEphemeral({ node, observed }: VolumeWork, needs: readonly VolumeNeed[]): readonly VolumeNeed[] {
  const isEncrypted = valueOf(observed.facts.volumes)?.find(({ id }) => id === 'EPHEMERAL')?.isEncrypted === true;
  const ephemeral = defaultEphemeral(isEncrypted);
  const isDefault =
    valueOf(observed.facts.config)?.differences.every(({ document }) => document !== ephemeral.document) === true &&
    needs.every(({ volume }) => volume.id !== ephemeral.id);
  return isDefault ? volumeNeeds(node, observed, [ephemeral]) : [];
}

function growsFinding({ node }: VolumeWork, { volume, change }: VolumeNeed): Finding | undefined {
  if (change?.kind !== 'grow' || volume.hasRelativeMax === true) return undefined;
  return findingAboutNode(node, {
    ...byRule('volume-grows'),
    message: `${node.name}: ${change.text}`,
    hint: `\`ichor reboot ${shellWord(node.name)}\` does that now.`,
  });
}

/** Only where the size is the sole reason to erase the volume. */
function cannotGrowFinding(
  { node, observed }: VolumeWork,
  { volume, present, change }: VolumeNeed,
): Finding | undefined {
  const { sizeBytes, freeBehindBytes: free } = present ?? {};
  const { id, minSizeBytes: least = 0n } = volume;
  if (change?.kind !== 'destroys' || change.isTooSmall !== true) return undefined;

  const start = `${node.name}: ${id} cannot grow to ${gigabytes(least)}`;
  if (sizeBytes === undefined || free === undefined || least <= sizeBytes + free)
    return findingAboutNode(node, {
      ...byRule('volume-cannot-grow'),
      message: `${start}: it has neither an exact size nor \`grow\``,
      hint: 'To keep the data, set `size` instead of the limits, or add `grow: true`.',
    });

  return findingAboutNode(node, {
    ...byRule('volume-cannot-grow'),
    message: `${start}: ${obstacleText(observed, present, free)}`,
    hint:
      free > MIB
        ? `To keep the data, set a size of at most ${Math.floor((sizeBytes + free) / MIB)}MiB.`
        : 'To keep the data, restore the previous size and add a second volume.',
  });
}

/** What ends the space into which a volume can grow. */
function obstacleText({ facts }: NodeObservation, present: ObservedVolume | undefined, free: number): string {
  const partitions = valueOf(facts.disks)?.find(({ devPath }) => devPath === present?.disk)?.partitions ?? [];
  const ordered = partitions.toSorted((left, right) => left.offsetBytes - right.offsetBytes);
  const [own, next] = ordered.slice(ordered.findIndex(({ devPath }) => devPath === present?.location));
  const limit = next && (valueOf(facts.volumes)?.find((one) => one.location === next.devPath)?.id ?? next.devPath);
  if (free === 0 && own && next && next.offsetBytes - own.offsetBytes - own.sizeBytes > 2 * MIB)
    return `Talos cannot use the space of a deleted partition, since ${limit} follows it`;

  const room = free > MIB ? `only ${gigabytes(BigInt(free))} are` : 'nothing is';
  return `${room} free between it and ${limit ?? `the end of ${present?.disk}`}, and Talos cannot move partitions`;
}

function keepsSizeFinding(
  { node, observed }: VolumeWork,
  { volume, present, change }: VolumeNeed,
): Finding | undefined {
  const { sizeBytes, freeBehindBytes: free } = present ?? {};
  if (change !== undefined || volume.type !== 'partition' || sizeBytes === undefined) return undefined;

  const isEdited = valueOf(observed.facts.config)?.differences.some(
    (one) => one.document === volume.document && VOLUME_MAX_SIZE.is(one),
  );
  const isBelow = (volume.maxSizeBytes ?? 0n) > sizeBytes + Math.max(MIB, sizeBytes / 1000);
  const start = `${node.name}: ${volume.id} keeps its ${gigabytes(BigInt(sizeBytes))}`;
  if (isEdited === true && isBelow && free !== undefined && free <= MIB)
    return findingAboutNode(node, {
      ...byRule('volume-keeps-size'),
      message: `${start}: ${obstacleText(observed, present, free)}`,
      hint: 'The new maximum applies only when the volume is created again, with free space around it.',
    });

  const isMissed = (isBelow && (free ?? 0) > MIB) || (isEdited === true && (isBelow || volume.hasRelativeMax === true));
  if (volume.grow || !isMissed) return undefined;

  return findingAboutNode(node, {
    ...byRule('volume-keeps-size'),
    message: `${start}: without \`grow\`, Talos reads \`maxSize\` only when it creates a volume`,
    hint: 'Add `grow: true`, or write `size`. It then grows at the next boot, if free space follows it.',
  });
}
