/** Takes a backup of a running cluster. It changes nothing there, so it takes no lock and needs no Kubernetes API. */
import { createHash } from 'node:crypto';
import { packArchive } from '../backup/archive.ts';
import type { BackupManifest } from '../backup/manifest.ts';
import { backupName } from '../backup/names.ts';
import type { BackupPlace } from '../backup/places/port.ts';
import { IchorError } from '../base/errors.ts';
import { saveBestDatabase } from '../lifecycle/actions/save-database.ts';
import { Reach } from '../lifecycle/discovery/node-sessions.ts';
import { encryptAgeStream } from '../secrets/age.ts';
import { controlPlanes, type Cluster } from '../spec/model.ts';
import { openPlace, lastingPlaceName } from './backup-places.ts';
import { collectProject } from './backup-project.ts';
import type { Host } from './host.ts';
import { backupRecipients, openBundle } from './secrets.ts';
import type { Surroundings } from './surroundings.ts';
import { openWay, type At } from './way.ts';

export interface BackupRequest {
  /** A folder or `s3://BUCKET/PREFIX`. Default: that of the file. */
  readonly to?: string | undefined;
  readonly plaintext?: boolean | undefined;
  readonly at?: readonly At[] | undefined;
}

export interface TakenBackup {
  readonly location: string;
  readonly sizeBytes: number;
  /** Empty where it is not encrypted. */
  readonly recipients: readonly string[];
  readonly manifest: BackupManifest;
}

/** Resolves when the stored file was read back, and is what was sent. */
export async function takeBackup(
  host: Host,
  { cluster, surroundings }: { readonly cluster: Cluster; readonly surroundings: Surroundings },
  { to, plaintext = false, at }: BackupRequest,
): Promise<TakenBackup> {
  const bundle = await openBundle(host, cluster);
  const recipients = plaintext ? [] : await backupRecipients(host, cluster);
  if (!plaintext && recipients.length === 0)
    throw new IchorError(
      'refused',
      `a backup holds the cluster's secrets, and ${cluster.secrets} has no age recipients to encrypt it for`,
      {
        hint: `Write \`backup: { recipients: [age1…] }\`, or run \`ichor secrets encrypt ${cluster.secrets}\`. --plaintext writes it unencrypted.`,
      },
    );
  const place = await openPlace(host, to ?? lastingPlaceName(cluster, surroundings), cluster);
  const { name, takenAt } = await freeName(place, cluster.name, surroundings.clock.now(), !plaintext);
  const project = await collectProject(host, cluster, true);
  let manifest: BackupManifest | undefined;
  let sent = new Tally();
  const save = async (snapshot: AsyncIterable<Uint8Array>): Promise<string> => {
    const tar = packArchive(snapshot, {
      cluster: cluster.name,
      takenAt,
      project,
      onManifest: (made) => (manifest = made),
    });
    sent = new Tally();
    await place.write(name, sent.through(plaintext ? tar : await encryptAgeStream(tar, recipients)));
    return place.locate(name);
  };
  const reach = new Reach((await openWay(host, { cluster, bundle, surroundings, at })).way);
  const nodes = controlPlanes(cluster).map((node) => node.name);
  const location = await saveBestDatabase({ reach, nodes, save, signal: host.signal }, (text) =>
    host.say(`warning: ${text}`),
  ).finally(() => reach.close());
  if (manifest === undefined) throw new IchorError('internal', 'the backup has no manifest');
  await readBack(place, name, sent, host.signal);
  return { location, sizeBytes: sent.sizeBytes, recipients, manifest };
}

/** Names have seconds, and no backup replaces another. Listing also shows a wrong bucket or key before a snapshot is sent. */
async function freeName(place: BackupPlace, cluster: string, now: number, isEncrypted: boolean) {
  const taken = new Set((await place.list()).map(({ name }) => name));
  for (let takenAt = now; ; takenAt += 1000) {
    const name = backupName(cluster, takenAt, isEncrypted);
    if (!taken.has(name)) return { name, takenAt };
  }
}

async function readBack(place: BackupPlace, name: string, sent: Tally, signal: AbortSignal): Promise<void> {
  const stored = new Tally();
  for await (const _ of stored.through(place.read(name))) signal.throwIfAborted();
  if (stored.digest() === sent.digest()) return;
  await place.remove(name);
  throw new IchorError('failed', `${place.locate(name)} differed from what was written when it was read back`, {
    hint: 'It was deleted. Check that storage, or choose another place with --to.',
  });
}

class Tally {
  readonly #hash = createHash('sha256');
  sizeBytes = 0;

  async *through(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      this.#hash.update(chunk);
      this.sizeBytes += chunk.length;
      yield chunk;
    }
  }

  digest(): string {
    return this.#hash.digest('hex');
  }
}
