/** Observes the controllers that upgrade the cluster from inside. */
import { readVersionOwners, type VersionOwner } from '../../kubernetes/version-owners.ts';
import { isFullObservation, type ObservationPass } from './passes.ts';
import { withFailedRead } from '../facts/failed-reads.ts';

/** Reads them in every full observation, and in later polls if there are any. A failed read keeps the last result, so that no run seems ended. */
export function versionOwnersPass(): ObservationPass {
  let owners: readonly VersionOwner[] = [];
  let isReadDue = false;

  return async (seen, { observer, request, signal }) => {
    const server = observer.kubernetes.session()?.objects;
    isReadDue ||= isFullObservation(request) || owners.length > 0;
    const isApiDown = request.kubernetes && seen.kubernetes.kind === 'unread';

    const withOwners = () => (owners.length === 0 ? seen : { ...seen, versionOwners: owners });
    if (!isReadDue || isApiDown || server === undefined) return withOwners();

    try {
      const read = (): Promise<readonly VersionOwner[]> => readVersionOwners(server, { signal });
      owners = await read().catch(read);
      isReadDue = false;

      return withOwners();
    } catch (reason) {
      signal.throwIfAborted();

      return withFailedRead(withOwners(), 'versionOwners', reason);
    }
  };
}
