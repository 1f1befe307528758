/** Finds the nodes whose NVIDIA setup must change before they get the Talos version of the cluster file. */
import { hasNvidiaRuntime, isNvidiaToolkit } from '../../catalog/nvidia.ts';
import type { Cluster } from '../../spec/model.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from './observation.ts';

export function nodesLosingNvidiaRuntime({ nodes }: Cluster, observation: Observation): readonly NodeObservation[] {
  return nodes.flatMap(({ name, talos }) => {
    const seen = nodeIn(observation, name);
    if (seen?.reached.kind !== 'secure' || hasNvidiaRuntime(talos)) return [];

    const runs = valueOf(seen.facts.talos);
    const hasToolkit = valueOf(seen.facts.extensions)?.some(isNvidiaToolkit) === true;

    return hasToolkit && runs !== undefined && hasNvidiaRuntime(runs) ? [seen] : [];
  });
}
