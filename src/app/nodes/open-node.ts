/** Connects to one node's Talos API, or reports why the connection failed. */
import { IchorError } from '../../base/errors.ts';
import type { NodeConnection, OpenConnection } from '../../observe/discovery/node-connection.ts';
import type { NodeSessions } from '../../observe/discovery/node-sessions.ts';
import { controlPlanes, type Cluster } from '../../spec/model.ts';

/** Connects directly, or through a reachable control plane. */
export async function openNode(
  reach: NodeSessions,
  cluster: Cluster,
  node: string,
  signal: AbortSignal,
): Promise<OpenConnection> {
  const direct = await reach.reach(node, 'thorough', signal);
  if (direct.kind === 'open') return direct;

  const viaControlPlane =
    direct.reached.kind === 'unreachable' ? await reachViaControlPlane(reach, cluster, node, signal) : undefined;
  if (viaControlPlane?.kind === 'open') return viaControlPlane;

  const { reached } = direct;
  if (reached.kind === 'foreign')
    throw new IchorError(
      'identity-mismatch',
      `${cluster.secrets} is outdated, or the machine at ${reached.address} is not ${node}: ${reached.why}`,
      {
        hint: '`ichor status` compares the bundle with all nodes.',
      },
    );

  if (reached.kind === 'mistaken')
    throw new IchorError('identity-mismatch', `the machine at ${reached.address} is not ${node}: ${reached.why}`, {
      hint: '`ichor status` shows what answers for each node.',
    });

  throw new IchorError(reached.code, `${node} does not answer: ${reached.why}`, {
    hint:
      reached.hint ??
      '`ichor status` shows what is known about the node. If its address has changed, pass `--at NODE=IP`.',
  });
}

async function reachViaControlPlane(
  reach: NodeSessions,
  cluster: Cluster,
  node: string,
  signal: AbortSignal,
): Promise<NodeConnection | undefined> {
  const others = controlPlanes(cluster).filter(({ name }) => name !== node);
  await Promise.all(others.map(({ name }) => reach.reach(name, 'quick', signal)));
  return reach.reachThrough(node, signal);
}
