/** Finds the node and the folder that PVCs have now. */
import { posix } from 'node:path';
import { listLocalPathClaims } from '../../../kubernetes/volumes/local-path-claims.ts';
import type { PlanInput } from './draft.ts';
import type { StepContext } from './step-context.ts';
import type { Texts } from './step.ts';
import { serverOf } from './volume-task.ts';
import type { KubernetesName } from '../../../base/kubernetes-name.ts';
import { nodeObjectName } from '../../../observe/facts/kubernetes-nodes.ts';

export interface ClaimPlace {
  readonly claim: string;
  /** Its name in the cluster file. */
  readonly node: string;
  readonly folder: string;
}

type Known = Pick<PlanInput, 'cluster' | 'observation'>;

/** Leaves out a PVC that has no folder on a node of the cluster file. */
export async function readClaimPlaces(
  claims: Texts,
  context: Known & Pick<StepContext, 'kubernetes' | 'signal'>,
): Promise<readonly ClaimPlace[]> {
  const bound = await listLocalPathClaims(serverOf(context), { signal: context.signal });

  return bound.flatMap(({ claim, host, path }) => {
    const node = claims.includes(claim) ? nodeOfHost(host, context) : undefined;
    return node === undefined ? [] : { claim, node, folder: posix.basename(path) };
  });
}

export function nodeOfHost(host: KubernetesName, { cluster, observation }: Known): string | undefined {
  return cluster.nodes.find(({ name }) => nodeObjectName(name, observation) === host)?.name;
}
