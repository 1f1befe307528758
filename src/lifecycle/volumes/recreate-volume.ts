/** Plans the step that recreates a volume, on request or because it cannot be changed in place. */
import { shellWord } from '../../base/shell-word.ts';
import { resetDropsPartitions, type VolumeOwner } from '../../images/disks/volume-changes.ts';
import { whyClusterNotReady } from '../../observe/facts/holds.ts';
import type { NodeObservation, ObservedVolume } from '../../observe/facts/observation.ts';
import { controlPlanes } from '../../spec/model.ts';
import { defaultsKeptOff } from '../config/index.ts';
import { factDigests, wasPlanned } from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import { diskSlotFindings } from './disk-slots.ts';
import { whyNotOneDisk } from './new-volumes.ts';
import { relayoutNode, remakeVolume, type RemakeStep } from './steps/remake-volume.ts';
import { formerTypeOf, matchingDisks, volumeArguments, volumeText, type VolumeNeed } from './volume-needs.ts';
import { planDiskErasure } from './used-disk.ts';
import { freeingSteps, type VolumeWork } from './volume-work.ts';

/** Describes the node that has the volumes; `talos` is its running version. */
export function ownerOf({ draft, node }: VolumeWork, talos: string): VolumeOwner {
  const isAlone = node.role === 'controlplane' && controlPlanes(draft.input.cluster).length === 1;
  return { role: node.role, talos, isAlone };
}

export interface RecreateOptions {
  readonly talos: string;
  /** Forces a wipe even if the volume matches its declaration. A `declared` volume gets a new partition; a `left` one is only deleted. */
  readonly wipes?: 'declared' | 'left';
  /** The caller has already found that the volume does not fit. */
  readonly whyNoRoom?: string;
}

/** Adds the step that erases the volume and creates it anew. If something prevents that, the step is added with the reason in `blockedBy`. */
export function planVolumeRecreation(work: VolumeWork, need: VolumeNeed, options: RecreateOptions): void {
  const { talos, wipes } = options;
  const { draft, node, observed } = work;
  const { present, change, volume } = need;
  if (present === undefined || change?.kind !== 'destroys') return;

  const isSystem = volume.kind === 'system';
  if (isSystem && isRelayoutForLaterRound(work, talos)) return;

  const whyByHand = whyOnlyByHand(work, need, { talos, wipes });
  const whyNoRoom =
    options.whyNoRoom ?? (wipes === 'left' ? undefined : makeRoom(work, need, { mayErase: whyByHand === undefined }));
  const blockedBy = whyNoRoom ?? whyByHand;
  if (blockedBy === undefined) work.space.create(need);

  // Offer no manual procedure if there is no room, since it would also lose the data for nothing.
  const procedure = whyNoRoom === undefined ? change.procedure : [];

  (isSystem ? relayoutNode : remakeVolume).add(draft, {
    node: node.name,
    item: volume.id,
    args: {
      ...volumeArguments(need),
      ...defaultsKeptOff(draft.input, observed),
      destroys: [volumeText(present)],
      // Require consent for this exact volume. The node's name alone would confirm the loss of everything on the node.
      confirm: `${node.name}/${volume.id}`,
      procedure: procedure.map((line) => fillPlaceholders(line, observed, present)),
      role: node.role,
      ...placementArguments(work, need, wipes),
      blockedBy,
      lacksRoom:
        whyNoRoom !== undefined && whyNoRoom === (options.whyNoRoom ?? work.space.whyNoRoom(need)) ? true : undefined,
    },
    because: change.reasons.join('; '),
    impact: 'destroys',
    preconditions: isSystem ? relayoutPreconditions(work) : [`no pod uses ${volume.id}`],
    facts: factDigests(draft, observed, ['volumes', 'config']),
    waitsFor: earlierVolumeSteps(work),
    waitingFor: `${volume.id} on ${node.name} to be recreated`,
    estimateMs: isSystem ? ESTIMATES_MS.relayout : ESTIMATES_MS.remakeVolume,
  });
}

/** Returns true if the steps that are planned already may remove what keeps a system volume from being recreated now. */
function isRelayoutForLaterRound({ draft, node }: VolumeWork, runningTalos: string): boolean {
  const { cluster, observation } = draft.input;
  // Earlier steps may bring the cluster up.
  if (draft.steps.length > 0 && whyClusterNotReady(cluster, observation) !== undefined) return true;

  // The upgrade brings a Talos that can drop the partition, so the obstacle must not stop the upgrade.
  return (
    wasPlanned(draft, `upgrade/${node.name}`) && resetDropsPartitions(node.talos) && !resetDropsPartitions(runningTalos)
  );
}

/** Returns the arguments that say where the volume is now, and where it goes. */
function placementArguments(
  work: VolumeWork,
  need: VolumeNeed,
  wipes: RecreateOptions['wipes'],
): Pick<RemakeStep['args'], 'partition' | 'isLeft' | 'formerType' | 'movesTo' | 'wipesDisk' | 'keepsNode'> {
  const { volume, present, isOnOtherDisk } = need;

  return {
    partition: wipes === undefined ? undefined : present?.partition,
    ...(wipes === 'left' ? { isLeft: true } : typeChangeArguments(work, need)),
    keepsNode: volume.kind !== 'system' ? true : undefined,
    ...(isOnOtherDisk && wipes !== 'left' && { movesTo: matchingDisks(volume, work.observed)?.join(' or ') }),
  };
}

function relayoutPreconditions({ node }: VolumeWork): readonly string[] {
  const quorum = 'every control plane is a healthy etcd member, and etcd keeps quorum without this node';
  return [...(node.role === 'controlplane' ? [quorum] : []), 'its Node is Ready'];
}

/** Returns the ids of the node's planned steps that change its volumes or free space. */
export function earlierVolumeSteps(work: VolumeWork): readonly string[] {
  const changes = work.draft.steps.filter(
    ({ node, kind }) => node === work.node.name && ['apply-volumes', 'remake-volume', 'relayout-node'].includes(kind),
  );

  return [...new Set([...changes.map(({ id }) => id), ...freeingSteps(work)])];
}

/** Plans the erasure of a used disk that the volume goes to. Returns the reason if the volume has no place even so. */
export function makeRoom(work: VolumeWork, need: VolumeNeed, { mayErase = true } = {}): string | undefined {
  return (
    whyWrongSlot(work, need.volume.id) ??
    whyNoTarget(work, need) ??
    (mayErase ? planDiskErasure(work, need) : undefined) ??
    work.space.whyNoRoom(need)
  );
}

/** A volume that changes its type has no old place to fall back on. */
function whyNoTarget(work: VolumeWork, need: VolumeNeed): string | undefined {
  if (formerTypeOf(need) === undefined) return undefined;
  return matchingDisks(need.volume, work.observed)?.length === 0
    ? 'its selector matches no disk'
    : whyNotOneDisk(work, need);
}

function typeChangeArguments(
  { observed }: VolumeWork,
  need: VolumeNeed,
): Pick<RemakeStep['args'], 'formerType' | 'movesTo' | 'wipesDisk'> {
  const formerType = formerTypeOf(need);
  if (formerType === undefined) return {};

  const takesOwnDisk = formerType === 'partition' && need.volume.type === 'disk' && need.disk === need.present?.disk;
  return {
    formerType,
    movesTo: matchingDisks(need.volume, observed)?.join(' or '),
    wipesDisk: formerType === 'disk' || takesOwnDisk ? true : undefined,
  };
}

export function whyWrongSlot({ node, observed }: VolumeWork, id: string): string | undefined {
  return diskSlotFindings(node, observed, id).find(({ severity }) => severity === 'error')?.message;
}

/** Explains why the user must recreate the volume manually. The result is undefined if `apply` can do it. */
function whyOnlyByHand(
  work: VolumeWork,
  need: VolumeNeed,
  { talos, wipes }: { readonly talos: string; readonly wipes: RecreateOptions['wipes'] },
): string | undefined {
  const { volume } = need;
  if (volume.type === 'disk' && formerTypeOf(need) === undefined)
    return 'it uses a whole disk, which must be wiped by hand';
  if (volume.kind !== 'system') return undefined;
  if (!resetDropsPartitions(talos) && wipes !== undefined)
    return `a reset by Talos ${talos} keeps the partition, so Ichor could not verify the wipe`;
  if (!resetDropsPartitions(talos))
    return `Talos ${talos} keeps the size of a partition that it resets, so the partition must be dropped in maintenance mode`;

  const reasons = need.change?.kind === 'destroys' ? need.change.reasons.join('; ') : '';
  if (ownerOf(work, talos).isAlone === true)
    return `${work.node.name} is the only control plane, so no other node has a copy of etcd. The volume needs recreating because ${reasons}`;

  const { cluster, observation } = work.draft.input;
  return whyClusterNotReady(cluster, observation)?.why;
}

function fillPlaceholders(
  line: string,
  { node, reached }: NodeObservation,
  { location, disk }: ObservedVolume,
): string {
  const address = 'address' in reached ? reached.address : 'NODE';
  return line
    .replace('reset NAME', `reset ${shellWord(node)}`)
    .replaceAll('-n NODE', `-n ${address}`)
    .replace('PARTITION', (location ?? 'PARTITION').replace('/dev/', ''))
    .replace(location === disk ? ' --drop-partition' : '', '');
}
