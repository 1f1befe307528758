/** Reads how each local-path PVC stands to its backups, and how each node's last backup job has ended. */
import { posix } from 'node:path';
import {
  withoutAccepted,
  historiesOf,
  parseHistoryMark,
  presentBackup,
  unclearHistory,
  unrestoredHistory,
  type History,
  type HistoryMark,
} from '../../backup/volumes/histories.ts';
import type { VolumeBackup } from '../../backup/volumes/port.ts';
import { groupBy } from '../../base/node-names.ts';
import { isExcludedClaim } from '../../catalog/features/volume-backup-options.ts';
import { backupJobName, VOLUME_BACKUP_PLACES } from '../../catalog/features/volume-backup.ts';
import { podStateOf, type PodState } from '../../kubernetes/pod-state.ts';
import type { KubernetesSession, ObjectServer } from '../../kubernetes/port.ts';
import { listLocalPathClaims, type LocalPathClaim } from '../../kubernetes/volumes/local-path-claims.ts';
import { readClaimFolder, type ClaimFolder, type MarkListings } from '../../observe/facts/claim-folder.ts';
import { nodeObjectName } from '../../observe/facts/kubernetes-nodes.ts';
import { nodeIn, type Fact, type Observation } from '../../observe/facts/observation.ts';
import { backedUpNode, coverageOf, type Coverage } from '../../spec/volume-backup.ts';
import type { HealthInput } from '../check.ts';
import { overdueAfterMs } from './overdue-backup.ts';
import { listRefilledClaims } from '../../kubernetes/volumes/stopped-workloads.ts';
import { readVolumeLosses, type LostFiles } from '../../kubernetes/volumes/volume-losses.ts';
import { deadVolumeAt } from '../../observe/facts/working-volumes.ts';
import { PODS } from '../../kubernetes/kinds/pods.ts';
import { listKind } from '../../kubernetes/kinds/kind.ts';
import { CLAIMS } from '../../kubernetes/kinds/storage.ts';
import { namespacedName, type KubernetesObject } from '../../kubernetes/kinds/fields.ts';
import { CRON_JOBS } from '../../kubernetes/kinds/workloads.ts';

export interface VolumeBackupEvidence {
  /** The cluster file does not have the feature `volume-backup`. */
  readonly isOff?: true;
  /** Why the backups cannot be listed. `claims` is empty then. */
  readonly whyUnread?: string;
  readonly claims: readonly ClaimEvidence[];
  /** The PVCs that have backups, and do not exist. */
  readonly unclaimed?: readonly string[];
  readonly jobs: readonly JobEvidence[];
  /** Somebody has accepted a loss in this cluster, which `ichor restore --volumes all` would undo too. */
  readonly hasAcceptedLoss?: boolean;
}

export interface ClaimEvidence {
  /** NAMESPACE/NAME */
  readonly claim: string;
  /** Absent for a PVC that has backups, and no folder now. */
  readonly node?: string;
  readonly coverage: Coverage;
  /** Absent if the node could not be asked. */
  readonly folder?: ClaimFolder['kind'];
  /** The time of the newest backup of the folder's present files. */
  readonly backedUpAt?: number;
  /** When its next backup is overdue. Absent while the feature is not installed on its node. */
  readonly overdueAt?: number;
  /** The backup of the files that it had before it began afresh. */
  readonly unrestored?: Pick<VolumeBackup, 'history' | 'takenAt'>;
  /** Why that loss is no fault: somebody has accepted it, or the application copies its data back. */
  readonly excuse?: 'accepted' | 'refilled';
  /** The id of the volume that holds its folder, if that does not work. Its files may still be on the disk. */
  readonly deadVolume?: string;
  /** The ids of its present and its former history, if it is unknown whether files were lost between them. */
  readonly unclear?: readonly [present: string, former: string];
}

export interface JobEvidence {
  readonly node: string;
  readonly name: string;
  readonly installedAt: number;
  readonly isSuspended: boolean;
  /** When its newest pod was created. */
  readonly startedAt?: number;
  readonly state?: PodState;
}

const { namespace, jobLabel } = VOLUME_BACKUP_PLACES;

/** Undefined while the Kubernetes API is unreachable. */
export async function readVolumeBackups(
  input: HealthInput,
  observation: Observation,
  listed: Fact<readonly VolumeBackup[]>,
): Promise<VolumeBackupEvidence | undefined> {
  const { kubernetes, signal } = input;
  if (kubernetes.kind !== 'open') return undefined;

  const { session } = kubernetes;
  const [jobs, bound, losses] = await Promise.all([
    readJobs(input, session.objects),
    listLocalPathClaims(session.objects, { signal }),
    readVolumeLosses(session.objects, { signal }),
  ]);

  // Before the feature is installed, its password and its repository need not exist.
  if (listed.kind === 'unread') return { whyUnread: jobs.length > 0 ? listed.why : undefined, claims: [], jobs };

  const marks = new Map(input.nodes.map(({ spec }): [string, MarkListings] => [spec.name, new Map()]));
  const known = { input, observation, jobs, marks, backups: listed.value, accepted: losses?.accepted ?? [] };

  const byClaim = Map.groupBy(listed.value, ({ claim }) => claim);
  const present = await Promise.all(bound.map((one) => readClaim(one, byClaim.get(one.claim) ?? [], known)));
  const boundNames = new Set(bound.map(({ claim }) => claim));
  const others = listed.value.filter(({ claim }) => !boundNames.has(claim));
  const { lost, unclaimed } = await readWithoutFolder(others, session, known);

  const all = [...present.flat(), ...lost];
  const open = all.flatMap(({ claim, unrestored, excuse }) => (unrestored && excuse === undefined ? claim : []));
  const refilled = open.length === 0 ? [] : await listRefilledClaims(session.objects, open, { signal });
  const claims = all.map((one) => (refilled.includes(one.claim) ? { ...one, excuse: 'refilled' as const } : one));

  return { claims, unclaimed, jobs, hasAcceptedLoss: known.accepted.length > 0 };
}

/** Sorts the backups of PVCs that have no folder of local-path into losses, and those whose PVC does not exist. */
async function readWithoutFolder(
  others: readonly VolumeBackup[],
  session: KubernetesSession,
  known: Known,
): Promise<{ readonly lost: readonly ClaimEvidence[]; readonly unclaimed: readonly string[] }> {
  const { signal } = known.input;
  if (others.length === 0) return { lost: [], unclaimed: [] };

  const objects = await listKind(session.objects, CLAIMS, { signal });
  const claims = new Map(objects.map((one) => [namespacedName(one), one]));
  const names = [...new Set(others.map(({ claim }) => claim))].toSorted();
  const unclaimed = names.filter((claim) => !claims.has(claim));
  const unbound = names.filter((name) => {
    const claim = claims.get(name);
    return claim !== undefined && claim.spec.volumeName === undefined;
  });

  const elsewhere = others.filter(({ claim }) => claims.has(claim) && !unbound.includes(claim));
  const lost = [
    ...unbound.flatMap((claim) => unboundClaim(claim, known)),
    ...lostInRebuild(elsewhere, await session.bornAt({ signal }), known),
  ];

  return { lost, unclaimed };
}

type Loss = Pick<ClaimEvidence, 'unrestored' | 'excuse'>;

/** A loss that nobody has accepted comes before an earlier one that was. `folder` is the name of the PVC's present one. */
function lossOf(histories: readonly History[], { accepted }: Known, mark?: HistoryMark, folder?: string): Loss {
  const open = unrestoredHistory(withoutAccepted(histories, accepted, folder), mark);
  const lost = (open ?? unrestoredHistory(histories, mark))?.newest;
  if (lost === undefined) return {};

  return { unrestored: { history: lost.history, takenAt: lost.takenAt }, excuse: open ? undefined : 'accepted' };
}

/** A PVC without a volume has none of the files that were backed up. */
function unboundClaim(claim: string, known: Known): readonly ClaimEvidence[] {
  const histories = historiesOf(known.backups, claim);
  const loss = lossOf(histories, known);
  const isExcluded =
    coverageOf(known.input.cluster, histories[0]?.newest.node ?? '', { claim, path: '' }) === 'excluded';

  return loss.unrestored === undefined || isExcluded ? [] : [{ claim, coverage: 'covered', ...loss }];
}

async function readJobs({ cluster, signal }: HealthInput, server: ObjectServer): Promise<readonly JobEvidence[]> {
  const [cronJobs, pods] = await Promise.all([
    listKind(server, CRON_JOBS, { signal }, { namespace }),
    listKind(server, PODS, { signal }, { namespace }),
  ]);

  return cluster.nodes.flatMap(({ name: node }) => {
    const name = backupJobName(node);
    const cronJob = cronJobs.find(({ metadata }) => metadata.name === name);
    if (cronJob === undefined) return [];

    // While a job tries again, its last failure still stands.
    const own = pods.filter(({ metadata }) => metadata.labels[jobLabel] === name);
    const newestFirst = own.toSorted((one, other) => createdAt(other) - createdAt(one));
    const pod = newestFirst.find((one) => ['succeeded', 'failed'].includes(podStateOf(one).kind)) ?? newestFirst[0];
    const stuck = newestFirst.slice(0, 1).find((one) => podStateOf(one).kind === 'pending');
    const shown = pod && podStateOf(pod).kind === 'failed' ? pod : (stuck ?? pod);

    return {
      node,
      name,
      installedAt: createdAt(cronJob),
      isSuspended: cronJob.spec.suspend,
      ...(shown && { startedAt: createdAt(shown), state: podStateOf(shown) }),
    };
  });
}

function createdAt({ metadata }: KubernetesObject): number {
  return metadata.creationTimestamp;
}

interface Known {
  readonly input: HealthInput;
  readonly observation: Observation;
  readonly jobs: readonly JobEvidence[];
  /** By node. */
  readonly marks: ReadonlyMap<string, MarkListings>;
  readonly backups: readonly VolumeBackup[];
  readonly accepted: readonly LostFiles[];
}

async function readClaim(
  bound: LocalPathClaim,
  backups: readonly VolumeBackup[],
  known: Known,
): Promise<readonly ClaimEvidence[]> {
  const { input, observation, jobs, marks } = known;
  const { cluster, signal } = input;
  const { claim, host, path } = bound;
  const node = input.nodes.find(({ spec }) => nodeObjectName(spec.name, observation) === host);
  const name = node?.spec.name ?? host;
  const coverage = coverageOf(cluster, name, bound);
  if (coverage === 'excluded') return [];

  const deadVolume = deadVolumeAt(path, nodeIn(observation, name)?.facts);
  const reading =
    node?.kind === 'open' && !deadVolume ? readClaimFolder(node.session, path, { signal }, marks.get(name)) : undefined;
  const folder = await reading?.catch(() => void signal.throwIfAborted());
  const mark = folder?.kind === 'files' ? parseHistoryMark(folder.mark) : undefined;
  const histories = historiesOf(backups, claim);
  const latest = histories.find(({ isReplaced }) => !isReplaced)?.newest;
  const backedUpAt = (folder === undefined ? latest : presentBackup(backups, claim, mark))?.takenAt;

  // A node that has left the file has taken its folders with it.
  const loss = folder !== undefined || node === undefined ? lossOf(histories, known, mark, posix.basename(path)) : {};
  const unclear = unclearHistory(histories, mark);

  const job = jobs.find((one) => one.node === name);
  const lastChance = Math.max(backedUpAt ?? 0, mark?.since ?? 0, bound.createdAt, job?.installedAt ?? 0);

  // A folder that was empty at the last run has had no chance since then.
  const since =
    mark === undefined && job?.state?.kind === 'succeeded' ? Math.max(lastChance, job.startedAt ?? 0) : lastChance;
  const overdueAt = since + overdueAfterMs(backedUpNode(cluster, name)?.options ?? {}, since);

  return [
    {
      claim,
      node: name,
      coverage,
      folder: folder?.kind,
      backedUpAt,
      overdueAt: job && Number.isFinite(overdueAt) ? overdueAt : undefined,
      ...loss,
      deadVolume,
      unclear: mark && unclear && [mark.history, unclear.id],
    },
  ];
}

/** The PVCs that were still backed up when the former cluster ended. One that was deleted earlier, or in this cluster, is not missed. */
function lostInRebuild(others: readonly VolumeBackup[], bornAt: number, known: Known): readonly ClaimEvidence[] {
  const { input, backups } = known;
  const endedAt = Math.max(...backups.map(({ takenAt }) => takenAt).filter((takenAt) => takenAt < bornAt));

  return [...groupBy(others, ({ claim }) => claim)].flatMap(([claim, own]) => {
    const histories = historiesOf(own, claim, bornAt);
    const last = histories.find(({ isReplaced }) => !isReplaced)?.newest;
    const options = backedUpNode(input.cluster, last?.node ?? '')?.options ?? {};
    const wasInUse = last !== undefined && endedAt - last.takenAt <= overdueAfterMs(options, last.takenAt);
    if (!wasInUse || isExcludedClaim(options, claim) || own.some(({ since }) => since > bornAt)) return [];

    return { claim, coverage: 'covered', ...lossOf(histories, known) };
  });
}
