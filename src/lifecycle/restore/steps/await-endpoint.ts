/**
 * Waits until the endpoint leads to the restored cluster, since a worker that reboots finds the cluster only there. The endpoint may be out of this
 * computer's reach, so the step asks the control planes behind it.
 */
import { addressesOf } from '../../../observe/facts/node-moves.ts';
import { valueOf, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import { NO_OUTCOME } from '../../core/step/outcome.ts';
import { defineStep, done, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { ClusterStep, Texts } from '../../core/step/step.ts';

/** The endpoint may lead to each of `controlPlanes`. With `vip`, it leads to the one that has this address. */
type EndpointStep = ClusterStep<{ controlPlanes: Texts; vip?: string }>;

export const awaitEndpoint = defineStep<EndpointStep>({
  kind: 'await-endpoint',
  scope: 'control-planes',
  reads: ['addresses', 'kubernetesParts', 'apiServer'],
  deadlineMs: 20 * 60_000,
  describe: () => 'wait until the endpoint answers',
  outcome: () => NO_OUTCOME,
  judge,
});

function judge({ args: { controlPlanes, vip } }: EndpointStep, observation: Observation): Judgement {
  const behind = observation.nodes.filter(
    (seen) => controlPlanes.includes(seen.node) && (vip === undefined || addressesOf(seen)?.includes(vip) === true),
  );
  if (behind.length === 0) return pending(`a control plane to ${vip === undefined ? 'answer' : `take the VIP ${vip}`}`);

  const silent = behind.filter((seen) => !servesApi(seen));
  if (silent.length > 0)
    return pending(
      `the API server of ${namesOf(silent)}`,
      'The workers reboot only when the endpoint answers. `ichor doctor` shows what keeps this control plane from serving it.',
    );

  return done(`the API server of ${namesOf(behind)} is ready`);
}

function namesOf(nodes: readonly NodeObservation[]): string {
  return nodes.map(({ node }) => node).join(', ');
}

/** The pod decides if `/readyz` is out of reach. */
function servesApi(node: NodeObservation): boolean {
  const pod = valueOf(node.facts.kubernetesParts)?.find(({ name }) => name === 'kube-apiserver');
  return (valueOf(node.facts.apiServer) ?? pod)?.isReady === true;
}
