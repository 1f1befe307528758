/** Plans the removal of the etcd member and the Node that a departed node leaves behind. */
import { plural } from '../../base/plural.ts';
import { shellWord } from '../../base/shell-word.ts';
import type { MachineSpec } from '../../observe/facts/machine-spec.ts';
import { nodeIn, valueOf, type EtcdMember } from '../../observe/facts/observation.ts';
import type { Binding } from '../../observe/inventory/binding.ts';
import { runningMachineOf } from '../../observe/inventory/etcd.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { consentToken } from '../core/consent/consent.ts';
import { requestConsent, plannedStepIds, type Draft } from '../core/step/draft.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { deleteNode, removeMember } from './steps/leave-cluster.ts';
import { confirmFlag, consentHint } from '../core/consent/offer.ts';

export function addMemberRemoval(draft: Draft, node: MachineSpec, { id, hostname }: EtcdMember): void {
  removeMember.add(draft, {
    node: node.name,
    args: {
      memberId: id,
      name: hostname !== '' && hostname !== node.name ? hostname : undefined,
      isNamesake: node.role === 'worker' ? true : undefined,
    },
    because: `etcd counts ${hostname || node.name} towards quorum until the member is removed`,
    impact: 'live',
    waitsFor: plannedStepIds(draft, [`shut-down/${node.name}`]),
    waitingFor: `${node.name} to be removed from etcd`,
    estimateMs: 5_000,
  });
}

export function addNodeRemoval(draft: Draft, node: MachineSpec, name: string): void {
  deleteNode.add(draft, {
    node: node.name,
    args: { name },
    because: `Kubernetes keeps the Node ${name}, and waits for its pods`,
    impact: 'live',
    waitsFor: plannedStepIds(
      draft,
      ['reset-node', 'shut-down', 'remove-member'].map((kind) => `${kind}/${node.name}`),
    ),
    waitingFor: `the Node ${node.name} to be deleted`,
    estimateMs: 5_000,
  });
}

/**
 * Removes the old member and Node before a blank machine replaces a node. etcd admits no new member while an old one is down or has its
 * address, and the old Node would keep pods whose volumes are gone.
 */
export function planTakeover(draft: Draft, node: NodeSpec): void {
  const binding = draft.inventory.bindings.find(({ spec }) => spec === node);
  const member = binding && formerMember(draft, binding);
  if (member !== undefined) addMemberRemoval(draft, node, member);

  // A Node that has the same address but a different name is left to `ichor remove`.
  const name = binding?.replaces === true ? binding.registered?.name : undefined;
  if (name !== undefined && [node.name, member?.hostname].includes(name)) addNodeRemoval(draft, node, name);
  else if (binding !== undefined && returnsInOtherRole(binding)) addNodeRenewal(draft, node);
}

function returnsInOtherRole({ spec, seen, registered }: Binding): boolean {
  if (seen.reached.kind !== 'maintenance' || registered?.name !== spec.name) return false;

  return (registered.isControlPlane === true) !== (spec.role === 'controlplane');
}

/** A worker may not remove the labels, the taint and the cordon of a control plane. Claims are bound to the Node's name, so they stay valid. */
function addNodeRenewal(draft: Draft, { name }: NodeSpec): void {
  deleteNode.add(draft, {
    node: name,
    args: { name, isRenewed: true },
    because: `the Node ${name} has the labels and taints of another role`,
    impact: 'live',
    waitsFor: plannedStepIds(draft, [`remove-member/${name}`]),
    waitingFor: `the Node ${name} to be deleted`,
    estimateMs: 5_000,
  });
}

function formerMember({ inventory }: Draft, { spec, seen, member }: Binding): EtcdMember | undefined {
  // The machine must be blank, since data on its disk may belong to that member.
  const isBlank = seen.reached.kind === 'maintenance' && valueOf(seen.facts.etcd)?.kind === 'none';
  const mayRemove = spec.role === 'controlplane' && isBlank && inventory.etcd.voters.some(({ healthy }) => healthy);
  return mayRemove ? member : undefined;
}

/** Asks for consent before removing an unlisted control plane whose address a new one takes over. */
export function takeoverFindings(draft: Draft): readonly Finding[] {
  return draft.input.cluster.nodes.flatMap((node) => {
    const binding = draft.inventory.bindings.find(({ spec }) => spec === node);
    const former = binding && binding.conflict === undefined && formerMember(draft, binding)?.hostname;
    if (!former || former === node.name || (binding.registered?.name === former && !binding.replaces)) return [];

    const message = `${node.name} would get the address of ${former}, which is a member of etcd and not in the file`;
    const loss = `${former} is removed from etcd and Kubernetes, since ${node.name} gets its address`;
    if (requestConsent(draft, { action: 'forget', subject: former, node: node.name, loss, need: 'optional' }))
      return [];

    return findingAboutNode(node, {
      ...byRule('address-of-a-member'),
      message,
      ...consentHint`${confirmFlag([`forget:${former}`])} removes ${former} from the cluster. Never start that machine again with its disk, which still has this address and the cluster's keys.`,
    });
  });
}

/** Removes the stale etcd member of a wiped control plane whose name now belongs to a worker. `ichor remove` would wipe that worker. */
export function planFormerRoles(draft: Draft): readonly Finding[] {
  return draft.inventory.bindings.flatMap(({ spec, seen, member }): readonly Finding[] => {
    const { name } = spec;
    if (spec.role !== 'worker' || member?.hostname !== name || draft.barred.has(name)) return [];

    const isRunning = runningMachineOf(member, draft.input.observation) !== undefined;
    const isReachable = seen.reached.kind === 'secure' || seen.reached.kind === 'maintenance';
    const loss = `the member ${name} is removed from etcd, since a worker now has that name`;
    const consent = { action: 'forget', subject: `member/${name}`, node: name, loss, need: 'optional' } as const;
    if (isReachable && !isRunning && requestConsent(draft, consent)) {
      addMemberRemoval(draft, spec, member);
      return [];
    }

    return [
      {
        ...byRule('etcd-member-unnamed'),
        message: `${name} is a worker in the file, and etcd still has a member of that name${isRunning ? ', which is running' : ''}`,
        ...(isRunning
          ? { hint: `Give the worker another name, and remove the control plane: \`ichor remove ${shellWord(name)}\`.` }
          : consentHint`When that control plane is gone for good, ${confirmFlag([consentToken(consent)], 'ichor apply')} removes its etcd member.`),
      },
    ];
  });
}

/** Reports joins that etcd rejects while a voter is missing (strict reconfig check). Call it after the etcd steps are planned. */
export function blockedJoinFindings({ input, inventory, steps }: Draft): readonly Finding[] {
  const { observation } = input;
  const joining = steps.flatMap(({ kind, node = '' }) => {
    const seen = nodeIn(observation, node);
    const isNew = seen?.reached.kind === 'maintenance' || (seen && valueOf(seen.facts.etcd))?.kind === 'none';
    return kind === 'join-etcd' && isNew ? node : [];
  });
  const leaving = new Set(removeMember.among(steps).map(({ args }) => args.memberId));
  const missing = inventory.etcd.missing.filter(({ id, hostname }) => !leaving.has(id) && !joining.includes(hostname));
  const [first] = missing;
  if (joining.length === 0 || first === undefined) return [];

  return [
    {
      ...byRule('etcd-member-missing'),
      message: `${joining.join(', ')} cannot join: etcd accepts no new member while ${missing.map(({ hostname }) => hostname).join(', ')} ${plural(missing.length, 'is', 'are')} missing`,
      hint: missingHint(input.cluster, first),
    },
  ];
}

function missingHint({ nodes }: Cluster, { hostname }: EtcdMember): string {
  const isWorker = nodes.some(({ name, role }) => name === hostname && role === 'worker');
  const command = isWorker
    ? `apply --confirm ${shellWord(`forget:member/${hostname}`)}`
    : `remove ${shellWord(hostname)}`;
  return `Bring ${hostname} back. If it is gone for good, remove it first: \`ichor ${command}\`.`;
}
