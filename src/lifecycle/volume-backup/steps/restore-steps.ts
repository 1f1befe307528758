/**
 * The steps of a restore of PVCs, in their order. The files are fetched while the applications still run, and every node has saved its present
 * files before any node swaps a folder. Each step verifies its own result, and every run repeats it.
 */
import { IchorError } from '../../../base/errors.ts';
import { groupBy } from '../../../base/node-names.ts';
import { podName } from '../../../kubernetes/drain/pods.ts';
import { listClaimUsers } from '../../../kubernetes/volumes/local-path-claims.ts';
import { isPlacementPod, removePlacementPods } from '../../../kubernetes/volumes/placement-pods.ts';
import {
  isJob,
  readClaimUses,
  stoppableTitles,
  stopWorkloads,
  type UseObstacle,
} from '../../../kubernetes/volumes/stopped-workloads.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import { confirmText } from '../../core/consent/consent.ts';
import { readClaimPlaces, type ClaimPlace } from '../../core/step/claim-places.ts';
import { NO_OUTCOME } from '../../core/step/outcome.ts';
import { skipSaveToken } from '../../core/step/save-claims.ts';
import type { StepContext } from '../../core/step/step-context.ts';
import { defineStep, done, due, type Judgement } from '../../core/step/step-kind.ts';
import type { ClusterStep, Step, Texts } from '../../core/step/step.ts';
import { runVolumeTask, serverOf } from '../../core/step/volume-task.ts';
import type { VolumeBackup } from '../../../backup/volumes/port.ts';

export const ACTS_ONCE = {
  scope: 'control-planes',
  reads: [],
  readsKubernetes: true,
  // A task's own wait ends when its pod makes no progress.
  deadlineMs: 24 * 60 * 60_000,
  judge: (step: Step, _observation: Observation, _before?: Observation, accepted = 0): Judgement =>
    accepted > 0 ? done(step.waitingFor) : due(step.waitingFor),
} as const;

const UNCHANGED = 'No file was changed.';

/**
 * A step about PVCs has no node if the scheduler has yet to place one of them. It then goes through their nodes in turn. `unplaced` are those
 * that got no folder, and are left out.
 */
type ClaimArguments = { claims: Texts; unplaced?: Texts };

/** For each of `claims`: a snapshot's id, the history that the folder goes on with, and the backup in words. The PVCs in `afresh` keep the origin `new`. */
type FetchStep = Step<ClaimArguments & { backups: Texts; histories: Texts; times: Texts; afresh?: Texts }>;

/** A file system needs about one block for each file beside its bytes. */
const BLOCK_BYTES = 4_096;

export function neededBytes({ usedBytes = Infinity, sizeBytes, entries }: VolumeBackup): number {
  return Math.min(usedBytes, sizeBytes + entries * BLOCK_BYTES);
}

export const fetchVolumes = defineStep<FetchStep>({
  ...ACTS_ONCE,
  kind: 'fetch-volumes',
  describe: ({ node, args }) => `fetch and verify the backup of ${claimsText(args, node)}`,
  outcome: ({ args }) => ({ does: args.claims.map((claim, index) => `restore ${claim} from ${args.times[index]}`) }),
  action: {
    async run({ args }, context) {
      const backups = (await context.volumeBackups?.list(context.signal).catch(asFailure)) ?? [];

      const itemOf = ({ claim, folder }: ClaimPlace) => {
        const index = args.claims.indexOf(claim);
        const backup = backups.find(({ id }) => id === args.backups[index]);
        if (backup === undefined)
          throw new IchorError('world-moved', `the backup of ${claim} was removed after the plan`, {
            hint: `${UNCHANGED} Run this again.`,
          });

        const neededKiB = Math.ceil(neededBytes(backup) / 1_024);
        const origin = args.afresh?.includes(claim) ? 'new' : 'restored';

        return [folder, backup.id, backup.folder, args.histories[index] ?? backup.history, origin, neededKiB] as const;
      };

      for (const [node, places] of await placesByNode(args, context)) {
        const why = await runVolumeTask({ node, task: 'fetch', items: places.map(itemOf) }, context);
        if (why !== undefined)
          throw new IchorError('failed', `the backup could not be fetched on ${node}: ${why}`, {
            hint: `${UNCHANGED} Fix the cause, and run this again.`,
          });
      }

      return { kind: 'accepted', evidence: 'backup downloaded and verified' };
    },
  },
});

/** Fetching only reads. A full store or a dead lock would otherwise show when the applications are stopped already. */
export const proveStore = defineStep<Step<ClaimArguments>>({
  ...ACTS_ONCE,
  kind: 'prove-store',
  describe: ({ node }) => `test that the bucket accepts a backup${node === undefined ? '' : ` from ${node}`}`,
  outcome: () => NO_OUTCOME,
  action: {
    async run({ args }, context) {
      for (const [node] of await placesToSave(args, context)) {
        const why = await runVolumeTask({ node, task: 'prove' }, context);
        if (why !== undefined) throw unsavedError(node, why);
      }

      return { kind: 'accepted', evidence: 'the bucket accepts backups' };
    },
  },
});

/** The applications keep running meanwhile. Only the CronJobs are suspended, so that no further Job begins. */
export const awaitJobs = defineStep<ClusterStep<ClaimArguments & { jobs: Texts }>>({
  ...ACTS_ONCE,
  kind: 'await-jobs',
  deadlineMs: 60 * 60_000,
  describe: ({ args }) => `wait for ${args.jobs.join(', ')} to finish`,
  action: {
    async run({ args }, context) {
      const { signal, holder = 'ichor' } = context;
      const places = await placesByNode(args, context);
      const uses = await readClaimUses(serverOf(context), placedClaims(args), { signal });

      const titles = stoppableTitles(uses).filter((title) => title.startsWith('CronJob '));
      await stopWorkloads(serverOf(context), { by: holder, titles, nodes: [...places.keys()] }, { signal });

      const job = uses.find(isJob);
      return job
        ? { kind: 'retry', why: `${job.title} to finish` }
        : { kind: 'accepted', evidence: 'no Job is running' };
    },
  },
});

export const stopUsers = defineStep<ClusterStep<ClaimArguments & { workloads: Texts }>>({
  ...ACTS_ONCE,
  kind: 'stop-workloads',
  deadlineMs: 10 * 60_000,
  describe: ({ args }) => `stop ${args.workloads.join(', ') || 'what uses the PVCs'}`,
  outcome: ({ args }) =>
    args.workloads.length === 0
      ? NO_OUTCOME
      : { does: [`pause GitOps and stop ${args.workloads.join(', ')} during the restore`] },
  action: {
    async run({ args }, context) {
      const { signal, holder = 'ichor' } = context;
      const server = serverOf(context);
      const claims = placedClaims(args);

      // A pod may have appeared since the plan, as one does that GitOps has just created.
      const uses = await readClaimUses(server, claims, { signal });
      const [obstacle] = uses.flatMap((use) => use.obstacle ?? []);
      if (obstacle !== undefined) throw inUseError(obstacle);

      const nodes = [...(await placesByNode(args, context)).keys()];
      await stopWorkloads(server, { by: holder, titles: stoppableTitles(uses), nodes }, { signal });

      const users = await listClaimUsers(server, claims, { signal });
      if (users.length === 0) return { kind: 'accepted', evidence: 'the pods that use the PVCs have stopped' };

      // A killed run may have left one.
      if (users.some(isPlacementPod)) await removePlacementPods(server, claims, { signal });
      return { kind: 'retry', why: `${users.map(podName).join(', ')} to stop` };
    },
  },
});

export const IN_USE = 'in use by a pod that Ichor cannot stop';

function inUseError({ why, hint }: UseObstacle): IchorError {
  return new IchorError('refused', `a PVC is ${IN_USE}: ${why}`, { hint: `${UNCHANGED} ${hint}` });
}

export const saveReplaced = defineStep<Step<ClaimArguments>>({
  ...ACTS_ONCE,
  kind: 'save-replaced-files',
  describe: ({ node, args }) => `back up the current files of ${claimsText(args, node)}`,
  outcome: () => ({ does: [], before: 'a backup of the files that are replaced' }),
  action: {
    async run({ args }, context) {
      for (const [node, places] of await placesToSave(args, context)) {
        const items = places.map(({ folder }) => [folder, 'before-restore'] as const);

        const why = await runVolumeTask({ node, task: 'save', items }, context);
        if (why !== undefined) throw unsavedError(node, why);
      }

      return { kind: 'accepted', evidence: 'backed up the current files' };
    },
  },
});

function unsavedError(node: string, why: string): IchorError {
  return new IchorError('failed', `the current files on ${node} could not be backed up: ${why}`, {
    hint: `${UNCHANGED} Fix the cause, and run this again. To replace them without a backup, add ${confirmText([skipSaveToken(node)])}.`,
  });
}

/** `replaced` are those of `claims` whose present files the user has given up. */
type SwapStep = Step<ClaimArguments & { replaced: Texts }>;

export const swapVolumes = defineStep<SwapStep>({
  ...ACTS_ONCE,
  kind: 'swap-volumes',
  describe: ({ node, args }) => `put the restored files of ${claimsText(args, node)} in place`,
  // The plan shows the replaced files by their consents.
  outcome: ({ args }) => ({ ...NO_OUTCOME, finished: `restored ${placedClaims(args).join(', ')}` }),
  action: {
    async run({ args }, context) {
      for (const [node, places] of await placesByNode(args, context)) {
        const claims = places.map(({ claim }) => claim);
        const [user] = await listClaimUsers(serverOf(context), claims, { signal: context.signal });
        if (user !== undefined)
          throw inUseError({
            why: `the pod ${podName(user)} has started meanwhile`,
            hint: 'Stop the controller that starts it, but keep the PVC. Then run this again.',
          });

        const items = places.map(
          ({ claim, folder }) => [folder, args.replaced.includes(claim) ? 'replace' : 'keep'] as const,
        );
        const why = await runVolumeTask({ node, task: 'swap', items }, context);
        if (why !== undefined)
          throw new IchorError('failed', `the restored files could not be put in place on ${node}: ${why}`, {
            hint: 'Each PVC has either all its previous files, or all the restored ones. Run this again.',
          });
      }

      return { kind: 'accepted', evidence: 'the PVCs have the restored files' };
    },
  },
});

function claimsText({ claims }: ClaimArguments, node: string | undefined): string {
  return `${claims.join(', ')}${node === undefined ? '' : ` on ${node}`}`;
}

export function placedClaims({ claims, unplaced = [] }: ClaimArguments): Texts {
  return claims.filter((claim) => !unplaced.includes(claim));
}

async function placesByNode(args: ClaimArguments, context: StepContext) {
  const claims = placedClaims(args);
  const places = await readClaimPlaces(claims, context);

  const gone = claims.find((name) => !places.some(({ claim }) => claim === name));
  if (gone !== undefined)
    throw new IchorError('world-moved', `the PVC ${gone} was deleted after the plan`, { hint: 'Run this again.' });

  return groupBy(places, ({ node }) => node);
}

async function placesToSave(args: ClaimArguments, context: StepContext) {
  return [...(await placesByNode(args, context))].filter(([node]) => !context.confirmed.has(skipSaveToken(node)));
}

/** The engine would take an unreachable store for a lost reply of the cluster, and try again. */
function asFailure(reason: unknown): never {
  if (!(reason instanceof IchorError)) throw reason;

  throw new IchorError('failed', reason.message, { hint: `${UNCHANGED} ${reason.hint ?? ''}`.trim(), cause: reason });
}
