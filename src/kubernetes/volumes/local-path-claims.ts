/** Lists the PVCs that local-path has given a folder. */
import { claimPaths, localClaim } from '../drain/load.ts';
import { listPlacedPods, type PlacedPod } from '../drain/pods.ts';
import type { KubernetesCallOptions, ObjectAddress, ObjectServer } from '../port.ts';
import { asKubernetesName, type KubernetesName } from '../../base/kubernetes-name.ts';
import { listKind } from '../kinds/kind.ts';
import { VOLUMES, isReleased, CLAIMS, type VolumeObject } from '../kinds/storage.ts';

export interface LocalPathClaim {
  /** NAMESPACE/NAME */
  readonly claim: string;
  /** The label `kubernetes.io/hostname` of its Node. */
  readonly host: KubernetesName;
  readonly path: string;
  /** When its PersistentVolume was created, in milliseconds since the epoch. */
  readonly createdAt: number;
}

export async function listLocalPathClaims(
  server: ObjectServer,
  options: KubernetesCallOptions,
): Promise<readonly LocalPathClaim[]> {
  const volumes = await listKind(server, VOLUMES, options);

  return volumes.flatMap((volume) => localPathClaimOf(volume) ?? []);
}

/** Undefined for another provisioner's volume, and for one whose PVC was deleted. */
function localPathClaimOf(volume: VolumeObject): LocalPathClaim | undefined {
  const provisioner = volume.metadata.annotations['pv.kubernetes.io/provisioned-by'] ?? '';

  const pinned = localClaim(volume);
  const [path] = claimPaths([volume]).values();
  if (!provisioner.includes('local-path') || isReleased(volume) || pinned === undefined || path === undefined)
    return undefined;

  return {
    claim: pinned.claim,
    host: asKubernetesName(pinned.host),
    path,
    createdAt: volume.metadata.creationTimestamp,
  };
}

export function claimAddress(claim: string): ObjectAddress {
  const [namespace = '', name = ''] = claim.split('/');

  return { apiVersion: CLAIMS.apiVersion, plural: CLAIMS.plural, namespace, name };
}

/** The pods that mount one of these PVCs and have not ended. */
export async function listClaimUsers(
  server: ObjectServer,
  claims: readonly string[],
  options: KubernetesCallOptions,
): Promise<readonly PlacedPod[]> {
  const namespaces = new Set(claims.map((claim) => claimAddress(claim).namespace ?? ''));
  const lists = [...namespaces].map((namespace) => listPlacedPods(server, options, { namespace }));

  return (await Promise.all(lists))
    .flat()
    .filter(({ phase }) => phase !== 'Succeeded' && phase !== 'Failed')
    .filter((pod) => pod.claims.some((name) => claims.includes(`${pod.namespace}/${name}`)));
}
