/** Reads which PVCs lie on a node's own disk, and sums up what Ichor knows of the backups. */
import { newestGoodBackup, type ListedBackup } from '../../backup/names.ts';
import { localClaim } from '../../kubernetes/drain/load.ts';
import { nodeObjectName } from '../../observe/facts/kubernetes-nodes.ts';
import type { Fact, Observation } from '../../observe/facts/observation.ts';
import type { HealthInput } from '../check.ts';
import type { Evidence } from '../evidence.ts';
import type { Upkeep } from './basic.ts';
import { readVolumeBackups, type VolumeBackupEvidence } from './volume-backups.ts';
import { API_DOWN } from '../needs.ts';
import type { UnreadLog } from './unread-log.ts';
import { listKind } from '../../kubernetes/kinds/kind.ts';
import { VOLUMES, isReleased } from '../../kubernetes/kinds/storage.ts';

export interface NodeLocalClaim {
  /** NAMESPACE/NAME */
  readonly claim: string;
  /** Its name in the cluster file, if that has it. */
  readonly node: string;
}

/** Whether this computer takes the daily backup of a cluster without backup settings. Any other value than `taken` is the reason why not. */
export type DailyBackups = 'taken' | 'ci' | 'pod' | 'no-key' | 'no-file';

/** It counts only the backups that Ichor can see. Another tool may have more. */
export interface BackupSummary {
  /** The time of etcd's newest backup. */
  readonly etcd: number | 'none' | 'unread';
  /** The number of node-local PVCs. Absent while Kubernetes does not answer. */
  readonly claims?: number;
  /** Absent if their backups cannot be listed. */
  readonly savedClaims?: number;
  /** etcd or all PVCs lack a backup, and the cluster file does not accept that. */
  readonly isWarning: boolean;
  /** Absent if the cluster file has backup settings, or accepts that no backup is taken. */
  readonly daily?: DailyBackups;
}

export const NO_BACKUP_RULE = 'no-backup';

export async function readProtection(
  input: HealthInput,
  observation: Observation,
  upkeep: Upkeep | undefined,
  log: UnreadLog,
): Promise<Pick<Evidence, 'volumeBackups' | 'localClaims' | 'backupSummary' | 'isStoreSlow'>> {
  if (upkeep === undefined) return {};

  const { volumeBackups: listed, summarizedBackups: etcd, dailyBackups, isStoreSlow } = upkeep;
  const needsClaims = etcd !== undefined || observation.nodes.some(({ reached }) => reached.kind === 'unreachable');
  const [volumeBackups, localClaims] = await Promise.all([
    listed &&
      readVolumeBackups(input, observation, listed).catch((reason: unknown) => log.add('volumeBackups', reason)),
    needsClaims
      ? readLocalClaims(input, observation).catch((reason: unknown) => log.add('localClaims', reason))
      : undefined,
  ]);

  if (listed !== undefined) log.mark('volumeBackups', volumeBackups === undefined ? API_DOWN : volumeBackups.whyUnread);

  const isListed = listed === undefined || (volumeBackups !== undefined && volumeBackups.whyUnread === undefined);
  const volumes = { localClaims, volumeBackups, isListed };
  const summary = etcd && summaryOf(input, { listed: etcd, now: observation.at, daily: dailyBackups }, volumes);

  return {
    volumeBackups,
    localClaims,
    isStoreSlow,
    backupSummary: summary,
  };
}

async function readLocalClaims(
  { cluster, kubernetes, signal }: HealthInput,
  observation: Observation,
): Promise<readonly NodeLocalClaim[] | undefined> {
  if (kubernetes.kind !== 'open') return undefined;

  const volumes = await listKind(kubernetes.session.objects, VOLUMES, { signal });
  const names = new Map<string, string>(cluster.nodes.map(({ name }) => [nodeObjectName(name, observation), name]));

  return volumes
    .filter((volume) => !isReleased(volume))
    .flatMap((volume) => localClaim(volume) ?? [])
    .map(({ claim, host }) => ({ claim, node: names.get(host) ?? host }));
}

interface EtcdBackups {
  readonly listed: Fact<readonly ListedBackup[]>;
  readonly now: number;
  readonly daily: DailyBackups | undefined;
}

interface Volumes {
  readonly localClaims: readonly NodeLocalClaim[] | undefined;
  readonly volumeBackups: VolumeBackupEvidence | undefined;
  readonly isListed: boolean;
}

function summaryOf(
  { cluster }: HealthInput,
  { listed, now, daily }: EtcdBackups,
  { localClaims, volumeBackups, isListed }: Volumes,
): BackupSummary {
  const etcd = listed.kind === 'unread' ? 'unread' : (newestGoodBackup(listed.value, now)?.takenAt ?? 'none');

  // A PVC that has lost its files still has their backup.
  const bound = volumeBackups?.claims.filter(({ node }) => node !== undefined) ?? [];
  const saved = bound.filter(({ backedUpAt, unrestored }) => (backedUpAt ?? unrestored) !== undefined);
  const savedClaims = isListed ? saved.length : undefined;

  // An empty folder and an excluded PVC need no backup.
  const needy = volumeBackups?.claims.filter(({ folder }) => folder !== 'empty') ?? localClaims ?? [];
  const hasNone = etcd === 'none' || (savedClaims === 0 && needy.length > 0);
  const isAccepted = cluster.accept?.some(({ rule }) => rule === NO_BACKUP_RULE) === true;

  // Without a cluster file, Ichor does not know where to look, and the user could not accept the warning.
  const isWarning = hasNone && !isAccepted && cluster.running === undefined;
  const showsDaily = daily === 'taken' || !isAccepted;

  return { etcd, claims: localClaims?.length, savedClaims, isWarning, daily: showsDaily ? daily : undefined };
}
