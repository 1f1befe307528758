/** The steps by which a plan that loses PVCs holds their workloads back, and announces their restore. */
import { counted } from '../../../base/plural.ts';
import { stopWorkloads } from '../../../kubernetes/volumes/stopped-workloads.ts';
import { defineStep, pending } from '../../core/step/step-kind.ts';
import type { ClusterStep, Texts } from '../../core/step/step.ts';
import { serverOf } from '../../core/step/volume-task.ts';
import { readVolumeLosses, writeVolumeLosses, type DueRestore } from '../../../kubernetes/volumes/volume-losses.ts';
import { NO_OUTCOME } from '../../core/step/outcome.ts';
import { ACTS_ONCE } from './restore-steps.ts';

/** It does not wait for the pods: the backup before a wipe does, and so does the restore. */
export const holdWorkloads = defineStep<ClusterStep<{ workloads: Texts }>>({
  ...ACTS_ONCE,
  kind: 'hold-workloads',
  deadlineMs: 5 * 60_000,
  traits: () => ({ holdsWorkloads: true }),
  describe: ({ args }) => `pause GitOps and stop ${args.workloads.join(', ')} until the restore`,
  action: {
    async run({ args }, context) {
      const { signal, holder = 'ichor' } = context;
      await stopWorkloads(serverOf(context), { by: holder, titles: args.workloads, nodes: [] }, { signal });

      return { kind: 'accepted', evidence: `stopped ${args.workloads.join(', ')} until the restore` };
    },
  },
});

/** For each of `claims`, the fields of its `DueRestore`. `moved` are those with `isMoved`. */
type RestoreArguments = { claims: Texts; histories: Texts; afters: Texts; moved: Texts };

/** A cluster that has the record already keeps it, since the plan could not read it. */
export const recordRestores = defineStep<ClusterStep<RestoreArguments>>({
  ...ACTS_ONCE,
  kind: 'record-restores',
  deadlineMs: 30 * 60_000,
  describe: ({ args }) => `record the pending restore of ${counted(args.claims.length, 'PVC')}`,
  outcome: () => NO_OUTCOME,
  judge: (step, observation, before, accepted) =>
    observation.kubernetes.kind === 'unread'
      ? pending(`the Kubernetes API (${observation.kubernetes.why})`)
      : ACTS_ONCE.judge(step, observation, before, accepted),
  action: {
    async run(step, context) {
      const server = serverOf(context);
      const options = { signal: context.signal };
      if ((await readVolumeLosses(server, options)) === undefined)
        await writeVolumeLosses(server, { due: restoresOf(step), accepted: [] }, options);

      return { kind: 'accepted', evidence: 'recorded the pending restore' };
    },
  },
});

/** `times` has each backup in words. `keeps` are the PVCs in which no file may be replaced. */
type AnnouncingStep = ClusterStep<RestoreArguments & { times: Texts; keeps: Texts }>;

/** It stands for the steps of a restore, which are planned when no other step is left. */
export const restoreLost = defineStep<AnnouncingStep>({
  kind: 'restore-volumes',
  scope: 'control-planes',
  reads: [],
  deadlineMs: 60_000,
  traits: ({ args }) => ({ onlyWaits: false, takesOwnRound: true, restoresClaims: args.claims }),
  describe: ({ args }) => `restore ${args.claims.join(', ')}`,
  outcome: ({ args }) => ({
    does: args.claims.map((claim, index) => `restore ${claim} from ${args.times[index]}`),
    goal: `restore ${counted(args.claims.length, 'PVC')}`,
  }),
  judge: () => ({ kind: 'replan', why: 'the restore has steps of its own' }),
});

export function argumentsOf(restores: readonly DueRestore[]): RestoreArguments {
  return {
    claims: restores.map(({ claim }) => claim),
    histories: restores.map(({ history }) => history),
    afters: restores.map(({ after }) => String(after)),
    moved: restores.flatMap(({ claim, isMoved }) => (isMoved ? claim : [])),
  };
}

export function restoresOf({ args }: { readonly args: RestoreArguments }): readonly DueRestore[] {
  return args.claims.map((claim, index) => ({
    claim,
    history: args.histories[index] ?? '',
    after: Number(args.afters[index]),
    isMoved: args.moved.includes(claim),
  }));
}
