/** Takes a volume out of use on a running node. Talos changes a ready volume only after its document has been removed. */
import { pollUntil } from '../../base/poll.ts';
import { IchorError } from '../../base/errors.ts';
import { type Clock } from '../../base/system.ts';
import type { ObservedVolume } from '../../observe/facts/observation.ts';
import { readVolumes } from '../../observe/facts/volumes.ts';
import { isTalosError } from '../../talos-api/errors.ts';
import type { OpenNode } from '../core/step/change-node.ts';
import { sendConfig } from '../core/step/send-config.ts';
import { removeVolumeDocument } from './volume-documents.ts';

export const IN_USE = 'A pod may still hold the volume open. Find it with `kubectl get pods -A -o wide`, and stop it.';

export interface Release {
  readonly id: string;
  readonly document: string;
  /** The device to wipe once the volume is unmounted. */
  readonly erases?: { readonly path: string; readonly dropPartition: boolean } | undefined;
}

/** How long to wait for the unmount, since recently removed pods may still be terminating. */
const RELEASE_MS = 60_000;
const POLL_MS = 1_000;

/** Throws if the volume stays in use. The node then has its old document again, since the new one would take effect at the next boot. */
export async function releaseVolume(node: OpenNode, clock: Clock, release: Release): Promise<void> {
  const before = await removeVolumeDocument(node, release.document);
  const obstacle = await pollUntil(
    () => tryRelease(node, release),
    (found) => found === undefined,
    { clock, signal: node.options.signal, withinMs: RELEASE_MS, pauseMs: POLL_MS },
  );
  if (obstacle === undefined) return;

  if (before !== undefined) await sendConfig(node, before, 'no-reboot');
  throw new IchorError(
    'refused',
    `${release.id} on ${node.name} is in use, and Talos does not release it: ${obstacle}`,
    {
      hint: 'No data was lost. Remove whatever uses the volume from the node (`kubectl get pods -A -o wide` lists the pods), then run this again.',
    },
  );
}

export async function findVolume({ session, options }: OpenNode, wanted: string): Promise<ObservedVolume | undefined> {
  return (await readVolumes(session, options)).find(({ id }) => id === wanted);
}

/** Returns undefined on success, or else the obstacle. */
async function tryRelease(node: OpenNode, { id, erases }: Release): Promise<string | undefined> {
  const volume = await findVolume(node, id);
  if (volume !== undefined && volume.phase !== 'undeclared') return `it stays ${volume.phase}`;
  if (erases === undefined || (erases.dropPartition && volume?.location !== erases.path)) return undefined;

  const { path, dropPartition } = erases;
  try {
    await node.session.blockDeviceWipe({ device: path.replace(/^\/dev\//, ''), dropPartition }, node.options);
    return undefined;
  } catch (reason) {
    // `block device "sda5" is mounted or in use`
    if (isTalosError(reason, 'precondition-failed')) return reason.message;
    throw reason;
  }
}
