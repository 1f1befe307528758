/** Reads the backups and certificates of a cluster, for every view. */
import { IchorError, messageOf } from '../../base/errors.ts';
import { monotonic, timeoutSignal } from '../../base/system.ts';
import type { Expiry } from '../../health/expiry.ts';
import type { Upkeep, UpkeepRequest } from '../../health/gather/basic.ts';
import {
  nodeIn,
  read,
  unread,
  valueOf,
  type Fact,
  type NodeObservation,
  type Observation,
} from '../../observe/facts/observation.ts';
import {
  defaultBackupLocation,
  isTimeout,
  LIST_TIMEOUT_MS,
  listBackupsWithTimeout,
  localFolder,
} from '../backups/backup-places.ts';
import { dailyBackupPolicy } from '../backups/daily-policy.ts';
import { openVolumeBackups } from '../backups/volume-backups.ts';
import { bundleExpiries, clientExpiries, nodeExpiries } from '../credentials/certificates.ts';
import type { Host } from '../environment/host.ts';
import type { AccessRequest } from '../nodes/access.ts';
import { resolverOf } from '../credentials/references.ts';

/** The shortest-lived certificate lasts a day, and counts as expiring in its last 2.4 hours. */
const CERTIFICATES_MS = 15 * 60_000;
/** A failed job shows in the cluster at once. The repository only tells what is overdue or was not restored. */
const VOLUMES_MS = 5 * 60_000;
/** A node's certificates renew themselves or last a year from its boot, so a younger node has none that expires. */
const MIN_UPTIME_MS = 300 * 86_400_000;

interface UpkeepReading extends Required<UpkeepRequest> {
  readonly host: Host;
  readonly way: AccessRequest;
  readonly observation: Observation;
  /** By the monotonic clock. */
  readonly at: number;
  /** Gets the listings that have run out of time. */
  readonly timeouts: unknown[];
}

export async function readUpkeep(
  host: Host,
  way: AccessRequest,
  observation: Observation,
  { isThorough = false, isSummarized = false, cache = { nodes: new Map() } }: UpkeepRequest = {},
): Promise<Upkeep> {
  cache.secrets ??= resolverOf(host, way.cluster);
  const reading = {
    host: { ...host, keptSecrets: cache.secrets },
    way,
    observation,
    isThorough,
    isSummarized,
    timeouts: [],
    cache,
    at: monotonic(way.environment.clock),
  };
  const [backups, volumeBackups, local, ofNodes] = await Promise.all([
    readBackups(reading),
    readVolumeBackups(reading),
    readLocalExpiries(reading),
    readNodeExpiries(reading),
  ]);

  // The credentials may have changed.
  if (backups?.kind === 'unread' || volumeBackups?.kind === 'unread') cache.secrets = undefined;

  return {
    backups: isJudged(reading) ? backups : undefined,
    ...(isSummarized && {
      summarizedBackups: backups,
      dailyBackups: await dailyBackupPolicy(host, way.cluster, way.environment),
    }),
    volumeBackups,
    isStoreSlow: reading.timeouts.length > 0 ? true : undefined,
    certificates: [...local, ...ofNodes],
  };
}

/** Without `maxAge` no rule judges the backups, so a computer that lacks their credentials gets no warning. */
function isJudged({ way, isThorough }: UpkeepReading): boolean {
  return isThorough || way.cluster.backup?.maxAgeMs !== undefined;
}

async function readBackups(reading: UpkeepReading): Promise<Upkeep['backups']> {
  const { host, way, isThorough, isSummarized } = reading;
  const { cluster, environment } = way;
  if (!isSummarized && !isJudged(reading)) return undefined;

  const places = new Set([defaultBackupLocation(cluster, environment), localFolder(cluster, environment)]);
  const source = isThorough ? [...places].join(', ') : 'backup.to';

  return asFact(listBackupsWithTimeout(host, cluster, environment), source, reading);
}

async function readVolumeBackups(reading: UpkeepReading): Promise<Upkeep['volumeBackups']> {
  const { host, way, cache, at } = reading;
  if (cache.volumes?.listed.kind === 'read' && at - cache.volumes.at < VOLUMES_MS) return cache.volumes.listed;

  const listing = openVolumeBackups(host, way.cluster, way.environment)?.list(
    timeoutSignal(LIST_TIMEOUT_MS, host.signal),
  );
  if (listing === undefined) return undefined;

  cache.volumes = { at, listed: await asFact(listing, 'backup.to', reading) };
  return cache.volumes.listed;
}

async function readLocalExpiries({ host, way, observation, cache, at }: UpkeepReading): Promise<readonly Expiry[]> {
  if (cache.local === undefined || at - cache.local.at >= CERTIFICATES_MS) {
    // A client config that cannot be read is reported by `ichor check --live`, and must not hide the other certificates.
    const ofClients = await clientExpiries(host, way, observation.bundle).catch(() => []);
    cache.local = { at, expiries: [...bundleExpiries(way), ...ofClients] };
  }

  return cache.local.expiries;
}

/** A node that does not answer keeps what the cache has of it. */
async function readNodeExpiries(reading: UpkeepReading): Promise<readonly Expiry[]> {
  const { host, way, observation, cache, at } = reading;
  const due = way.cluster.nodes.filter(({ name }) => isDue(nodeIn(observation, name), reading));
  const { answers, silent } = await nodeExpiries(host, way, due);

  for (const { name } of due.filter((spec) => !silent.some(({ node }) => node === spec.name))) {
    const seen = nodeIn(observation, name);
    const expiries = answers.flat().filter(({ place }) => place === name);
    cache.nodes.set(name, { at, boot: seen && valueOf(seen.facts.bootId), expiries });
  }

  return way.cluster.nodes.flatMap(({ name }) => cache.nodes.get(name)?.expiries ?? []);
}

function isDue(seen: NodeObservation | undefined, { way, isThorough, cache, at }: UpkeepReading): boolean {
  if (seen?.reached.kind !== 'secure' || way.cluster.running?.isReader === true) return false;

  const known = cache.nodes.get(seen.node);
  if (known !== undefined && known.boot === valueOf(seen.facts.bootId) && at - known.at < CERTIFICATES_MS) return false;

  const startedAt = valueOf(seen.facts.starts)?.['kubelet'] ?? Infinity;
  return isThorough || startedAt < way.environment.clock.now() - MIN_UPTIME_MS;
}

async function asFact<T>(listing: Promise<T>, source: string, { timeouts }: UpkeepReading): Promise<Fact<T>> {
  try {
    return read(await listing, source);
  } catch (reason) {
    if (!isTimeout(reason)) return unread(messageOf(reason));

    timeouts.push(reason);
    return unread(
      reason instanceof IchorError
        ? reason.message
        : `the backup location has not answered within ${LIST_TIMEOUT_MS / 1_000} seconds`,
    );
  }
}
