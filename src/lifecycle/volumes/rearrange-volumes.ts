/**
 * Plans the recreations of a node. Volumes go one after the other where that fits, since replicated storage can then heal in between. Where
 * one needs the space of another, those of that disk are all dropped, and then created.
 */
import { groupBy, joinWithAnd } from '../../base/node-names.ts';
import { defaultsKeptOff } from '../config/index.ts';
import { factDigests } from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import { earlierVolumeSteps, planVolumeRecreation, whyWrongSlot } from './recreate-volume.ts';
import { createVolume, dropVolumes } from './steps/rearrange-volumes.ts';
import { formerTypeOf, volumeArguments, volumeText, type VolumeNeed } from './volume-needs.ts';
import type { DiskSpace } from './volume-room.ts';
import type { VolumeWork } from './volume-work.ts';

/** `talos` is the running version. */
export function planRecreations(work: VolumeWork, needs: readonly VolumeNeed[], talos: string): void {
  const groups = groupsThatTradeSpace(work, needs);

  for (const need of needs) if (!groups.flat().includes(need)) planVolumeRecreation(work, need, { talos });

  for (const group of groups) planTogether(work, group, talos);
}

function groupsThatTradeSpace(work: VolumeWork, needs: readonly VolumeNeed[]): readonly (readonly VolumeNeed[])[] {
  const trial = work.space.copy();
  const stuck = new Set<VolumeNeed>();

  for (const need of needs) {
    if (trial.whyNoRoom(need) === undefined) trial.create(need);
    else stuck.add(need);
  }

  const byDisk = groupBy(
    needs.filter((need) => staysPartitionOfItsDisk(work, need)),
    ({ present }) => present?.disk,
  );

  return [...byDisk.values()].filter((group) => group.length > 1 && group.some((need) => stuck.has(need)));
}

/** A system volume cannot be dropped on a running node. Without the places of the partitions, no layout can be proven. */
function staysPartitionOfItsDisk(work: VolumeWork, need: VolumeNeed): boolean {
  const { volume, present, disk = present?.disk } = need;
  if (volume.kind === 'system' || volume.type !== 'partition' || formerTypeOf(need) !== undefined) return false;
  if (present?.partition === undefined || disk === undefined || disk !== present.disk) return false;

  return work.space.knowsPartitions(disk) && whyWrongSlot(work, volume.id) === undefined;
}

function planTogether(work: VolumeWork, group: readonly VolumeNeed[], talos: string): void {
  const ordered = inOrderOfCreation(group);
  const unfit = reserve(work.space.copy(), ordered);

  if (unfit !== undefined) {
    const others = joinWithAnd(group.flatMap((need) => (need === unfit.need ? [] : need.volume.id)));
    const whyNoRoom = `${unfit.why}, even if it is recreated together with ${others}`;

    return planVolumeRecreation(work, unfit.need, { talos, whyNoRoom });
  }

  reserve(work.space, ordered);
  planDrop(work, group);
  for (const need of ordered) planCreation(work, need);
}

/** A volume takes all that it may, so those without a fixed size come last. Otherwise the largest comes first, while it has every gap. */
function inOrderOfCreation(group: readonly VolumeNeed[]): readonly VolumeNeed[] {
  const minimumOf = ({ volume }: VolumeNeed): number => Number(volume.minSizeBytes ?? 0);
  const slackOf = (need: VolumeNeed): number => Number(maximumOf(need)) - minimumOf(need);

  return group.toSorted((left, right) => slackOf(left) - slackOf(right) || minimumOf(right) - minimumOf(left));
}

/** A volume without a maximum may take a whole gap. */
function maximumOf({ volume }: VolumeNeed): bigint {
  return volume.maxSizeBytes ?? BigInt(Number.MAX_SAFE_INTEGER);
}

/** Drops all volumes from the space, and creates them in their order. Returns the first that does not fit. */
function reserve(
  space: DiskSpace,
  ordered: readonly VolumeNeed[],
): { readonly need: VolumeNeed; readonly why: string } | undefined {
  for (const need of ordered) space.drop(need);

  for (const need of ordered) {
    const why = space.whyNoRoom(need);
    if (why !== undefined) return { need, why };

    space.create({ ...need, volume: { ...need.volume, maxSizeBytes: maximumOf(need) } });
  }

  return undefined;
}

function planDrop(work: VolumeWork, group: readonly VolumeNeed[]): void {
  const { draft, node, observed } = work;
  const volumes = group.map(({ volume }) => volume.id);
  const present = group.flatMap((need) => need.present ?? []);

  dropVolumes.add(draft, {
    node: node.name,
    item: volumes.join('+'),
    args: {
      volumes,
      documents: group.map(({ volume }) => volume.document),
      partitions: present.map(({ partition = '' }) => partition),
      destroys: present.map(volumeText),
      confirm: volumes.map((id) => `${node.name}/${id}`),
    },
    because: `${joinWithAnd(volumes)} fit on their disk only if they are recreated together`,
    impact: 'destroys',
    preconditions: volumes.map((id) => `no pod uses ${id}`),
    facts: factDigests(draft, observed, ['volumes', 'config']),
    waitsFor: earlierVolumeSteps(work),
    waitingFor: `${joinWithAnd(volumes)} on ${node.name} to be gone`,
    estimateMs: ESTIMATES_MS.remakeVolume,
  });
}

function planCreation(work: VolumeWork, need: VolumeNeed): void {
  const { draft, node, observed } = work;
  const { volume, change } = need;

  createVolume.add(draft, {
    node: node.name,
    item: volume.id,
    args: { ...volumeArguments(need), ...defaultsKeptOff(draft.input, observed) },
    because: change?.kind === 'destroys' ? change.reasons.join('; ') : 'it is dropped',
    impact: 'live',
    facts: factDigests(draft, observed, ['volumes', 'config']),
    waitsFor: earlierVolumeSteps(work),
    waitingFor: `${volume.id} on ${node.name} to be created`,
    estimateMs: ESTIMATES_MS.apply,
  });
}
