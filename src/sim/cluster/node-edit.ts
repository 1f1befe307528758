/** Changes to a Node that come from a kubectl user, an operator or a cloud controller, rather than from the Node's machine. */
import * as z from 'zod';
import { clusterOf, updateCluster, type Turn } from '../machine/turn.ts';
import type { Simulation } from '../simulation.ts';
import { updateNode } from './kubernetes.ts';
import { patchNodeKeys, type NodePatch } from './node-keys.ts';

const keys = z.record(z.string(), z.string().nullable()).optional();
const taint = z.object({ key: z.string(), value: z.string().optional(), effect: z.string() });

/** The simulated fields of a Node merge patch. Other fields are ignored. */
export const nodePatch: z.ZodType<WirePatch> = z.object({
  metadata: z.object({ labels: keys, annotations: keys }).optional(),
  spec: z
    .object({
      taints: z.array(taint).nullable().optional(),
      unschedulable: z.boolean().nullable().optional(),
    })
    .optional(),
});

export interface WirePatch {
  readonly metadata?: Pick<NodePatch, 'labels' | 'annotations'>;
  readonly spec?: {
    readonly taints?: NonNullable<NodePatch['taints']> | null;
    readonly unschedulable?: boolean | null;
  };
}

/** Patches a Node. Returns false if no cluster has a Node of that name. */
export function editNode(
  simulation: Simulation,
  name: string,
  { metadata, spec = {} }: WirePatch,
  manager: string,
): boolean {
  // Act through any machine of the cluster, since the Node exists even if its own machine is wiped or off.
  const view = simulation.views().find(({ cluster }) => cluster?.kubernetes.nodes[name] !== undefined);
  if (view === undefined) return false;

  const patch: NodePatch = {
    ...metadata,
    ...(spec.taints === undefined ? {} : { taints: spec.taints ?? [] }),
    ...(spec.unschedulable === undefined ? {} : { unschedulable: spec.unschedulable === true }),
  };
  simulation.act(view.name, (turn) => {
    const cluster = clusterOf(turn);
    const node = cluster?.kubernetes.nodes[name];
    if (node === undefined || cluster === undefined) return;
    const next = patchNodeKeys(node, patch, manager, turn.now);
    updateCluster(turn, { ...cluster, kubernetes: updateNode(cluster.kubernetes, name, next) });
  });

  return true;
}

/** Deletes a Node. Its kubelet registers the Node again only after a restart. */
export function removeNode(turn: Turn, name: string, uid: string | undefined): 'removed' | 'absent' | 'other' {
  const cluster = clusterOf(turn);
  const node = cluster?.kubernetes.nodes[name];
  if (cluster === undefined || node === undefined) return 'absent';
  if (uid !== undefined && uid !== node.uid) return 'other';

  const { [name]: _, ...nodes } = cluster.kubernetes.nodes;
  const resourceVersion = cluster.kubernetes.resourceVersion + 1;
  const deletedNodes = { ...cluster.kubernetes.deletedNodes, [name]: { node, at: turn.now } };
  updateCluster(turn, { ...cluster, kubernetes: { ...cluster.kubernetes, nodes, deletedNodes, resourceVersion } });

  return 'removed';
}
