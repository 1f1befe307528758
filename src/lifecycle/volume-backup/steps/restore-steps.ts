/**
 * The steps of a restore of PVCs, in their order. The files are fetched while the applications still run, and every node has saved its present
 * files before any node swaps a folder. Each step verifies its own result, and every run repeats it.
 */
import { posix } from 'node:path';
import { IchorError } from '../../../base/errors.ts';
import { podName } from '../../../kubernetes/drain/pods.ts';
import { listClaimUsers, listLocalPathClaims } from '../../../kubernetes/volumes/local-path-claims.ts';
import { readClaimUse, stopWorkloads } from '../../../kubernetes/volumes/stopped-workloads.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import { confirmText } from '../../core/consent/consent.ts';
import { NO_OUTCOME } from '../../core/step/outcome.ts';
import { skipSaveToken } from '../../core/step/save-claims.ts';
import type { StepContext } from '../../core/step/step-context.ts';
import { defineStep, done, due, type Judgement } from '../../core/step/step-kind.ts';
import type { ClusterStep, NodeStep, Step, Texts } from '../../core/step/step.ts';
import { runVolumeTask, serverOf } from '../../core/step/volume-task.ts';

const ACTS_ONCE = {
  scope: 'control-planes',
  reads: [],
  readsKubernetes: true,
  // A task's own wait ends when its pod makes no progress.
  deadlineMs: 24 * 60 * 60_000,
  judge: (step: Step, _observation: Observation, _before?: Observation, accepted = 0): Judgement =>
    accepted > 0 ? done(step.waitingFor) : due(step.waitingFor),
} as const;

const UNCHANGED = 'No file was changed.';

/** `backups` has a snapshot's id for each of `claims`, and `times` its time in words. */
type FetchStep = NodeStep<{ claims: Texts; backups: Texts; times: Texts }>;

/** A file system needs about one block for each file beside its bytes. */
const BLOCK_BYTES = 4_096;

export const fetchVolumes = defineStep<FetchStep>({
  ...ACTS_ONCE,
  kind: 'fetch-volumes',
  describe: ({ node, args }) => `fetch and verify the backup of ${args.claims.join(', ')} on ${node}`,
  outcome: ({ args }) => ({ does: args.claims.map((claim, index) => `restore ${claim} from ${args.times[index]}`) }),
  action: {
    async run({ node, args }, context) {
      const backups = (await context.volumeBackups?.list(context.signal).catch(asFailure)) ?? [];
      const folders = await foldersOf(args.claims, context);

      const items = folders.map((folder, index) => {
        const backup = backups.find(({ id }) => id === args.backups[index]);
        if (backup === undefined)
          throw new IchorError('world-moved', `the backup of ${args.claims[index]} was removed after the plan`, {
            hint: `${UNCHANGED} Run this again.`,
          });

        const neededKiB = Math.ceil((backup.sizeBytes + backup.entries * BLOCK_BYTES) / 1_024);
        return [folder, backup.id, backup.folder, backup.history, neededKiB] as const;
      });

      const why = await runVolumeTask({ node, task: 'fetch', items }, context);
      if (why === undefined) return { kind: 'accepted', evidence: 'the backup is fetched and verified' };

      throw new IchorError('failed', `the backup could not be fetched on ${node}: ${why}`, {
        hint: `${UNCHANGED} Fix the cause, and run this again.`,
      });
    },
  },
});

type StopStep = ClusterStep<{ claims: Texts; workloads: Texts; nodes: Texts }>;

export const stopUsers = defineStep<StopStep>({
  ...ACTS_ONCE,
  kind: 'stop-workloads',
  deadlineMs: 10 * 60_000,
  describe: ({ args }) => `stop ${args.workloads.join(', ') || 'what uses the PVCs'}`,
  outcome: ({ args }) =>
    args.workloads.length === 0
      ? NO_OUTCOME
      : { does: [`stop ${args.workloads.join(', ')} for the swap, with GitOps paused`] },
  action: {
    async run({ args }, context) {
      const { signal, holder = 'ichor' } = context;
      const server = serverOf(context);

      // A pod may have appeared since the plan, as one does that GitOps has just created.
      const { workloads, obstacles } = await readClaimUse(server, args.claims, { signal });
      if (obstacles.length > 0) throw inUseError(obstacles);

      await stopWorkloads(server, { by: holder, titles: workloads, nodes: args.nodes }, { signal });

      const users = await listClaimUsers(server, args.claims, { signal });
      if (users.length > 0) return { kind: 'retry', why: `${users.map(podName).join(', ')} to stop` };

      return { kind: 'accepted', evidence: 'no pod uses the PVCs' };
    },
  },
});

export function inUseError(obstacles: readonly string[]): IchorError {
  return new IchorError('refused', `a PVC is in use by what Ichor cannot stop: ${obstacles.join('; ')}`, {
    hint: `${UNCHANGED} Stop those pods yourself, and keep the PVC. Then run this again.`,
  });
}

export const saveReplaced = defineStep<NodeStep<{ claims: Texts }>>({
  ...ACTS_ONCE,
  kind: 'save-replaced-files',
  describe: ({ node, args }) => `back up the present files of ${args.claims.join(', ')} on ${node}`,
  outcome: () => ({ does: [], before: 'a backup of the files that are replaced' }),
  action: {
    async run({ node, args }, context) {
      const items = (await foldersOf(args.claims, context)).map((folder) => [folder, 'before-restore'] as const);

      const why = await runVolumeTask({ node, task: 'save', items }, context);
      if (why === undefined)
        return { kind: 'accepted', evidence: 'the present files are saved as a history of their own' };

      throw new IchorError('failed', `the present files on ${node} could not be backed up: ${why}`, {
        hint: `${UNCHANGED} Fix the cause, and run this again. To replace them without a backup, add ${confirmText([skipSaveToken(node)])}.`,
      });
    },
  },
});

/** `replaced` are those of `claims` whose present files the user has given up. */
type SwapStep = NodeStep<{ claims: Texts; replaced: Texts }>;

export const swapVolumes = defineStep<SwapStep>({
  ...ACTS_ONCE,
  kind: 'swap-volumes',
  describe: ({ node, args }) => `swap in the restored files of ${args.claims.join(', ')} on ${node}`,
  // The plan shows the replaced files by their consents.
  outcome: () => NO_OUTCOME,
  action: {
    async run({ node, args }, context) {
      const users = await listClaimUsers(serverOf(context), args.claims, { signal: context.signal });
      if (users.length > 0) throw inUseError(users.map((pod) => `the pod ${podName(pod)} has started meanwhile`));

      const folders = await foldersOf(args.claims, context);
      const isReplaced = (index: number): boolean => args.replaced.includes(args.claims[index] ?? '');
      const items = folders.map((folder, index) => [folder, isReplaced(index) ? 'replace' : 'keep'] as const);

      const why = await runVolumeTask({ node, task: 'swap', items }, context);
      if (why === undefined) return { kind: 'accepted', evidence: 'the PVCs have the restored files' };

      throw new IchorError('failed', `the restored files could not be swapped in on ${node}: ${why}`, {
        hint: 'Each PVC has either all its former files, or all the restored ones. Run this again.',
      });
    },
  },
});

export function presentFilesText(claim: string): string {
  return `the present files of the PVC ${claim}`;
}

/** The names of the PVCs' folders, in their order. */
async function foldersOf(claims: Texts, context: StepContext): Promise<readonly string[]> {
  const bound = await listLocalPathClaims(serverOf(context), { signal: context.signal });

  return claims.map((name) => {
    const found = bound.find(({ claim }) => claim === name);
    if (found !== undefined) return posix.basename(found.path);

    throw new IchorError('world-moved', `the PVC ${name} was deleted after the plan`, { hint: 'Run this again.' });
  });
}

/** The engine would take an unreachable store for a lost reply of the cluster, and try again. */
function asFailure(reason: unknown): never {
  if (!(reason instanceof IchorError)) throw reason;

  throw new IchorError('failed', reason.message, { hint: `${UNCHANGED} ${reason.hint ?? ''}`.trim(), cause: reason });
}
