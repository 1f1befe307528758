/** Reads on demand which PersistentVolumeClaims have their data on a node, and on which of its volumes. */
import { loadOf } from '../../kubernetes/drain/load.ts';
import { podName } from '../../kubernetes/drain/pods.ts';
import type { ClusterLoad } from '../../kubernetes/drain/preview.ts';
import { volumeOf } from '../../kubernetes/persistent-volumes.ts';
import { volumeAt } from '../../lifecycle/core/index.ts';
import { nodeIn, valueOf, type Observation } from '../../observe/facts/observation.ts';
import type { Host } from '../environment/host.ts';
import type { AccessRequest } from './access.ts';
import { withKubernetes } from './node-usage.ts';
import { nodeObjectName } from '../../observe/facts/kubernetes-nodes.ts';
import { PODS } from '../../kubernetes/kinds/pods.ts';
import { listKind, listingOnce } from '../../kubernetes/kinds/kind.ts';
import { VOLUMES, type VolumeObject } from '../../kubernetes/kinds/storage.ts';
import { listLonghorn } from '../../kubernetes/kinds/replicated-storage.ts';

export interface NodeClaim {
  /** NAMESPACE/NAME */
  readonly name: string;
  readonly size: string;
  /** `u-data`, `a replica on u-longhorn`, or the storage driver. */
  readonly place: string;
  /** The node's pods that mount it. */
  readonly pods: readonly string[];
}

/** Includes the claims that the node's pods mount from elsewhere. Of the pods, only the node's own are listed. */
export function readNodeClaims(
  host: Host,
  request: AccessRequest,
  observation: Observation,
  node: string,
): Promise<readonly NodeClaim[]> {
  return withKubernetes(host, request, observation, async (session) => {
    const options = { signal: host.signal };
    const volumes = await listKind(session.objects, VOLUMES, options);
    if (volumes.length === 0) return [];

    const hasLonghorn = volumes.some((volume) => volumeOf(volume).driver === 'driver.longhorn.io');
    const fieldSelector = `spec.nodeName=${nodeObjectName(node, observation)}`;
    const [nodes, pods, longhorn] = await Promise.all([
      session.nodes(options),
      listKind(session.objects, PODS, options, { fieldSelector }),
      hasLonghorn ? listLonghorn(listingOnce(session.objects, options)) : { volumes: [], replicas: [], nodes: [] },
    ]);
    const load = loadOf(nodes, { pods, budgets: [], volumes, longhorn });

    return volumes
      .flatMap((volume) => claimOn(node, volume, load, observation) ?? [])
      .toSorted((left, right) => left.name.localeCompare(right.name));
  });
}

function claimOn(
  name: string,
  volume: VolumeObject,
  load: ClusterLoad,
  observation: Observation,
): NodeClaim | undefined {
  const { claim, driver, handle } = volumeOf(volume);
  const node = nodeObjectName(name, observation);
  const facts = nodeIn(observation, name)?.facts;
  const pods = load.pods.filter(({ namespace, claims }) => claims.some((one) => `${namespace}/${one}` === claim));
  const replica = load.replicated?.find(({ id }) => id === handle)?.replicas.find((one) => one.node === node);
  if (load.localClaims.get(claim) !== node && replica === undefined && pods.length === 0) return undefined;

  const path = replica?.path ?? load.claimPaths?.get(claim);
  // A node that is off reports no volumes.
  const holder = path && (volumeAt(path, (facts && valueOf(facts.volumes)) ?? [])?.id ?? path);
  const isReleased = volume.status.phase === 'Released';

  return {
    name: isReleased ? `${claim} (deleted, its data stays)` : claim,
    size: volume.spec.capacity.storage ?? '-',
    place: holder ? `${replica === undefined ? '' : 'a replica on '}${holder}` : driver,
    pods: isReleased ? [] : pods.map(podName),
  };
}
