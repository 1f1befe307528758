/** Defines the conditions under which steps may act on a node. */
import { nodeIn, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import { controlPlanes, type Cluster, type NodeSpec } from '../../../spec/model.ts';
import { acceptsConfigChanges } from './repairs.ts';
import { GO, wait, type Admission } from './step-kind.ts';
import type { NodeStep } from './step.ts';

/** Admits the step once the node is configured and has finished booting. */
export function whenRunning({ node }: NodeStep, observation: Observation): Admission {
  const seen = nodeIn(observation, node);
  if (seen?.reached.kind !== 'secure') return wait(`${node} to answer`);
  return valueOf(seen.facts.stage)?.stage === 'running' ? GO : wait(`${node} to be running`);
}

/**
 * Works like `whenRunning`, but also admits a booting node, since the step may fix a stuck boot. In any other stage, the step would
 * interrupt the node's work.
 */
export function whenIdle({ node }: NodeStep, observation: Observation): Admission {
  const seen = nodeIn(observation, node);
  if (seen?.reached.kind !== 'secure') return wait(`${node} to answer`);
  return acceptsConfigChanges(seen)
    ? GO
    : wait(`${node} to finish ${valueOf(seen.facts.stage)?.stage ?? 'its current operation'}`);
}

export function isOnlyControlPlane(cluster: Cluster, { role }: NodeSpec): boolean {
  return role === 'controlplane' && controlPlanes(cluster).length === 1;
}
