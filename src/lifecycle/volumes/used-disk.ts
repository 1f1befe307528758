/** Finds old data that is in a volume's way on a running node, and plans its erasure. The system disk and disks with volumes are never erased. */
import { diskIdentity, identityExpression } from '../../images/disks/identity.ts';
import { hasOnlyUnknownPartitions } from '../../observe/facts/disks.ts';
import { valueOf, type NodeObservation, type ObservedDisk } from '../../observe/facts/observation.ts';
import { factDigests } from '../core/step/draft.ts';
import { ESTIMATES_MS, rebootMs } from '../core/step/estimates.ts';
import { recoveryArguments } from '../core/step/node-back.ts';
import { eraseDisk, eraseHeldDisk } from './steps/erase-disk.ts';
import { matchingDisks, type VolumeNeed } from './volume-needs.ts';
import { fitsWhenErased } from './volume-room.ts';
import type { VolumeWork } from './volume-work.ts';

/** Plans the erasure that the volume needs, if any. Returns the reason instead if its selector leaves open which data would be lost. */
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
  const used = disks.filter((disk) => hasOldData(disk, observed) && (hasWrongFormat(disk, need) || !hasRoom(disk)));
  const hasAlternative = disks.some((disk) => !used.includes(disk) && hasRoom(disk));
  const [first, second] = used;
  if (first === undefined || (hasAlternative && !used.some(hasOnlyUnknownPartitions))) return undefined;
  if (second !== undefined || hasAlternative)
    return `its selector matches ${paths.join(', ')}, with other data: ${used.flatMap(oldDataOn).join(', ')}`;
  addErasure(work, first, need);
  return undefined;
}

function hasOldData(disk: ObservedDisk, { facts }: NodeObservation): boolean {
  const system = valueOf(facts.systemDisk);
  if (system == null || system.devPath === disk.devPath || oldDataOn(disk).length === 0) return false;
  if (isNetworkVolume(disk)) return false;
  const disksInUse = (valueOf(facts.volumes) ?? []).flatMap((volume) => [volume.disk, volume.location]);
  const devices = [disk.devPath, ...(disk.heldBy ?? []).map((name) => `/dev/${name}`)];
  // A list without the system's own volumes is incomplete, and does not prove that no volume uses the disk.
  return disksInUse.includes(system.devPath) && !devices.some((path) => disksInUse.includes(path));
}

/** Longhorn, Ceph and LINSTOR attach a workload's live data as such a disk. */
function isNetworkVolume({ transport, name }: ObservedDisk): boolean {
  return transport === 'iscsi' || /^(rbd|nbd|drbd)/.test(name);
}

/** A partition needs a GPT. A whole-disk volume needs its own format, and then finds its data again. */
export function hasWrongFormat({ partitions, contents }: ObservedDisk, { volume }: VolumeNeed): boolean {
  const hasGpt = partitions?.length !== 0;
  if (volume.type !== 'disk') return !hasGpt;
  const found = contents.join().replace('extfs', 'ext4');
  return hasGpt || found !== (volume.isEncrypted ? 'luks' : volume.filesystem);
}

function oldDataOn({ foreign, contents, devPath }: ObservedDisk): readonly string[] {
  return foreign ?? contents.map((content) => `${content} on ${devPath}`);
}

function addErasure({ draft, node, observed, space }: VolumeWork, disk: ObservedDisk, { volume }: VolumeNeed): void {
  const isHeld = disk.heldBy !== undefined;
  const kind = isHeld ? eraseHeldDisk : eraseDisk;
  if (kind.among(draft.steps).some((step) => step.node === node.name && step.args.disk === disk.devPath)) return;
  const identity = diskIdentity(disk, valueOf(observed.facts.disks) ?? []);
  const holders = isHeld ? `; only a reboot stops ${disk.heldBy.join(', ')} on top of it` : '';
  space.erase(disk);
  kind.add(draft, {
    node: node.name,
    item: disk.name,
    args: {
      ...recoveryArguments(draft.input.cluster, node, observed),
      disk: disk.devPath,
      match: identity && identityExpression(identity),
      bootId: valueOf(observed.facts.bootId) ?? '',
      destroys: oldDataOn(disk),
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
