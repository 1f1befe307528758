/** Lists the PVCs that local-path has given a folder. */
import { claimPaths, localClaim } from '../drain/load.ts';
import { placedPod, type PlacedPod } from '../drain/pods.ts';
import { map, text } from '../objects.ts';
import type { KubernetesCallOptions, LiveObject, ObjectAddress, ObjectServer } from '../port.ts';
import { asKubernetesName, type KubernetesName } from '../../base/kubernetes-name.ts';

export interface LocalPathClaim {
  /** NAMESPACE/NAME */
  readonly claim: string;
  /** The label `kubernetes.io/hostname` of its Node. */
  readonly host: KubernetesName;
  readonly path: string;
  /** When its PersistentVolume was created, in milliseconds since the epoch. */
  readonly createdAt: number;
}

const CLAIMS = { apiVersion: 'v1', plural: 'persistentvolumeclaims' } as const;

export async function listLocalPathClaims(
  server: ObjectServer,
  options: KubernetesCallOptions,
): Promise<readonly LocalPathClaim[]> {
  const volumes = await server.list({ apiVersion: 'v1', plural: 'persistentvolumes' }, options);

  return volumes.flatMap((volume) => localPathClaimOf(volume) ?? []);
}

/** Undefined for another provisioner's volume, and for one whose PVC was deleted. */
function localPathClaimOf(volume: LiveObject): LocalPathClaim | undefined {
  const provisioner = volume.metadata.annotations?.['pv.kubernetes.io/provisioned-by'] ?? '';
  const isReleased = ['Released', 'Failed'].includes(text(map(volume, 'status'), 'phase') ?? '');
  const pinned = localClaim(volume);
  const [path] = claimPaths([volume]).values();
  if (!provisioner.includes('local-path') || isReleased || pinned === undefined || path === undefined) return undefined;

  const createdAt = Date.parse(text(volume.metadata, 'creationTimestamp') ?? '');
  return { claim: pinned.claim, host: asKubernetesName(pinned.host), path, createdAt };
}

export function claimAddress(claim: string): ObjectAddress {
  const [namespace = '', name = ''] = claim.split('/');

  return { ...CLAIMS, namespace, name };
}

/** The pods that mount one of these PVCs and have not ended. */
export async function listClaimUsers(
  server: ObjectServer,
  claims: readonly string[],
  options: KubernetesCallOptions,
): Promise<readonly PlacedPod[]> {
  const namespaces = new Set(claims.map((claim) => claimAddress(claim).namespace ?? ''));
  const lists = [...namespaces].map((namespace) =>
    server.list({ apiVersion: 'v1', plural: 'pods', namespace }, options),
  );

  return (await Promise.all(lists))
    .flat()
    .map(placedPod)
    .filter(({ phase }) => phase !== 'Succeeded' && phase !== 'Failed')
    .filter((pod) => pod.claims.some((name) => claims.includes(`${pod.namespace}/${name}`)));
}
