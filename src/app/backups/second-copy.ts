/** Copies the backup from before an upgrade to `backup.to`, since a runner's own disk may not outlive the run. */
import { basename } from 'node:path';
import { copyAutomaticCopy } from '../../backup/automatic-copies.ts';
import type { BackupPlace } from '../../backup/places/port.ts';
import { messageOf } from '../../base/errors.ts';
import { timeoutSignal } from '../../base/system.ts';
import type { Cluster } from '../../spec/model.ts';
import type { Environment } from '../environment/environment.ts';
import { sayWarning, type Host } from '../environment/host.ts';
import { LIST_TIMEOUT_MS, openUsualPlace } from './backup-places.ts';

/** Well within the deadline of the step that takes the backup. */
const COPY_TIMEOUT_MS = 10 * 60_000;

interface SecondCopy {
  readonly from: BackupPlace;
  /** The location of the saved backup. */
  readonly saved: string;
  readonly to: string;
}

/** A failure only warns, because the first copy suffices. */
export async function saveSecondCopy(
  host: Host,
  { cluster, environment }: { readonly cluster: Cluster; readonly environment: Environment },
  { from, saved, to }: SecondCopy,
): Promise<void> {
  const name = basename(saved);
  const openFor = (ms: number) =>
    openUsualPlace({ ...host, signal: timeoutSignal(ms, host.signal) }, to, cluster, environment);

  try {
    // Asking first keeps a silent store from holding up the run.
    if ((await (await openFor(LIST_TIMEOUT_MS)).find(name)) !== undefined) return;

    const place = await openFor(COPY_TIMEOUT_MS);
    await copyAutomaticCopy(name, from, place);
    host.say(`The etcd backup is also saved as ${place.locate(name)}.`);
  } catch (reason) {
    host.signal.throwIfAborted();
    sayWarning(
      host,
      `the etcd backup could not be copied to \`backup.to\` (${messageOf(reason)}). It is only on this computer, so keep ${saved}.`,
    );
  }
}
