/** Keeps new nodes out of a cluster that the file does not fully describe. A new etcd member would raise a quorum that the file cannot keep. */
import { plural } from '../../base/plural.ts';
import { hasEtcd, isBlank } from '../../observe/facts/node-state.ts';
import { nodeIn } from '../../observe/facts/observation.ts';
import type { Binding } from '../../observe/inventory/binding.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes } from '../../spec/model.ts';
import type { Draft } from '../core/step/draft.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';

/** Talos joins as soon as a node has its config, so these findings bar the nodes. A run removes only members that are down. */
export function strangeEtcdFindings(draft: Draft): readonly Finding[] {
  return [...controlPlaneFindings(draft), ...workerFindings(draft)];
}

/** A copied file's workers must not join the first cluster, also where too little of it was seen to call it another cluster. */
function workerFindings({ input: { cluster, observation }, inventory: { bindings, etcd } }: Draft): readonly Finding[] {
  if (etcd.liveEvidence === undefined || bindings.some(mayRunControlPlane)) return [];

  const joining = cluster.nodes.filter(({ name, role }) => {
    const seen = nodeIn(observation, name);
    return role === 'worker' && seen !== undefined && isBlank(seen);
  });

  return joining.map((node) =>
    findingAboutNode(node, {
      ...byRule('etcd-not-of-file'),
      message: `${node.name} cannot join, because the cluster runs on control planes that are not in the file: ${etcd.liveEvidence}`,
      hint: 'List every running control plane in the file, with its address and MAC. If this file is a copy for a new cluster, give it its own `name`, `endpoint` and `secrets`.',
    }),
  );
}

/** A control plane that does not answer counts if the cluster knows it, and no other machine runs in its place. */
function mayRunControlPlane({ spec, seen, rival, member, registered }: Binding): boolean {
  if (spec.role !== 'controlplane') return hasEtcd(seen);
  if (seen.reached.kind !== 'unreachable') return seen.reached.kind === 'secure';

  return rival === undefined && (member ?? registered) !== undefined;
}

function controlPlaneFindings({ input: { cluster, observation }, inventory }: Draft): readonly Finding[] {
  // Where no member answers this computer, the Nodes show who they are.
  const seesMembers = inventory.etcd.size > 0;
  const strangers = inventory.unlisted
    .filter(
      ({ isRunning, member, registered }) =>
        isRunning && (member !== undefined || (!seesMembers && registered?.isControlPlane === true)),
    )
    .filter(({ address }) => address !== undefined)
    .map(({ name }) => name);
  if (strangers.length === 0) return [];

  const joining = controlPlanes(cluster).filter(({ name }) => {
    const seen = nodeIn(observation, name);
    const isMember = inventory.bindings.some(({ spec, member }) => spec.name === name && member !== undefined);
    return seen !== undefined && !hasEtcd(seen) && !(isMember && seen.reached.kind === 'unreachable');
  });

  return joining.map((node) =>
    findingAboutNode(node, {
      ...byRule('etcd-not-of-file'),
      message: `${node.name} cannot join etcd while the file lacks its running ${plural(strangers.length, 'member', 'members')} ${strangers.join(', ')}`,
      hint: 'List every running control plane in the file. To replace one, add the new node first, and remove the old one after the new one has joined.',
    }),
  );
}
