/** Observes the controllers that upgrade the cluster from inside. */
import { readVersionOwners, type VersionOwner } from '../../kubernetes/version-owners.ts';
import { isFullObservation, type ObservationPass } from './passes.ts';

/** Reads them in every full observation, and in later polls if there are any. A failed read keeps the last result, so that no run seems ended. */
export function versionOwnersPass(): ObservationPass {
  let owners: readonly VersionOwner[] = [];
  let isReadDue = false;

  return async (seen, { observer, request, signal }) => {
    const server = observer.kubernetes.session()?.objects;
    isReadDue ||= isFullObservation(request) || owners.length > 0;
    const isApiDown = request.kubernetes && seen.kubernetes.kind === 'unread';

    if (isReadDue && !isApiDown && server !== undefined) {
      const read = (): Promise<readonly VersionOwner[]> => readVersionOwners(server, { signal });
      const found = await read()
        .catch(read)
        .catch(() => undefined);
      signal.throwIfAborted();
      isReadDue = found === undefined;
      owners = found ?? owners;
    }

    return owners.length === 0 ? seen : { ...seen, versionOwners: owners };
  };
}
