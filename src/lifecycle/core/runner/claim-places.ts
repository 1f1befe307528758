/** Says which claims have data in a place on a node. The guard of mounts and the plan's findings both ask here. */
import { cleanPath, type PlacedPod } from '../../../kubernetes/drain/pods.ts';
import type { ClusterLoad } from '../../../kubernetes/drain/preview.ts';

export interface Place {
  readonly has: (path: string) => boolean;
  /** The folders at which the place is mounted. A claim on a folder above one of them reaches into it. */
  readonly mounts?: readonly string[];
}

/**
 * Returns the PVCs that have data there, as `namespace/claim`. A claim that is bound to no node has its data where its pods run, and
 * without a pod it may have data on any.
 */
export function claimsIn(
  place: Place,
  node: string,
  { claimPaths, localClaims, pods }: ClusterLoad,
): readonly string[] {
  const isHere = (claim: string): boolean => {
    if (localClaims.has(claim)) return localClaims.get(claim) === node;
    const users = pods.filter(({ namespace, claims }) => claims.some((name) => `${namespace}/${name}` === claim));
    return users.length === 0 || users.some((pod) => (pod.node ?? node) === node);
  };
  return [...(claimPaths ?? [])].flatMap(([claim, path]) => (reaches(path, place) && isHere(claim) ? claim : []));
}

/** Returns true if the pod mounts a part of the place, directly or through a claim. */
export function usesPlace(pod: PlacedPod, place: Place, load: ClusterLoad): boolean {
  const paths = pod.claims.flatMap((claim) => claimedPaths(pod, claim, load));
  return pod.hostPaths.some(place.has) || paths.some((path) => reaches(path, place));
}

/** Returns the host paths that the pod mounts through one of its claims. */
export function claimedPaths(pod: PlacedPod, claim: string, { claimPaths }: ClusterLoad): readonly string[] {
  const path = claimPaths?.get(`${pod.namespace}/${claim}`);
  return path ? (pod.claimFolders?.[claim] ?? ['']).map((folder) => cleanPath(path, folder)) : [];
}

function reaches(path: string, { has, mounts = [] }: Place): boolean {
  return path !== '' && (has(path) || mounts.some((mount) => mount.startsWith(path.replace(/\/?$/, '/'))));
}
