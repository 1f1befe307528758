/** Reads the cluster's NVIDIA software before an upgrade that takes the container runtime from a node. */
import { messageOf } from '../../base/errors.ts';
import { readGpuSoftware } from '../../kubernetes/gpu-software.ts';
import type { Cluster } from '../../spec/model.ts';
import { nodesLosingNvidiaRuntime } from '../facts/nvidia-nodes.ts';
import { read, unread } from '../facts/observation.ts';
import { isFullObservation, type ObservationPass } from './passes.ts';

export function gpuSoftwarePass(cluster: Cluster): ObservationPass {
  return async (seen, { observer, request, signal }) => {
    if (!isFullObservation(request) || nodesLosingNvidiaRuntime(cluster, seen).length === 0) return seen;

    const session = seen.kubernetes.kind === 'read' ? observer.kubernetes.session() : undefined;
    if (session === undefined) return { ...seen, gpuSoftware: unread('the Kubernetes API does not answer') };

    try {
      const software = await readGpuSoftware(session.objects, { signal });

      return { ...seen, gpuSoftware: read(software, `Kubernetes API at ${session.target.host}`) };
    } catch (reason) {
      signal.throwIfAborted();

      return { ...seen, gpuSoftware: unread(messageOf(reason)) };
    }
  };
}
