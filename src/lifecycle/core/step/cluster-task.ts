/** Defines a cluster-wide step whose effect is not visible in node facts. Its action must be idempotent and verify its own effect. */
import type { StepContext } from './step-context.ts';
import { etcdText, isVoter } from '../../../observe/facts/node-state.ts';
import { laggingComponents } from '../../../observe/facts/not-in-effect.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import type { Outcome } from './outcome.ts';
import { defineStep, done, due, GO, wait, type Admission, type StepKind } from './step-kind.ts';
import type { ClusterStep, Texts } from './step.ts';
import { IchorError } from '../../../base/errors.ts';
import type { KubernetesSession } from '../../../kubernetes/port.ts';
import type { Traits } from './traits.ts';

/** `secrets` holds the ids of the rotations that the step belongs to. */
export type TaskStep = ClusterStep<{ secrets: Texts }>;

export interface ClusterTask {
  readonly kind: string;
  readonly does: string;
  readonly evidence: string;
  readonly hint?: string;
  readonly deadlineMs?: number;
  /** The task first waits until every control plane runs its current config and the API answers. */
  readonly needsApi?: true;
  readonly traits?: Traits;
  /** Overrides the task's line in a plan, which defaults to `does`. */
  readonly outcome?: Outcome;
  /** Resolves with a wait reason, or with nothing once the effect is confirmed. */
  run(secrets: Texts, context: StepContext): Promise<string | void>;
}

export function defineTask(task: ClusterTask): StepKind<TaskStep> {
  return defineStep<TaskStep>({
    kind: task.kind,
    scope: 'all',
    reads: task.needsApi ? ['stage', 'etcd', 'rotation', 'notInEffect', 'apiServer'] : ['stage', 'rotation'],
    readsKubernetes: true,
    deadlineMs: task.deadlineMs ?? 10 * 60_000,
    traits: () => task.traits ?? {},
    describe: () => task.does,
    outcome: () => task.outcome ?? {},
    judge: (step, _observation, _before, accepted = 0) =>
      accepted > 0 ? done(task.evidence) : due(step.waitingFor, task.hint),
    action: {
      admit: (_, observation) => (task.needsApi ? whenSettled(observation) : GO),
      async run({ args }, context) {
        const why = await task.run(args.secrets, context);
        return why === undefined ? { kind: 'accepted' } : { kind: 'retry', why };
      },
    },
  });
}

/** Admits the task once the control planes have settled. An earlier run may have been killed during an API server restart. */
function whenSettled({ nodes, kubernetes }: Observation): Admission {
  for (const node of nodes.filter(({ facts }) => facts.etcd.kind === 'read')) {
    if (!isVoter(node)) return wait(`every control plane to be a healthy etcd member: ${etcdText(node)}`);
    const laggingComponent = laggingComponents(node).find(({ part }) => part.startsWith('kube'));
    if (laggingComponent !== undefined)
      return wait(`${laggingComponent.part} on ${node.node} (${laggingComponent.why})`);
  }
  return kubernetes.kind === 'read' ? GO : wait(`the Kubernetes API (${kubernetes.why})`);
}

export function requireKubernetes({ kubernetes }: StepContext): KubernetesSession {
  const session = kubernetes?.();
  if (session === undefined) throw new IchorError('unreachable', 'the Kubernetes API does not answer');
  return session;
}
