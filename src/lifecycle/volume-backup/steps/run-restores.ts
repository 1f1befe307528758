/** The steps by which a plan that loses PVCs holds their workloads back, and announces their restore. */
import { counted } from '../../../base/plural.ts';
import { stopWorkloads } from '../../../kubernetes/volumes/stopped-workloads.ts';
import { defineStep } from '../../core/step/step-kind.ts';
import type { ClusterStep, Texts } from '../../core/step/step.ts';
import { serverOf } from '../../core/step/volume-task.ts';
import type { DueRestore } from '../due-restores.ts';
import { ACTS_ONCE } from './restore-steps.ts';

/** It does not wait for the pods: the backup before a wipe does, and so does the restore. */
export const holdWorkloads = defineStep<ClusterStep<{ workloads: Texts }>>({
  ...ACTS_ONCE,
  kind: 'hold-workloads',
  deadlineMs: 5 * 60_000,
  traits: () => ({ holdsWorkloads: true }),
  describe: ({ args }) => `stop ${args.workloads.join(', ')} until the restore, with GitOps paused`,
  action: {
    async run({ args }, context) {
      const { signal, holder = 'ichor' } = context;
      await stopWorkloads(serverOf(context), { by: holder, titles: args.workloads, nodes: [] }, { signal });

      return { kind: 'accepted', evidence: `${args.workloads.join(', ')} will wait for the restore` };
    },
  },
});

/** For each of `claims`: the fields of its `DueRestore`, and its backup in words. */
type AnnouncingStep = ClusterStep<{ claims: Texts; histories: Texts; afters: Texts; times: Texts }>;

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

export function restoresOf({ args }: AnnouncingStep): readonly DueRestore[] {
  return args.claims.map((claim, index) => ({
    claim,
    history: args.histories[index] ?? '',
    after: Number(args.afters[index]),
  }));
}
