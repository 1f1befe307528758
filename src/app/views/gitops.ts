/** The state of Flux or Argo CD, for `ichor status` and the web view. */
import type { Condition } from '../../health/condition.ts';
import type { UnsyncedObject } from '../../kubernetes/addons/sync-state.ts';
import { valueOf, type Observation } from '../../observe/facts/observation.ts';

export interface SyncRow {
  readonly tool: 'Flux' | 'Argo CD';
  readonly source: string;
  /** `main@1a2b3c4`, and a newer commit that is not applied yet. */
  readonly synced: string;
}

export function syncRows({ platform }: Observation): readonly SyncRow[] {
  const { synced = [] } = (platform && valueOf(platform)) ?? {};
  return synced.map(({ tool, object, url = object, revision, ref, commit, fetchedCommit }) => {
    const id = commit?.slice(0, 7) ?? revision.replace(/.*@/, '').replace(/(?<=:[0-9a-f]{12})[0-9a-f]+$/, '');
    const fetched = fetchedCommit === undefined ? '' : ` (${fetchedCommit.slice(0, 7)} is not applied yet)`;

    return {
      tool: tool === 'flux' ? 'Flux' : 'Argo CD',
      source: url,
      synced: `${ref === undefined ? '' : `${ref}@`}${id}${fetched}`,
    };
  });
}

export function unsyncedIn(conditions: readonly Condition[]): readonly UnsyncedObject[] {
  return conditions.flatMap(({ unsynced = [] }) => unsynced);
}
