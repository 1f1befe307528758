/** Groups control planes by their etcd cluster, from the members that each of them knows. */
import { valueOf, type EtcdObservation, type NodeObservation } from './observation.ts';

/** Groups the nodes by etcd cluster; normally there is one group. Nodes whose member list was not read are omitted. */
export function etcdClusters(nodes: readonly NodeObservation[]): readonly (readonly NodeObservation[])[] {
  const clusters: { readonly nodes: NodeObservation[]; readonly ids: Set<string> }[] = [];
  for (const node of nodes) {
    const ids = membersOf(valueOf(node.facts.etcd));
    if (ids.length === 0) continue;

    const known = clusters.find((cluster) => ids.some((id) => cluster.ids.has(id)));
    if (known === undefined) clusters.push({ nodes: [node], ids: new Set(ids) });
    else {
      known.nodes.push(node);
      for (const id of ids) known.ids.add(id);
    }
  }

  return clusters.map((cluster) => cluster.nodes);
}

/** Returns the ids of the etcd members that a node lists. A list without the node's own id is ignored, since it came from another cluster. */
function membersOf(etcd: EtcdObservation | undefined): readonly string[] {
  if (etcd?.kind !== 'member') return [];
  const ids = etcd.members.map(({ id }) => id);
  return ids.includes(etcd.self.id) ? ids : [];
}
