/** Tests the cluster before, during and after a change. Only what worked before and fails afterwards fails the run. */
import type { PlanInput } from '../step/draft.ts';
import { NO_OUTCOME } from '../step/outcome.ts';
import type { ProbeMemory } from '../step/step-context.ts';
import { defineStep, done, due } from '../step/step-kind.ts';
import type { ClusterStep, Step } from '../step/step.ts';
import { probeAfter } from './probe-after.ts';
import type { ProbeArguments } from './probe-arguments.ts';
import { probeBefore } from './probe-before.ts';
import { keepBaseline } from './probe-note.ts';
import { SUBJECT } from './probe-reading.ts';
import { withEditsOf } from './unproven-edits.ts';

const MOMENTS = {
  before: 'before the change',
  repair: 'after the repair',
  canary: "after the canary's change",
  first: "after the first node's change",
  cni: 'after the change of the CNI',
  resume: "before resuming an earlier run's change",
  manifests: 'before the change to the Talos manifests',
  upgrade: 'before the Kubernetes upgrade',
  after: 'after the change',
};

export const probePods = defineStep<ClusterStep<ProbeArguments>>({
  kind: 'probe-pods',
  scope: 'all',
  reads: ['stage', 'kubernetesNode'],
  readsKubernetes: true,
  deadlineMs: 20 * 60_000,
  hasOwnPatience: true,
  traits: ({ args }) => ({
    isPrecaution: true,
    testsChanges: args.when !== 'before',
    judgesResult: args.when === 'after',
  }),
  describe: ({ args }) => `test ${SUBJECT} ${MOMENTS[args.when]}`,
  outcome({ args: { when } }) {
    if (when === 'before') return { ...NO_OUTCOME, finished: 'tested the pod network before the change' };
    if (when === 'manifests')
      return { ...NO_OUTCOME, finished: 'tested the pod network before changing the manifests' };
    if (when === 'first' || when === 'resume')
      return { ...NO_OUTCOME, finished: 'tested the pod network before changing the next node' };
    if (when === 'cni') return { ...NO_OUTCOME, finished: 'tested the pod network before changing the next add-on' };
    if (when === 'upgrade') return { ...NO_OUTCOME, finished: 'tested the pod network before the upgrade' };

    return { does: [when === 'canary' ? 'test the canary' : 'test Services and DNS'] };
  },
  judge: (step, _observation, _before, accepted = 0) => (accepted > 0 ? done : due)(step.waitingFor),
  action: {
    run: ({ args }, context) =>
      (args.when === 'before' ? probeBefore : probeAfter)(args, context, context.probes ?? {}),
  },
});

/** Call this before a round's steps, so that another run can judge them if this one is killed. */
export async function noteProbedRound(
  steps: readonly Step[],
  input: PlanInput,
  memory: ProbeMemory = {},
): Promise<void> {
  const probes = probePods.among(steps);
  if (probes.length === 0) return;

  memory.edits = withEditsOf(steps, input, memory.edits);
  const changes = new Set([...(memory.canary?.changes ?? []), ...probes.flatMap(({ args }) => args.releases ?? [])]);
  if (changes.size > 0) memory.canary = { ...memory.canary, changes: [...changes] };
  if (memory.baseline !== undefined) await keepBaseline(memory);
}
