/** Deletes the record of a migration that is complete or cancelled. */
import { RECORDS, removeRecord } from '../../../kubernetes/records.ts';
import { requireKubernetes } from '../../core/step/cluster-task.ts';
import { defineStep, done, due, pending } from '../../core/step/step-kind.ts';
import type { ClusterStep } from '../../core/step/step.ts';

export const endMigration = defineStep<ClusterStep<{ isResumed: boolean }>>({
  kind: 'end-cni-migration',
  scope: 'control-planes',
  reads: [],
  readsKubernetes: true,
  readsPlatform: true,
  deadlineMs: 10 * 60_000,
  traits: ({ args }) => ({ affectsTraffic: args.isResumed, restoresTraffic: args.isResumed }),
  describe: () => 'finish the CNI migration',
  judge(step, { platform, flannel }) {
    if (platform?.kind !== 'read' || flannel?.kind === 'unread') return pending('the Kubernetes API');
    return flannel?.value.begun === undefined ? done('migration finished') : due(step.waitingFor);
  },
  action: {
    async run(_, context) {
      await removeRecord(requireKubernetes(context).objects, RECORDS.cniMigration, { signal: context.signal });
      return { kind: 'accepted' };
    },
  },
});
