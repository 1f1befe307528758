/** Finds the new volumes for which the volumes that survive a rebuild leave no room. */
import type { DeclaredVolume } from '../../images/disks/volume-documents.ts';
import { read, valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import type { Finding } from '../../spec/finding.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { isVolumeOf } from '../../talos/volume-ids.ts';
import type { Texts } from '../core/step/step.ts';
import { DiskSpace, noRoomFinding, placeVolumes, volumeNeeds } from '../volumes/index.ts';

/** The space of the system volumes counts as free, since a rebuild wipes them on every disk. */
export function volumesWithoutRoom(
  node: NodeSpec,
  seen: NodeObservation,
  declared: readonly DeclaredVolume[],
  lostDisks: Texts,
): readonly Finding[] {
  const machine = valueOf(seen.facts.virtualMachine);
  // A data disk that is about to be enlarged or added may bring the room.
  if (machine?.kind === 'there' && machine.differences.some(({ key }) => key.startsWith('disks.'))) return [];

  const volumes = valueOf(seen.facts.volumes) ?? [];
  const kept = volumes.filter(
    ({ id, disk }) => !isVolumeOf(id, 'system', 'external') && disk !== undefined && !lostDisks.includes(disk),
  );
  const freed = new Set(volumes.filter((one) => !kept.includes(one)).map(({ location }) => location));
  const disks = (valueOf(seen.facts.disks) ?? []).map(({ freeBytes: _outdated, ...disk }) => ({
    ...disk,
    contents: disk.contents.filter((label) => !volumes.some((one) => one.id === label && !kept.includes(one))),
    ...(disk.partitions && { partitions: disk.partitions.filter(({ devPath }) => !freed.has(devPath)) }),
  }));
  const source = 'it is wiped';
  const wiped = { ...seen, facts: { ...seen.facts, volumes: read(kept, source), disks: read(disks, source) } };
  const missing = volumeNeeds(node, wiped, declared).filter(
    ({ present, disk }) => present?.location === undefined && kept.some((one) => one.disk === disk),
  );

  return [...placeVolumes({ space: new DiskSpace(wiped) }, missing)].map(([need, why]) =>
    noRoomFinding({ node }, need, why),
  );
}
