/**
 * Handles machines that kept their config while the cluster was recreated, so that their kubelets still belong to the old cluster. They reboot
 * after the new bootstrap, whereas wiped machines are handled before it.
 */
import { plural } from '../../base/plural.ts';
import {
  previousClusterJoinTime,
  hiddenEtcdText,
  earlierClusterText,
  isConfigured,
  mayHideEtcd,
} from '../../observe/facts/node-state.ts';
import { nodeIn, valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes, type NodeSpec } from '../../spec/model.ts';
import { factDigests, plannedStepIds, type Draft } from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import { reboot } from './steps/reboot.ts';

/**
 * True if a worker needs a kubelet restart to join. This never applies to a control plane: without etcd data it has rebooted already, and with
 * data it blocks the bootstrap.
 */
export function isKept(draft: Draft, node: NodeSpec, observed: NodeObservation): boolean {
  if (node.role !== 'worker' || !isConfigured(observed)) return false;
  const isNewCluster = draft.steps.some(({ kind }) => kind === 'bootstrap-etcd');
  const hasJoined = valueOf(observed.facts.kubelet)?.joinedAt != null;
  return (isNewCluster && hasJoined) || previousClusterJoinTime(observed) !== undefined;
}

/** Warns that the plan creates an empty cluster. That may be a deliberate rebuild, but replacing the only control plane looks the same. */
export function newClusterFindings({ steps, input }: Draft): readonly Finding[] {
  const kept = steps.flatMap(({ kind, node }) => (kind === 'reboot' ? (node ?? []) : []));
  if (kept.length === 0 || !steps.some(({ kind }) => kind === 'bootstrap-etcd')) return [];

  const away = controlPlanes(input.cluster).flatMap(({ name }) =>
    nodeIn(input.observation, name)?.reached.kind === 'unreachable' ? name : [],
  );
  const hiding = input.observation.nodes.filter(mayHideEtcd).map(({ node }) => node);
  const result = `this creates a new, empty cluster, and stops the pods on ${kept.join(', ')}`;
  const warning = (message: string, hint: string): readonly Finding[] => [{ ...byRule('new-cluster'), message, hint }];
  const unless = `If no control plane turns out to have etcd data, ${result}`;
  if (away.length > 0)
    return warning(
      `${away.join(', ')} ${plural(away.length, 'does', 'do')} not answer. ${unless}`,
      'Switch the control planes on. If they still have their data, the cluster recovers automatically. If their data is lost, run `ichor restore FILE` instead.',
    );

  if (hiding.length > 0)
    return warning(
      `${hiddenEtcdText(hiding)}. ${unless}`,
      'Ichor does not bootstrap while etcd data exists. If too few members remain for a quorum, `ichor backup` saves what is left, and `ichor restore FILE` starts etcd from it.',
    );

  return warning(
    `no control plane has etcd data: ${result}`,
    'To get the old cluster back from a snapshot, run `ichor restore FILE` instead.',
  );
}

/** The reboot waits for the control planes' Nodes, by which time every kubelet that can register unaided has done so. */
export function planReboot(draft: Draft, node: NodeSpec): void {
  const { cluster, observation } = draft.input;
  const observed = nodeIn(observation, node.name);
  if (observed === undefined) return;

  const planes = cluster.nodes.filter(({ role }) => role === 'controlplane');
  reboot.add(draft, {
    node: node.name,
    args: { cni: cluster.network.cni.kind },
    because: `${node.name} was kept: ${earlierClusterText(observed)}`,
    impact: 'reboot',
    preconditions: ['the new cluster answers and has a Node', 'this node is not registered in the new cluster'],
    facts: factDigests(draft, observed, ['bootId']),
    waitsFor: plannedStepIds(draft, ['kubernetes-api', ...planes.map(({ name }) => `node-ready/${name}`)]),
    waitingFor: `${node.name} to come back and to be Ready in the new cluster`,
    estimateMs: node.proxmox === undefined ? ESTIMATES_MS.rebootMetal : ESTIMATES_MS.rebootVirtual,
  });
}
