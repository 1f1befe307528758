/**
 * Machines that were kept while the cluster around them is made anew: they run their config, and their kubelets hold on to what is gone.
 * They go after the new bootstrap, wiped ones before it.
 */
import { plural } from '../../base/plural.ts';
import {
  earlierCluster,
  hiddenEtcdText,
  holdsOnText,
  isConfigured,
  mayHideEtcd,
} from '../../observe/facts/node-state.ts';
import { nodeIn, valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes, type NodeSpec } from '../../spec/model.ts';
import { factDigests, planned, type Draft } from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import { reboot } from './steps/reboot.ts';

/**
 * Whether only another start of its kubelet brings the node into the cluster. Control planes are not asked: one without etcd data has
 * rebooted since it lost that, and one with data forbids the bootstrap.
 */
export function isKept(draft: Draft, node: NodeSpec, observed: NodeObservation): boolean {
  if (node.role !== 'worker' || !isConfigured(observed)) return false;
  const isBornAnew = draft.steps.some(({ kind }) => kind === 'bootstrap-etcd');
  const hasJoined = valueOf(observed.facts.kubelet)?.joinedAt != null;
  return (isBornAnew && hasJoined) || earlierCluster(observed) !== undefined;
}

/** It may be meant as a rebuild. But a replaced control plane that was the only one looks the same. */
export function newClusterFindings({ steps, input }: Draft): readonly Finding[] {
  const kept = steps.flatMap(({ kind, node }) => (kind === 'reboot' ? (node ?? []) : []));
  if (kept.length === 0 || !steps.some(({ kind }) => kind === 'bootstrap-etcd')) return [];
  const away = controlPlanes(input.cluster).flatMap(({ name }) =>
    nodeIn(input.observation, name)?.reached.kind === 'unreachable' ? name : [],
  );
  const hiding = input.observation.nodes.filter(mayHideEtcd).map(({ node }) => node);
  const result = `this makes a new, empty cluster, and ends the pods on ${kept.join(', ')}`;
  const warning = (message: string, hint: string): readonly Finding[] => [{ ...byRule('new-cluster'), message, hint }];
  const unless = `If no control plane turns out to have etcd data, ${result}`;
  if (away.length > 0)
    return warning(
      `${away.join(', ')} ${plural(away.length, 'does', 'do')} not answer. ${unless}`,
      'Switch the control planes on: with their data, the cluster comes back by itself. If that is lost, run `ichor restore FILE` instead.',
    );
  if (hiding.length > 0)
    return warning(
      `${hiddenEtcdText(hiding)}. ${unless}`,
      'Ichor bootstraps nothing beside such data. If it is too little for a majority, `ichor backup` saves what is left, and `ichor restore FILE` starts etcd from it.',
    );
  return warning(
    `no control plane has etcd data: ${result}`,
    'To get the old cluster back from a snapshot, run `ichor restore FILE` instead.',
  );
}

/** After the control planes' own Nodes: by then every kubelet that registers by itself has done so. */
export function planReboot(draft: Draft, node: NodeSpec): void {
  const { cluster, observation } = draft.input;
  const observed = nodeIn(observation, node.name);
  if (observed === undefined) return;
  const planes = cluster.nodes.filter(({ role }) => role === 'controlplane');
  reboot.add(draft, {
    node: node.name,
    args: { cni: cluster.network.cni.kind },
    because: `${node.name} was kept: ${holdsOnText(observed)}`,
    impact: 'reboot',
    preconditions: ['the new cluster answers and has a Node', 'it does not know this one'],
    facts: factDigests(draft, observed, ['bootId']),
    waitsFor: planned(draft, ['kubernetes-api', ...planes.map(({ name }) => `node-ready/${name}`)]),
    waitingFor: `${node.name} to come back and to be Ready in the new cluster`,
    estimateMs: node.proxmox === undefined ? ESTIMATES_MS.rebootMetal : ESTIMATES_MS.rebootVirtual,
  });
}
