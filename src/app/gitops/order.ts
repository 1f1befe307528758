/** Rollout order, such as staging before production: a cluster gets a revision only after earlier clusters are up to date and healthy. */
import { IchorError } from '../../base/errors.ts';
import type { Records } from '../../store/records.ts';
import type { ClusterState } from '../watch/state.ts';
import { digestOfSpec } from '../watch/spec-digest.ts';
import { readApplyRecord } from './record.ts';

export interface RolloutOrder {
  /** The clusters named in `--order`. They are updated first, one at a time. */
  readonly first: readonly string[];
  /** True if the cluster files were listed individually. Clusters not in `first` are then updated in that order, instead of in parallel. */
  readonly isByFiles: boolean;
}

/** Returns the clusters that must be updated before `name`. `all` lists every cluster name, in file order. */
export function clustersBefore(
  name: string,
  all: readonly string[],
  { first, isByFiles }: RolloutOrder,
): readonly string[] {
  const ordered = [...new Set([...first, ...(isByFiles ? all : [])])];
  return ordered.includes(name) ? ordered.slice(0, ordered.indexOf(name)) : ordered;
}

export function refuseUnknownNames({ first }: RolloutOrder, states: readonly ClusterState[]): void {
  const unknown = first.find((name) => !states.some((state) => state.name === name));
  // The unknown name may belong to a file that failed to load. Later clusters then wait for it.
  if (unknown === undefined || states.some(({ spec }) => spec === undefined)) return;
  throw new IchorError('invalid-input', `--order lists ${unknown}, which is not a watched cluster`, {
    hint: `The watched clusters are: ${states.map(({ name }) => name).join(', ')}.`,
  });
}

/** Explains why the cluster must wait, or returns undefined. Uses the stored records, since other replicas may watch the earlier clusters. */
export async function rolloutWaitReason(
  own: ClusterState,
  {
    order,
    states,
    records,
  }: { readonly order: RolloutOrder; readonly states: readonly ClusterState[]; readonly records: Records },
): Promise<string | undefined> {
  for (const name of clustersBefore(
    own.name,
    states.map((state) => state.name),
    order,
  )) {
    const state = states.find((one) => one.name === name);
    if (state?.spec === undefined || state.fileError !== undefined)
      return `${name} must be updated first, but its file is missing or has errors`;

    const record = await readApplyRecord(records, name);
    const isCurrent = record?.revision === (own.revision ?? digestOfSpec(state.spec));
    if (isCurrent && record.state === 'applied') continue;

    return `${name} must be updated first, but ${isCurrent && record.state === 'failed' ? 'its update has failed' : 'is not yet healthy and up to date'}`;
  }
  return undefined;
}
