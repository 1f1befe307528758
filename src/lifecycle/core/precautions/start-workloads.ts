/** Starts the workloads that a restore of volumes has stopped. That restore ends with this step, and so does the next run after a kill. */
import { IchorError } from '../../../base/errors.ts';
import { visibleText } from '../../../base/visible-text.ts';
import { removePlacementPods } from '../../../kubernetes/volumes/placement-pods.ts';
import { listLingeringPods, recreateClaims, startWorkloads } from '../../../kubernetes/volumes/stopped-workloads.ts';
import { nodeObjectName, registeredNode } from '../../../observe/facts/kubernetes-nodes.ts';
import { readClaimPlaces } from '../step/claim-places.ts';
import type { Draft } from '../step/draft.ts';
import type { StepContext } from '../step/step-context.ts';
import { defineStep, done, due, pending } from '../step/step-kind.ts';
import type { ClusterStep, Texts } from '../step/step.ts';
import { readBackupJob, runVolumeTask, serverOf } from '../step/volume-task.ts';

/** `nodes`, and the nodes of `claims`, may still have a task or fetched files of the restore. */
type StartStep = ClusterStep<{ workloads: Texts; nodes?: Texts; claims?: Texts }>;

export const startStopped = defineStep<StartStep>({
  kind: 'start-workloads',
  scope: 'control-planes',
  reads: [],
  readsKubernetes: true,
  deadlineMs: 15 * 60_000,
  traits: () => ({ isRoutine: true, cleansUp: true }),
  describe: ({ args }) =>
    args.workloads.length === 0 ? 'clean up after the restore of PVCs' : `start ${args.workloads.join(', ')} again`,
  outcome: ({ args }) => ({
    finished: args.workloads.length === 0 ? 'cleaned up after the restore' : `restarted ${args.workloads.join(', ')}`,
  }),
  judge(step, { kubernetes }, _before, accepted = 0) {
    if (kubernetes.kind === 'unread') return pending(`the Kubernetes API (${kubernetes.why})`);

    return accepted > 0 ? done('the workloads are started and GitOps is resumed') : due(step.waitingFor);
  },
  action: {
    async run({ args }, context) {
      const { signal, observation, cluster } = context;
      const server = serverOf(context);
      const ready = cluster.nodes.map(({ name }) => name).filter((name) => registeredNode(name, observation)?.ready);

      // A pod on a dead node never ends, and its PVC keeps a successor from every other node.
      const hosts = ready.map((node) => nodeObjectName(node, observation));
      const lingering = await listLingeringPods(server, hosts, { signal });
      if (lingering.length > 0) return { kind: 'retry', why: `${lingering.join(', ')} to stop` };

      const ending = await recreateClaims(server, { signal });
      if (ending.length > 0) return { kind: 'retry', why: `the old PVC ${ending.join(', ')} to be deleted` };

      const { nodes = [], claims = [] } = args;
      const touched = [...nodes, ...(await readClaimPlaces(claims, context)).map(({ node }) => node)];
      for (const node of ready.filter((name) => touched.includes(name))) await tidyUp(node, context);

      await removePlacementPods(server, claims, { signal });
      await startWorkloads(server, { signal });
      return { kind: 'accepted', evidence: 'the workloads are started and GitOps is resumed' };
    },
  },
});

/** No pod may start while a swap still runs, or while its folder is missing. */
async function tidyUp(node: string, context: StepContext): Promise<void> {
  if ((await readBackupJob(serverOf(context), node, context.signal)) === undefined) return;

  const why = await runVolumeTask({ node, task: 'tidy' }, context);
  if (why === undefined) return;

  throw new IchorError('failed', `the interrupted restore on ${node} could not be cleaned up: ${why}`, {
    hint: 'The workloads stay stopped until the cleanup succeeds. Fix the cause, and run `ichor apply`.',
  });
}

export function planStoppedWorkloads(draft: Draft): void {
  const { stoppedWork } = draft.input.observation;
  if (stoppedWork === undefined) return;

  startStopped.add(draft, {
    args: { workloads: Object.keys(stoppedWork.workloads).map(visibleText), nodes: stoppedWork.nodes },
    // `by` is untrusted text from the cluster.
    because: `${visibleText(stoppedWork.by)} stopped them for a restore, and did not finish`,
    impact: 'live',
    waitingFor: 'the workloads to be started again',
    estimateMs: 10_000,
  });
}
