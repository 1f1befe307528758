/** Restores the PVCs that a run has lost, once the rest of its work is done. What cannot be restored is left out before anything begins. */
import type { VolumeBackup } from '../../backup/volumes/port.ts';
import { IchorError } from '../../base/errors.ts';
import { groupBy } from '../../base/node-names.ts';
import { monotonic, sleep } from '../../base/system.ts';
import { FETCH_RESERVE_PERCENT } from '../../catalog/features/volume-backup-script.ts';
import { namespacedName } from '../../kubernetes/kinds/fields.ts';
import { listKind } from '../../kubernetes/kinds/kind.ts';
import { CLAIMS } from '../../kubernetes/kinds/storage.ts';
import { listLiveReplicas } from '../../kubernetes/volumes/stopped-workloads.ts';
import { nodeIn, valueOf, type Fact } from '../../observe/facts/observation.ts';
import { gitOpsToolOf } from '../../spec/bootstrap/roles.ts';
import { backedUpNode } from '../../spec/volume-backup.ts';
import { runSteps, type StepOutcome } from '../core/engine/engine.ts';
import { planOf } from '../core/plan/finish-plan.ts';
import type { Run } from '../core/runner/operation.ts';
import { openNode } from '../core/step/change-node.ts';
import { draftOf } from '../core/step/draft.ts';
import { volumeAt } from '../core/step/volume-paths.ts';
import { serverOf } from '../core/step/volume-task.ts';
import { markOf } from './choose-backups.ts';
import { backUpRestored } from './closing-backup.ts';
import { memoryOf, backupFor } from './due-restores.ts';
import type { DueRestore } from '../../kubernetes/volumes/volume-losses.ts';
import { HAS_NEW_FILES, type LeftOut } from './left-out.ts';
import { planBinding, planVolumeRestore } from './plan-restore.ts';
import { readVolumeRestore, type RestoreTarget, type VolumeRestoreFacts } from './read-restore.ts';
import { awaitWorkloads, performRestore } from './restore-operation.ts';
import { neededBytes } from './steps/restore-steps.ts';
import { saveSurvivingFiles } from './surviving-files.ts';
import { readFact } from '../core/runner/claim-backups.ts';
import type { Texts } from '../core/step/step.ts';
import { historiesOf, unrestoredHistory, withoutAccepted } from '../../backup/volumes/histories.ts';

const POLL_MS = 2_000;
const REREADS = 3;
/** How long the wait for GitOps goes on after the last PVC has returned. */
const RETURN_MS = 5 * 60_000;

export interface RestoreResult {
  readonly outcomes: readonly StepOutcome[];
  readonly restored: readonly string[];
  readonly leftOut: readonly LeftOut[];
  /** The workloads that were started again, and have not become ready. */
  readonly unready: readonly string[];
}

interface Candidate extends RestoreTarget {
  readonly backup: VolumeBackup;
}

interface Sorting {
  readonly facts: VolumeRestoreFacts;
  readonly candidates: readonly Candidate[];
  readonly leftOut: readonly LeftOut[];
}

/** `keeps` are the PVCs in which no file may be replaced. */
export async function restoreDue(run: Run, announced: readonly DueRestore[], keeps: Texts): Promise<RestoreResult> {
  const { parts, input, engine, signal } = run;
  const nothing = { outcomes: [], restored: [], leftOut: [], unready: [] };

  await withRereads(run, announced, () => awaitClaims(run, announced));
  const located = await saveSurvivors(run, announced);
  const unsaved = located.flatMap((one) => ('why' in one ? one : []));
  const due = located.flatMap((one) => ('why' in one ? [] : one));

  let sorting = await sortOrLeaveOut(run, due);
  const unbound = sorting.candidates.flatMap(({ claim, place }) => (place.kind === 'unbound' ? claim : []));
  const binding = planOf(planBinding(draftOf(input), unbound));

  if (unbound.length > 0) parts.emit({ kind: 'plan', plan: binding });
  const bound = await runSteps(engine, binding.steps, signal);
  if (bound.some(({ kind }) => kind !== 'done')) return { ...nothing, outcomes: bound };

  if (unbound.length > 0) sorting = await sortOrLeaveOut(run, due);

  const { facts, candidates, ...placed } = await withoutUnplaced(withoutNewFiles(sorting, keeps), run);
  const leftOut = [...unsaved, ...placed.leftOut];
  if (candidates.length === 0) return { ...nothing, outcomes: bound, leftOut };

  // The plan that announced the restore was approved, which stands for these consents.
  const claims = candidates.map(({ claim }) => claim);
  const histories = candidates.map(({ backup }) => backup.history);
  const selection = {
    volumes: claims,
    histories,
    expectsWrites: claims.filter((claim) => !keeps.includes(claim)),
    keepsLossOpen: candidates.filter((one) => followsOpenLoss(one, facts, run)).map(({ claim }) => claim),
  };
  const { consents: _, ...plan } = planVolumeRestore(input, selection, { ...facts, targets: candidates });
  parts.emit({ kind: 'plan', plan });

  const restoring = { ...run, steps: plan.steps };
  const outcomes = [...bound, ...(await performRestore(restoring))];
  if (outcomes.some(({ kind }) => kind !== 'done')) return { ...nothing, outcomes, leftOut };

  await backUpRestored(run, claims);
  return { outcomes, restored: claims, leftOut, unready: await awaitWorkloads(restoring) };
}

/** True if these files began after a loss that nobody has restored or accepted. A restore that nobody asked for must not settle that. */
function followsOpenLoss({ claim, backup }: Candidate, { backups }: VolumeRestoreFacts, { parts }: Run): boolean {
  const histories = withoutAccepted(historiesOf(backups, claim), memoryOf(parts).accepted, backup.folder);
  const mark = { history: backup.history, since: backup.since, isRestored: false };

  return backup.isFresh === true && unrestoredHistory(histories, mark) !== undefined;
}

/** A bucket that does not answer fails no run, since no restore has begun. */
function readBackups({ parts, signal }: Run): Promise<Fact<readonly VolumeBackup[]>> {
  return readFact(async () => (await parts.tools.volumeBackups?.list(signal)) ?? [], signal);
}

function allLeftOut(due: readonly DueRestore[], why: string): readonly LeftOut[] {
  return due.map(({ claim, history }) => ({ claim, history, why, staysDue: true }));
}

async function saveSurvivors(run: Run, due: readonly DueRestore[]): Promise<readonly (DueRestore | LeftOut)[]> {
  const backups = await readBackups(run);
  if (backups.kind === 'unread') return allLeftOut(due, backups.why);

  return withRereads(run, due, () => saveSurvivingFiles(run, due, backups.value));
}

async function sortOrLeaveOut(run: Run, due: readonly DueRestore[]): Promise<Sorting> {
  const backups = await readBackups(run);
  if (backups.kind === 'read') return withRereads(run, due, () => sortRestores(run, due, backups.value));

  return { facts: { backups: [], targets: [], uses: [] }, candidates: [], leftOut: allLeftOut(due, backups.why) };
}

/** A failed read of the cluster says nothing about the PVCs, so the run stops, and their restore stays due. */
async function withRereads<T>({ parts, signal }: Run, due: readonly DueRestore[], read: () => Promise<T>): Promise<T> {
  for (let attempt = 0; ; attempt += 1) {
    const result = await readFact(read, signal);
    if (result.kind === 'read') return result.value;

    if (attempt === REREADS)
      throw new IchorError(
        'unreachable',
        `the restore of ${due.map(({ claim }) => claim).join(', ')} cannot begin: ${result.why}`,
        {
          hint: 'The backups are intact, and workloads that were stopped for the restore stay stopped. Run `ichor apply` to finish it.',
        },
      );

    await sleep(parts.clock, POLL_MS, signal);
  }
}

/** After a rebuild, GitOps creates the PVCs one after another. */
async function awaitClaims({ parts, input, signal }: Run, due: readonly DueRestore[]): Promise<void> {
  const { clock, tools, emit } = parts;
  if (input.cluster.gitops === undefined && gitOpsToolOf(input.cluster) === undefined) return;

  let fewest = Infinity;
  for (
    let progressAt = monotonic(clock);
    monotonic(clock) - progressAt < RETURN_MS;
    await sleep(clock, POLL_MS, signal)
  ) {
    const present = await listKind(serverOf(tools), CLAIMS, { signal });
    const names = new Set(present.map(namespacedName));
    const absent = due.map(({ claim }) => claim).filter((claim) => !names.has(claim));
    if (absent.length === 0) return;
    if (absent.length >= fewest) continue;

    emit({ kind: 'step-progress', message: `waiting for GitOps to create ${absent.join(', ')}` });
    fewest = absent.length;
    progressAt = monotonic(clock);
  }
}

/** A PVC that has kept its files is neither a candidate nor left out. */
async function sortRestores(
  { parts, input, signal }: Run,
  due: readonly DueRestore[],
  backups: readonly VolumeBackup[],
): Promise<Sorting> {
  const chosen = due.flatMap((restore) => backupFor(restore, backups) ?? []);
  const facts = await readVolumeRestore({ volumes: chosen.map(({ claim }) => claim) }, parts, input, signal);

  const lost = facts.targets.flatMap((target) => {
    const backup = chosen.find(({ claim }) => claim === target.claim);
    return backup === undefined || markOf(target)?.history === backup.history ? [] : { ...target, backup };
  });
  const replicas = await listLiveReplicas(serverOf(parts.tools), facts.uses, { signal });

  // A pod that has lost its files too holds nothing newer than the backup.
  const survivors = replicas.filter(
    ({ pod }) => !lost.some(({ claim }) => pod.claims.some((name) => `${pod.namespace}/${name}` === claim)),
  );

  const whyNot = ({ claim, place }: Candidate): string | undefined => {
    if (place.kind === 'absent') return 'the PVC has not returned';
    if (place.kind === 'stranded') return `${place.host} has left the cluster`;
    if (place.kind === 'unusable') return place.why;

    const uses = facts.uses.filter(({ claims }) => claims.includes(claim));
    const survivor = survivors.find(({ title }) => uses.some((use) => use.title === title));

    return survivor ? `${survivor.title} has a live replica` : uses.find(({ obstacle }) => obstacle)?.obstacle?.why;
  };

  return without({ facts, candidates: lost, leftOut: [] }, whyNot);
}

function withoutNewFiles(sorting: Sorting, keeps: Texts): Sorting {
  const whyNot = ({ claim, place }: Candidate): string | undefined =>
    keeps.includes(claim) && place.kind === 'folder' && place.folder.kind === 'files' ? HAS_NEW_FILES : undefined;

  return without(sorting, whyNot, true);
}

function without(sorting: Sorting, whyNot: (candidate: Candidate) => string | undefined, staysDue = false): Sorting {
  const candidates: Candidate[] = [];
  const leftOut = [...sorting.leftOut];

  for (const candidate of sorting.candidates) {
    const why = whyNot(candidate);
    if (why === undefined) candidates.push(candidate);
    else leftOut.push({ claim: candidate.claim, history: candidate.backup.history, why, staysDue });
  }

  return { facts: sorting.facts, candidates, leftOut };
}

/** Leaves out the PVCs without a folder, and the largest ones of a node that lacks the room for all. */
async function withoutUnplaced(sorting: Sorting, run: Run): Promise<Sorting> {
  const reasons = new Map<Candidate, string>();
  const bySize = sorting.candidates.toSorted((one, other) => neededBytes(one.backup) - neededBytes(other.backup));

  for (const [node, own] of groupBy(bySize, ({ place }) => (place.kind === 'folder' ? place.node : undefined))) {
    let room = node === undefined ? -1 : await readRoom(node, run);

    for (const candidate of own) {
      room -= neededBytes(candidate.backup);
      if (room < 0) reasons.set(candidate, node === undefined ? 'it got no directory' : `it no longer fits on ${node}`);
    }
  }

  return without(sorting, (candidate) => reasons.get(candidate));
}

/** Infinite if the node does not tell. The fetch has its own guard. */
async function readRoom(node: string, { parts, input, signal }: Run): Promise<number> {
  const facts = nodeIn(input.observation, node)?.facts;
  const volume = volumeAt(backedUpNode(input.cluster, node)?.folder ?? '', (facts && valueOf(facts.volumes)) ?? []);

  const mounts = await openNode(node, { ...parts.tools, signal })
    .then((open) => open?.session.mounts(open.options))
    .catch(() => void signal.throwIfAborted());
  const mount = mounts?.find(({ mountedOn }) => mountedOn === volume?.mountedAt);
  if (mount === undefined) return Infinity;

  return mount.availableBytes - (volume?.id === 'EPHEMERAL' ? (mount.sizeBytes * FETCH_RESERVE_PERCENT) / 100 : 0);
}
