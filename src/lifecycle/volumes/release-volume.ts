/** Takes a volume out of use on a running node. Talos changes a ready volume only after its document has been removed. */
import { pollUntil } from '../../base/poll.ts';
import { IchorError } from '../../base/errors.ts';
import { type Clock } from '../../base/system.ts';
import type { ObservedVolume } from '../../observe/facts/observation.ts';
import { readVolumes } from '../../observe/facts/volumes.ts';
import { isTalosError } from '../../talos-api/errors.ts';
import type { OpenNode } from '../core/step/change-node.ts';
import { sendConfig } from '../core/step/send-config.ts';
import { removeVolumeDocuments } from './volume-documents.ts';
import { readDocuments, writeDocuments } from '../../observe/machine-config/documents.ts';

export const IN_USE = 'A pod may still hold the volume open. Find it with `kubectl get pods -A -o wide`, and stop it.';

export interface Release {
  readonly id: string;
  readonly document: string;
  /** The device to wipe once the volume is unmounted. */
  readonly erases?: { readonly path: string; readonly dropPartition: boolean };
}

/** How long to wait for the unmount, since recently removed pods may still be terminating. */
const RELEASE_MS = 60_000;
const POLL_MS = 1_000;

/**
 * Erases no volume before all are unmounted. Throws if one stays in use. The volumes that still have their data then get their old documents
 * back, since the new ones would take effect at the next boot.
 */
export async function releaseVolume(node: OpenNode, clock: Clock, ...releases: readonly Release[]): Promise<void> {
  const before = await removeVolumeDocuments(
    node,
    releases.map(({ document }) => document),
  );
  const erased = new Set<Release>();
  const obstacle = await pollUntil(
    () => tryRelease(node, releases, erased),
    (found) => found === undefined,
    { clock, signal: node.options.signal, withinMs: RELEASE_MS, pauseMs: POLL_MS },
  );
  if (obstacle === undefined) return;

  if (before !== undefined) await sendConfig(node, withoutDocumentsOf([...erased], before), 'no-reboot');

  const loss =
    erased.size === 0 ? 'No data was lost.' : `Already erased: ${[...erased].map(({ id }) => id).join(', ')}.`;
  throw new IchorError(
    'refused',
    `${obstacle.id} on ${node.name} is in use, and Talos does not release it: ${obstacle.why}`,
    {
      hint: `${loss} Remove whatever uses the volume from the node (\`kubectl get pods -A -o wide\` lists the pods), then run this again.`,
    },
  );
}

export async function findVolume({ session, options }: OpenNode, wanted: string): Promise<ObservedVolume | undefined> {
  return (await readVolumes(session, options)).find(({ id }) => id === wanted);
}

function withoutDocumentsOf(releases: readonly Release[], config: string): string {
  if (releases.length === 0) return config;

  return writeDocuments(
    readDocuments(config).filter(({ name }) => !releases.some(({ document }) => document === name)),
  );
}

/** Returns undefined on success, or else the obstacle. Adds the volumes that it wipes to `erased`. */
async function tryRelease(
  node: OpenNode,
  releases: readonly Release[],
  erased: Set<Release>,
): Promise<{ readonly id: string; readonly why: string } | undefined> {
  const volumes = await readVolumes(node.session, node.options);
  const held = volumes.find(({ id, phase }) => phase !== 'undeclared' && releases.some((one) => one.id === id));
  if (held !== undefined) return { id: held.id, why: `it stays ${held.phase}` };

  for (const release of releases) {
    const { id, erases } = release;
    if (erases === undefined || erased.has(release)) continue;
    if (erases.dropPartition && volumes.find((volume) => volume.id === id)?.location !== erases.path) continue;

    const why = await tryWipe(node, erases);
    if (why !== undefined) return { id, why };

    erased.add(release);
  }

  return undefined;
}

async function tryWipe(
  node: OpenNode,
  { path, dropPartition }: NonNullable<Release['erases']>,
): Promise<string | undefined> {
  try {
    await node.session.blockDeviceWipe({ device: path.replace(/^\/dev\//, ''), dropPartition }, node.options);
    return undefined;
  } catch (reason) {
    // `block device "sda5" is mounted or in use`
    if (isTalosError(reason, 'precondition-failed')) return reason.message;
    throw reason;
  }
}
