/** Observes which of the nodes' disks may be the volumes of workloads. */
import { messageOf } from '../../base/errors.ts';
import { readAttachedVolumes } from '../../kubernetes/attached-volumes.ts';
import { registeredNode } from '../facts/kubernetes-nodes.ts';
import { read, unread, valueOf } from '../facts/observation.ts';
import { diskNamedIn, usedSpareDisks } from '../facts/spare-disks.ts';
import { isFullObservation, type ObservationPass } from './passes.ts';

/** Asks only for a plan, and only if a node has a disk that the plan could offer to erase. */
export function attachedVolumesPass(): ObservationPass {
  return async (seen, { observer, request, signal }) => {
    if (!isFullObservation(request) || seen.nodes.every((node) => usedSpareDisks(node).length === 0)) return seen;

    const server = observer.kubernetes.session()?.objects;
    if (server === undefined || seen.kubernetes.kind === 'unread')
      return { ...seen, attachedVolumes: unread('no API server answers') };

    const findDisk = (name: string, records: readonly string[]): string | undefined => {
      const owner = seen.nodes.find(({ node }) => registeredNode(node, seen)?.name === name);
      return diskNamedIn(records, (owner && valueOf(owner.facts.disks)) ?? [])?.devPath;
    };
    const list = () => readAttachedVolumes(server, findDisk, { signal });

    try {
      return { ...seen, attachedVolumes: read(await list().catch(list), 'VolumeAttachments') };
    } catch (reason) {
      signal.throwIfAborted();
      return { ...seen, attachedVolumes: unread(messageOf(reason)) };
    }
  };
}
