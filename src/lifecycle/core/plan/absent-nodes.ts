/**
 * Finds nodes that are unavailable or about to be. etcd and Kubernetes notice late: a draining control plane is still a healthy voter with a
 * Ready Node, and a rebooting node stays Ready for 40 s (node-monitor-grace-period).
 */
import { controlPlanes } from '../../../spec/model.ts';
import { deadUnnamedNodes, isNotReady, registeredNode } from '../../../observe/facts/kubernetes-nodes.ts';
import {
  nodeIn,
  valueOf,
  type KubernetesNodeObservation,
  type Observation,
} from '../../../observe/facts/observation.ts';
import { shellWord } from '../../../base/shell-word.ts';
import { laggingComponents } from '../../../observe/facts/not-in-effect.ts';
import type { Fleet } from '../../../observe/facts/machine-spec.ts';

export interface AbsentNode {
  readonly name: string;
  /** This says why the node is unavailable, such as `cp-2 is upgrading`. */
  readonly why: string;
  readonly hint?: string;
}

/** Returns the unavailable control planes other than `spared`. An unobserved node counts as available. */
export function absentControlPlanes(cluster: Fleet, observation: Observation, spared: string): readonly AbsentNode[] {
  return controlPlanes(cluster).flatMap(({ name }) => {
    const absent =
      name === spared || isSuccessor(name, cluster, observation) ? undefined : absentPlane(name, observation);
    return absent === undefined ? [] : [{ name, ...absent }];
  });
}

/** The services that a control plane cannot work without. */
const SERVICES = ['etcd', 'kubelet', 'cri'];

function absentPlane(name: string, observation: Observation): Omit<AbsentNode, 'name'> | undefined {
  const seen = nodeIn(observation, name);
  const registered = registeredNode(name, observation);
  if (seen !== undefined && seen.reached.kind !== 'secure')
    return registered === undefined ? undefined : { why: `${name} does not answer`, hint: awayHint(name) };

  const stage = seen === undefined ? undefined : valueOf(seen.facts.stage)?.stage;
  if (stage !== undefined && stage !== 'running') return { why: `${name} is ${stage}` };

  const services = (seen === undefined ? undefined : valueOf(seen.facts.services)) ?? [];
  const broken = services.find(
    ({ id, state, health }) => SERVICES.includes(id) && (state !== 'Running' || health === 'unhealthy'),
  );
  if (broken !== undefined)
    return {
      why: `${broken.id} on ${name} is ${broken.state === 'Running' ? 'not healthy' : broken.state}`,
      hint: `\`ichor services ${shellWord(name)} ${shellWord(broken.id)}\` says why.`,
    };

  // The API server may still be restarting after a config change by an earlier run or a user.
  const lagging = seen === undefined ? [] : laggingComponents(seen);
  const server = lagging.find(({ part }) => part === 'kube-apiserver');
  if (server !== undefined)
    return {
      why: `kube-apiserver on ${name} is not ready (${server.why})`,
      hint: `If the API server does not come up, \`ichor logs ${shellWord(name)} kube-apiserver\` says why.`,
    };

  if (registered === undefined) return undefined;
  if (isNotReady(name, observation)) return { why: `${name} is not Ready` };

  return isBeingDrained(registered, observation.at)
    ? {
        why: `${name} is cordoned, so somebody may be about to take it down`,
        hint: `If nobody is working on the node, run \`kubectl uncordon ${shellWord(name)}\`. A cordon that is older than half an hour is ignored.`,
      }
    : undefined;
}

/** A cordon older than this is not a drain: some users cordon a control plane permanently to keep pods off it. */
const DRAIN_MS = 30 * 60_000;

function isBeingDrained({ schedulable, cordonedAt }: KubernetesNodeObservation, now: number): boolean {
  return !schedulable && (cordonedAt === undefined || now - cordonedAt < DRAIN_MS);
}

/** Returns the names of registered but unavailable workers, other than `spared`. */
export function absentWorkers(cluster: Fleet, observation: Observation, spared: string): readonly string[] {
  const named = cluster.nodes
    .filter(
      ({ name, role }) =>
        role === 'worker' &&
        name !== spared &&
        isAbsentWorker(name, observation) &&
        !isSuccessor(name, cluster, observation),
    )
    .map(({ name }) => name);
  return [...named, ...deadUnnamedNodes(cluster, observation)];
}

/** Returns true for a new node that will take over an existing node's address. The Node at that address still belongs to the existing node. */
function isSuccessor(name: string, { nodes }: Fleet, observation: Observation): boolean {
  if (nodeIn(observation, name)?.reached.kind === 'secure') return false;
  const found = registeredNode(name, observation)?.name;
  return found !== undefined && found !== name && nodes.some((other) => other.name === found);
}

/** Returns the hint shown while a run waits for an unavailable node. */
export function awayHint(name: string): string {
  return `Bring ${name} back. If it is gone for good, remove it from the cluster with \`ichor remove ${shellWord(name)}\`.`;
}

export function isAbsentWorker(name: string, observation: Observation): boolean {
  if (registeredNode(name, observation) === undefined) return false;
  if (isNotReady(name, observation)) return true;

  const seen = nodeIn(observation, name);
  if (seen === undefined) return false;
  if (seen.reached.kind !== 'secure') return true;

  const stage = valueOf(seen.facts.stage)?.stage;
  // Check the kubelet too, since an earlier run or a user may have just restarted it.
  const kubelet = valueOf(seen.facts.services)?.find(({ id }) => id === 'kubelet');
  return (stage !== undefined && stage !== 'running') || (kubelet !== undefined && kubelet.health !== 'healthy');
}
