/** Staging before production: a cluster gets a revision only when those before it have theirs, and are healthy. */
import { IchorError } from '../../base/errors.ts';
import type { Records } from '../../store/records.ts';
import type { ClusterState } from '../watch/state.ts';
import { digestOfSpec } from '../watch/spec-digest.ts';
import { readApplyRecord } from './record.ts';

export interface Order {
  /** `--order`: these go first, one after another. */
  readonly first: readonly string[];
  /** The files were named one by one, which orders the others too. Those of a folder go side by side. */
  readonly isByFiles: boolean;
}

/** `all`: in the order of their files. */
export function clustersBefore(name: string, all: readonly string[], { first, isByFiles }: Order): readonly string[] {
  const ordered = [...new Set([...first, ...(isByFiles ? all : [])])];
  return ordered.includes(name) ? ordered.slice(0, ordered.indexOf(name)) : ordered;
}

export function refuseUnknownNames({ first }: Order, states: readonly ClusterState[]): void {
  const unknown = first.find((name) => !states.some((state) => state.name === name));
  // A file with errors has no name yet. What comes after it waits.
  if (unknown === undefined || states.some(({ spec }) => spec === undefined)) return;
  throw new IchorError('invalid-input', `--order names ${unknown}, which is none of the clusters`, {
    hint: `There are: ${states.map(({ name }) => name).join(', ')}.`,
  });
}

/** Undefined when it is this cluster's turn. The records tell it, since the others may belong to other replicas. */
export async function whyNotInTurn(
  own: ClusterState,
  {
    order,
    states,
    records,
  }: { readonly order: Order; readonly states: readonly ClusterState[]; readonly records: Records },
): Promise<string | undefined> {
  for (const name of clustersBefore(
    own.name,
    states.map((state) => state.name),
    order,
  )) {
    const state = states.find((one) => one.name === name);
    if (state?.spec === undefined || state.fileError !== undefined)
      return `${name} goes first, and its file is missing or has errors`;
    const record = await readApplyRecord(records, name);
    const isCurrent = record?.revision === (own.revision ?? digestOfSpec(state.spec));
    if (isCurrent && record.state === 'applied') continue;
    return `${name} goes first, and ${isCurrent && record.state === 'failed' ? 'has failed' : 'is not yet healthy and up to date'}`;
  }
  return undefined;
}
