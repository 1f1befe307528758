/**
 * Lets workloads release their network volumes before their node goes down. A volume that is still attached cannot be used on another node,
 * and one that is still mounted when its storage pods stop can hang the shutdown.
 */
import { renderDuration } from '../../base/duration.ts';
import { messageOf } from '../../base/errors.ts';
import { monotonic, sleep } from '../../base/system.ts';
import { volumeOf } from '../persistent-volumes.ts';
import type { KubernetesCallOptions, ObjectServer } from '../port.ts';
import type { DrainContext } from './drain.ts';
import { needsEviction, placedPod, podName, type PlacedPod } from './pods.ts';
import { PODS, type Pod } from '../kinds/pods.ts';
import { listKind } from '../kinds/kind.ts';
import { VOLUMES, VOLUME_ATTACHMENTS } from '../kinds/storage.ts';

/** What holds network volumes on some nodes, and can let them go. */
export interface VolumeUse {
  /** Only pods that a controller brings back. */
  readonly pods: readonly PlacedPod[];
  /** The attached volumes, by their claims. Leaves out those of pods that stay, such as a DaemonSet's. */
  readonly attached: readonly string[];
}

/** How long a CSI driver gets to detach a volume after its pod has ended. */
export const DETACH_TIMEOUT_MS = 2 * 60_000;
const POLL_MS = 2_000;

export async function readVolumeUse(
  server: ObjectServer,
  nodes: readonly string[],
  options: KubernetesCallOptions,
  leaves: (pod: PlacedPod) => boolean = canBeStopped,
): Promise<VolumeUse> {
  const [volumes, allAttachments] = await Promise.all([
    listKind(server, VOLUMES, options),
    listKind(server, VOLUME_ATTACHMENTS, options),
  ]);
  const byName = new Map(volumes.map((volume) => [volume.metadata.name, volumeOf(volume)]));
  const attachments = allAttachments.flatMap(({ spec: { nodeName: node, source } }) => {
    const name = source.persistentVolumeName;
    return name !== undefined && nodes.includes(node) ? { node, claim: byName.get(name)?.claim ?? name } : [];
  });

  // A volume that is bound to one node counts if it is attached, as Longhorn's strict-local ones are.
  const remote = [...byName.values()].filter(({ isLocal }) => !isLocal);
  const claims = new Set([...remote, ...attachments].map(({ claim }) => claim));
  if (claims.size === 0) return { pods: [], attached: [] };

  const selection = nodes.length === 1 ? { fieldSelector: `spec.nodeName=${nodes[0]}` } : {};
  const users = (await listKind(server, PODS, options, selection))
    .map(withFullClaims)
    .filter(({ node = '', phase }) => nodes.includes(node) && phase !== 'Succeeded' && phase !== 'Failed')
    .filter((pod) => pod.claims.some((claim) => claims.has(claim)));
  const staying = users.filter((pod) => !leaves(pod));

  return {
    pods: users.filter(leaves),
    attached: attachments
      .filter(({ node, claim }) => !staying.some((pod) => pod.node === node && pod.claims.includes(claim)))
      .map(({ claim }) => claim),
  };
}

/** Ichor's own pod is left running: it may be the one that takes the node down. */
function canBeStopped(pod: PlacedPod): boolean {
  return needsEviction(pod) && pod.labels['app.kubernetes.io/name'] !== 'ichor';
}

/** The pod with its claims as NAMESPACE/NAME, including those that Kubernetes creates for its ephemeral volumes. */
function withFullClaims(object: Pod): PlacedPod {
  const pod = placedPod(object);
  const ephemeral = object.spec.volumes.filter((volume) => volume.ephemeral).map(({ name }) => `${pod.name}-${name}`);
  return { ...pod, claims: [...pod.claims, ...ephemeral].map((name) => `${pod.namespace}/${name}`) };
}

export interface Release {
  readonly nodes: readonly string[];
  /** The pods to stop first. Their nodes must be cordoned. They are deleted, not evicted: they would stop with their node despite any budget. */
  readonly pods: readonly PlacedPod[];
  readonly withinMs: number;
}

/** Waits until the pods are gone and their volumes detached. Resolves with a warning if the time runs out, and rejects only when aborted. */
export async function releaseVolumes(release: Release, context: DrainContext): Promise<string | undefined> {
  const { clock, report, signal } = context;
  const until = monotonic(clock) + release.withinMs;
  let reported = '';

  for (;;) {
    const left = await advanceRelease(release, context).catch(messageOf);
    signal.throwIfAborted();
    if (left === undefined) return undefined;
    if (monotonic(clock) >= until)
      return `continuing, although network volumes were not released within ${renderDuration(release.withinMs)}: ${left}`;

    if (left !== reported) report(`waiting for network volumes to be released: ${left}`);
    reported = left;
    await sleep(clock, POLL_MS, signal);
  }
}

/** Deletes the pods that are not terminating yet, and names what is left. */
async function advanceRelease(
  { nodes, pods }: Release,
  { objects, signal }: DrainContext,
): Promise<string | undefined> {
  const server = objects();
  if (server === undefined) return 'no API server answers';

  // A replacement that tolerates the cordon stays, or it would be deleted again and again.
  const use = await readVolumeUse(server, nodes, { signal }, ({ uid }) => pods.some((pod) => pod.uid === uid));
  await Promise.all(
    use.pods
      .filter(({ endsBy }) => endsBy === undefined)
      .map(({ namespace, name, uid }) =>
        server.remove({ apiVersion: 'v1', plural: 'pods', namespace, name }, uid, { signal }),
      ),
  );
  const left = [
    ...use.pods.map((pod) => `the pod ${podName(pod)} has not stopped`),
    ...use.attached.map((claim) => `${claim} is still attached`),
  ];
  const more = left.length > 3 ? ` and ${left.length - 3} more` : '';

  return left.length === 0 ? undefined : `${left.slice(0, 3).join(', ')}${more}`;
}
