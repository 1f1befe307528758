/** Waits until the Kubernetes API first answers. Uses the control planes' own addresses, since the VIP may not exist yet. */
import type { Observation } from '../../../observe/facts/observation.ts';
import { defineStep, done, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { ClusterStep } from '../../core/step/step.ts';

export const kubernetesApi = defineStep<ClusterStep>({
  kind: 'kubernetes-api',
  scope: 'control-planes',
  reads: [],
  readsKubernetes: true,
  deadlineMs: 15 * 60_000,
  traits: () => ({ needsComponents: ['kubelet', 'kube-apiserver'] }),
  describe: () => 'wait until the Kubernetes API answers',
  judge,
});

function judge(_step: ClusterStep, observation: Observation): Judgement {
  const kubernetes = observation.kubernetes;
  if (kubernetes.kind === 'read')
    return done(`Kubernetes ${kubernetes.value.version} is up at ${kubernetes.value.server}`);

  // A refused connection is normal at the start of a bring-up.
  const why = kubernetes.why.includes('ECONNREFUSED') ? 'no API server is listening yet' : kubernetes.why;
  return pending(
    `the Kubernetes API (${why})`,
    'The control plane pods start once etcd has a leader and their images are pulled.',
  );
}
