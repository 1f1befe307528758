/** Keeps control planes out of an etcd that the file does not fully describe. A new member would raise a quorum that the file cannot keep. */
import { plural } from '../../base/plural.ts';
import { hasEtcd } from '../../observe/facts/node-state.ts';
import { nodeIn } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes } from '../../spec/model.ts';
import type { Draft } from '../core/step/draft.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';

/** Talos joins etcd as soon as a node has its config, so these findings bar the nodes. A run removes only members that are down. */
export function strangeEtcdFindings({ input: { cluster, observation }, inventory }: Draft): readonly Finding[] {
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
      message: `${node.name} may not join etcd while the file lacks its running ${plural(strangers.length, 'member', 'members')} ${strangers.join(', ')}`,
      hint: 'List every running control plane in the file. To replace one, add the new node first, and remove the old one after the new one has joined.',
    }),
  );
}
