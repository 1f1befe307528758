/**
 * Makes a disruptive step wait until every control plane is a healthy voter. This is stricter than the quorum invariant, so that a degraded
 * etcd is repaired first.
 */
import { etcdText, isVoter } from '../../../observe/facts/node-state.ts';
import type { NodeObservation, Observation } from '../../../observe/facts/observation.ts';
import type { Admission } from './step-kind.ts';
import type { NodeStep } from './step.ts';
import type { NodeSpec } from '../../../spec/model.ts';

export function admitWithVoters(step: NodeStep<{ role: NodeSpec['role'] }>, { nodes }: Observation): Admission {
  const isPlane = (seen: NodeObservation): boolean => seen.node !== step.node || step.args.role === 'controlplane';
  const absent = nodes.filter(isPlane).find((seen) => !isVoter(seen));
  if (absent === undefined) return { kind: 'go' };

  return {
    kind: 'wait',
    waitingFor: `every control plane to be a healthy etcd member: ${etcdText(absent)}`,
    hint: '`ichor status` shows the members of etcd.',
  };
}
