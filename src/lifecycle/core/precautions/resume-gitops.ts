/** Resumes the Argo CD and Flux syncs that an earlier run left paused because it was killed or lost the API. */
import { resumeGitOps as resume } from '../../../kubernetes/pause-gitops.ts';
import { visibleText } from '../../../base/visible-text.ts';
import type { ActionOutcome, StepContext } from '../step/step-context.ts';
import type { Draft } from '../step/draft.ts';
import { defineStep, done, due, pending } from '../step/step-kind.ts';
import type { ClusterStep, Texts } from '../step/step.ts';

type GitOpsStep = ClusterStep<{ objects: Texts }>;

export const resumeGitOps = defineStep<GitOpsStep>({
  kind: 'resume-gitops',
  scope: 'control-planes',
  reads: [],
  readsKubernetes: true,
  deadlineMs: 5 * 60_000,
  traits: () => ({ isRoutine: true, cleansUp: true }),
  describe: (step) => `resume ${step.args.objects.join(', ')}`,
  judge(_step, { kubernetes, pausedGitOps = [] }) {
    if (kubernetes.kind === 'unread') return pending(`the Kubernetes API (${kubernetes.why})`);
    return pausedGitOps.length > 0
      ? due(`${pausedGitOps.map(({ object }) => object).join(', ')} to sync again`)
      : done('GitOps has resumed syncing');
  },
  action: { run },
});

/** GitOps resumes after the budgets and workloads are restored; otherwise it would restore them itself. */
export function planGitOps(draft: Draft): void {
  const { pausedGitOps = [] } = draft.input.observation;
  const [first] = pausedGitOps;
  if (first === undefined) return;

  resumeGitOps.add(draft, {
    args: { objects: pausedGitOps.map(({ object }) => object) },
    // `by` is untrusted text from the cluster.
    because: `${visibleText(first.by)} paused it and did not resume it`,
    impact: 'live',
    waitsFor: draft.steps
      .filter(({ kind }) => kind === 'resume-budget' || kind === 'start-workloads')
      .map(({ id }) => id),
    waitingFor: 'GitOps to sync again',
    estimateMs: 1_000,
  });
}

async function run(_step: unknown, { kubernetes, signal }: StepContext): Promise<ActionOutcome> {
  const objects = kubernetes?.()?.objects;
  if (objects === undefined) return { kind: 'retry', why: 'the Kubernetes API' };
  await resume(objects, { signal });
  return { kind: 'accepted' };
}
