/** Finds old data that is in a volume's way on a running node, and plans its erasure. The system disk and disks with volumes of Talos or of a workload are never erased. */
import { diskIdentity, identityExpression } from '../../images/disks/identity.ts';
import { hasOnlyUnknownPartitions } from '../../observe/facts/disks.ts';
import { valueOf, type ObservedDisk } from '../../observe/facts/observation.ts';
import { dataOn, usedSpareDisks } from '../../observe/facts/spare-disks.ts';
import { factDigests } from '../core/step/draft.ts';
import { ESTIMATES_MS, rebootMs } from '../core/step/estimates.ts';
import { recoveryArguments } from '../core/step/node-back.ts';
import { eraseDisk, eraseHeldDisk } from './steps/erase-disk.ts';
import { matchingDisks, type VolumeNeed } from './volume-needs.ts';
import { fitsWhenErased } from './volume-room.ts';
import type { VolumeWork } from './volume-work.ts';
import { doubtAbout, workloadOn } from './workload-disks.ts';

/** Plans the erasure that the volume needs, if any. Returns the reason instead if its selector leaves open which data would be lost, or selects a workload's volume. */
export function planDiskErasure(work: VolumeWork, need: VolumeNeed): string | undefined {
  const { observed, space } = work;
  const paths = matchingDisks(need.volume, observed) ?? [];
  const disks = (valueOf(observed.facts.disks) ?? []).filter(
    (disk) => paths.includes(disk.devPath) && !disk.readonly && !disk.cdrom && fitsWhenErased(need, disk),
  );
  const hasRoom = ({ devPath, partitions }: ObservedDisk): boolean => {
    // Without partition offsets, only Talos' own attempt shows that a disk is full.
    if (partitions === undefined && need.present?.error?.includes('no disks matched for volume')) return false;
    return space.whyNoRoom({ ...need, disk: devPath }) === undefined;
  };
  const spare = usedSpareDisks(observed);
  const used = disks.filter((disk) => spare.includes(disk) && (hasWrongFormat(disk, need) || !hasRoom(disk)));
  const hasAlternative = disks.some((disk) => !used.includes(disk) && hasRoom(disk));
  const [first, second] = used;
  if (first === undefined || (hasAlternative && !used.some(hasOnlyUnknownPartitions))) return undefined;
  if (second !== undefined || hasAlternative)
    return `its selector matches ${paths.join(', ')}, with other data: ${used.flatMap(dataOn).join(', ')}`;

  const workload = workloadOn(work, first);
  if (workload !== undefined)
    return `its selector matches ${first.devPath}, which is the persistent volume ${workload}`;

  addErasure(work, first, need);
  return undefined;
}

/** A partition needs a GPT. A whole-disk volume needs its own format, and then finds its data again. */
export function hasWrongFormat({ partitions, contents }: ObservedDisk, { volume }: VolumeNeed): boolean {
  const hasGpt = partitions?.length !== 0;
  if (volume.type !== 'disk') return !hasGpt;
  const found = contents.join().replace('extfs', 'ext4');
  return hasGpt || found !== (volume.isEncrypted ? 'luks' : volume.filesystem);
}

function addErasure(work: VolumeWork, disk: ObservedDisk, { volume }: VolumeNeed): void {
  const { draft, node, observed, space } = work;
  const isHeld = disk.heldBy !== undefined;
  const kind = isHeld ? eraseHeldDisk : eraseDisk;
  if (kind.among(draft.steps).some((step) => step.node === node.name && step.args.disk === disk.devPath)) return;

  const identity = diskIdentity(disk, valueOf(observed.facts.disks) ?? []);
  const holders = isHeld ? `; only a reboot stops ${disk.heldBy.join(', ')} on top of it` : '';
  const doubt = doubtAbout(work, disk);
  if (doubt !== undefined) draft.findings.push(doubt);
  space.erase(disk);
  kind.add(draft, {
    node: node.name,
    item: disk.name,
    args: {
      ...recoveryArguments(draft.input.cluster, node, observed),
      disk: disk.devPath,
      match: identity && identityExpression(identity),
      bootId: valueOf(observed.facts.bootId) ?? '',
      destroys: doubt === undefined ? dataOn(disk) : [`${dataOn(disk).join(', ')}, which may be a workload's volume`],
      confirm: `${node.name}/${disk.name}`,
    },
    because: `${volume.id} needs ${disk.devPath}, which holds other data${holders}`,
    impact: 'destroys',
    preconditions: [`no volume uses ${disk.devPath}`],
    facts: factDigests(draft, observed, ['disks']),
    waitingFor: `${disk.devPath} of ${node.name} to be blank`,
    estimateMs: isHeld ? rebootMs(node) : ESTIMATES_MS.apply,
  });
}
