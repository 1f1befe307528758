/** Tells whether a node's volumes can be used. Pure. */
import { mountPathOf } from '../../images/disks/volume-documents.ts';
import { valueOf, type NodeFacts } from './observation.ts';

/** Returns false for a volume that has failed, or whose disk is gone. Device-mapper devices are not among the disks. */
export function isWorkingVolume(id: string, facts: NodeFacts | undefined): boolean {
  const { phase, disk } = (facts && valueOf(facts.volumes))?.find((volume) => volume.id === id) ?? {};
  if (phase !== 'ready') return false;
  if (disk === undefined || /^\/dev\/(dm-|mapper\/|loop)/.test(disk)) return true;
  return (facts && valueOf(facts.disks))?.some(({ devPath }) => devPath === disk) ?? true;
}

/** The id of the user volume that should hold the path, if it does not work. Its files may still be on its disk. */
export function deadVolumeAt(path: string, facts: NodeFacts | undefined): string | undefined {
  const ids = ((facts && valueOf(facts.volumes)) ?? []).map(({ id }) => id);

  return ids.find((id) => {
    const mount = mountPathOf(id);
    return mount !== undefined && path.startsWith(`${mount}/`) && !isWorkingVolume(id, facts);
  });
}
