/** Plans the preparation of a whole cluster for a network that never exists beside its old one. */
import { nextBootText, otherNextBoot } from '../../observe/facts/boot-entries.ts';
import { whyClusterNotReady } from '../../observe/facts/holds.ts';
import { registeredNode } from '../../observe/facts/kubernetes-nodes.ts';
import { addressesOf, handoverOf, movesOf, platformAddressSource, SUBNETS } from '../../observe/facts/node-moves.ts';
import { nodeIn, valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { wantedIp, type NodeSpec } from '../../spec/model.ts';
import { changeText, isRegistrationOnlyTaint, isSendable } from '../config/index.ts';
import { offlineMoveToken } from '../core/consent/consent.ts';
import { factDigests, requestConsent, type Draft, type PlanInput } from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import type { ConfigChanges } from '../core/step/step.ts';
import { hasEtcdPeers } from './hand-over.ts';
import { cancelMove, prepareMove } from './steps/prepare-move.ts';
import { confirmFlag, consentHint } from '../core/consent/offer.ts';

/** True if the user asks for an offline move, and a node is still on its old network. At the new place, the consent has no effect. */
export function movesOffline({
  cluster,
  observation,
  confirmed,
}: Pick<PlanInput, 'cluster' | 'observation' | 'confirmed'>): boolean {
  if (confirmed?.has(offlineMoveToken(cluster.name)) !== true) return false;
  return cluster.nodes.some((node) => {
    const observed = nodeIn(observation, node.name);
    if (observed?.reached.kind !== 'secure') return false;
    const handover = handoverOf(observed);
    if (handover !== undefined) return handover.isOffline;
    const hasOldLease = node.address.kind === 'reserved' && addressesOf(observed)?.includes(node.address.ip) === false;
    return hasOldLease || movesOf(cluster, observation).some((move) => move.node === node && !move.isBegun);
  });
}

/** Prepares all nodes, one at a time. If a node cannot move, plans nothing and returns the reasons. */
export function planOfflineMove(draft: Draft): readonly Finding[] {
  const { cluster, observation } = draft.input;
  const loss = `${cluster.name} will be powered off and will only come back up on the new network`;
  requestConsent(draft, { action: 'move', subject: `${cluster.name}/offline`, loss, need: 'override' });
  const isResumed = observation.nodes.some(isPrepared);
  const blockers = cluster.nodes.flatMap((node) => {
    const blocker = whyNodeStays(draft, node, isResumed);
    return blocker === undefined ? [] : findingAboutNode(node, { ...byRule('move-blocked'), ...blocker });
  });
  if (blockers.length > 0) return blockers;

  // Workers go first, since a second address restarts a control plane's API server.
  for (const node of cluster.nodes.toSorted((one, other) => other.role.localeCompare(one.role))) {
    const seen = nodeIn(observation, node.name);
    if (seen?.reached.kind !== 'secure') continue;

    const from = handoverOf(seen)?.from ?? seen.reached.address;
    const changes = changesForBoot(node, seen);
    if (isPrepared(seen) && changes.places.length === 0 && platformAddressSource(seen, from) === undefined) continue;

    prepareMove.add(draft, {
      node: node.name,
      args: { ...changes, from, to: wantedIp(node) ?? '', role: node.role, isResumed },
      because: 'the cluster moves to another network',
      impact: 'live',
      preconditions: ['etcd has its quorum', 'the node has no other staged config'],
      facts: factDigests(draft, seen, ['config']),
      waitsFor: draft.steps.slice(-1).map(({ id }) => id),
      waitingFor: `${node.name} to store its new network`,
      estimateMs: ESTIMATES_MS.restart,
    });
  }

  return [];
}

function whyNodeStays(
  { input: { cluster, observation } }: Draft,
  node: NodeSpec,
  isResumed: boolean,
): { readonly message: string; readonly hint: string } | undefined {
  const { name } = node;
  const seen = nodeIn(observation, name);
  if (seen?.reached.kind === 'unreachable' && wasPoweredOff(node, { cluster, observation })) return undefined;
  if (seen?.reached.kind !== 'secure' || seen.facts.config.kind === 'unread')
    return {
      message: `${name} does not answer with its config, so it cannot be prepared for the new network`,
      hint: 'Start the node, or pass its address with `--at`. Remove a dead node first, and add a new one after the move.',
    };

  const handover = handoverOf(seen);
  if (handover?.isKept === true && handover.to !== (wantedIp(node) ?? ''))
    return {
      message: `${name} is already prepared for another address, ${handover.to || 'from DHCP'}`,
      hint: 'Restore the old network in the cluster file, and run `ichor apply` to cancel that move first.',
    };

  const entries = otherNextBoot(seen);
  if (entries !== undefined)
    return {
      message: `${name} may not boot at the new location: ${nextBootText(entries)}`,
      hint: 'Finish or roll back that upgrade first, with the old network in the cluster file.',
    };

  if (hasEtcdPeers(seen) && wantedIp(node) === undefined)
    return {
      message: `the file has no address for ${name}, so the other members of etcd would not find it`,
      hint: 'Give each control plane a static or reserved address in the new network.',
    };

  if (platformAddressSource(seen, seen.reached.address) === 'cloud-init')
    return {
      message: `${name} would get its old address and gateway from its cloud-init drive again`,
      hint: "Set the new ones in the VM's `ipconfig0` in Proxmox VE, without a restart. Then run this again.",
    };

  const why = isResumed || node.role === 'worker' ? undefined : whyClusterNotReady(cluster, observation)?.why;
  return why === undefined
    ? undefined
    : { message: `${name} cannot be prepared: ${why}`, hint: '`ichor doctor` looks for the cause.' };
}

/** Whether an interrupted run explains the node's silence. It prepares all nodes first, and powers the control planes off last. */
function wasPoweredOff(node: NodeSpec, { cluster, observation }: Pick<PlanInput, 'cluster' | 'observation'>): boolean {
  const answering = observation.nodes.filter(({ reached }) => reached.kind === 'secure');
  const hasWorker = cluster.nodes.some(
    ({ name, role }) => role === 'worker' && answering.some((one) => one.node === name),
  );
  if (!answering.every(isPrepared) || (node.role === 'controlplane' && hasWorker)) return false;
  return observation.kubernetes.kind === 'unread' || registeredNode(node.name, observation)?.formerPlace !== undefined;
}

export function isPrepared(seen: NodeObservation): boolean {
  const handover = handoverOf(seen);
  return handover?.isOffline === true && handover.isKept;
}

/** Handles prepared nodes in a run without the consent: cancels the move if the file no longer asks for it, and otherwise names the way on. */
export function planPreparedNodes(draft: Draft): readonly Finding[] {
  const { cluster, observation } = draft.input;
  const prepared = cluster.nodes.flatMap((node) => {
    const seen = nodeIn(observation, node.name);
    return seen !== undefined && isPrepared(seen) ? { node, seen } : [];
  });
  const isWanted =
    movesOf(cluster, observation).length > 0 ||
    prepared.some(({ node, seen }) => wantedIp(node) !== undefined && wantedIp(node) !== handoverOf(seen)?.from);
  if (isWanted)
    return prepared.map(({ node }) =>
      findingAboutNode(node, {
        ...byRule('move-blocked'),
        message: `${node.name} is prepared for another network, and uses it from its next boot`,
        ...consentHint`${confirmFlag([offlineMoveToken(cluster.name)], 'ichor apply')} continues that move. To cancel it, restore the old network in the cluster file, and run \`ichor apply\`.`,
      }),
    );

  for (const { node, seen } of prepared.filter((one) => !draft.barred.has(one.node.name)))
    cancelMove.add(draft, {
      node: node.name,
      args: changesForBoot(node, seen),
      because: 'it is prepared for a network that the file no longer has',
      impact: 'live',
      facts: factDigests(draft, seen, ['config']),
      waitsFor: draft.steps.slice(-1).map(({ id }) => id),
      waitingFor: `${node.name} to cancel its move`,
      estimateMs: ESTIMATES_MS.apply,
    });

  return [];
}

/** Besides the network, any plain setting may name an address that the boot needs: the endpoint, a time server, a mirror. */
function changesForBoot({ role }: NodeSpec, { facts }: NodeObservation): ConfigChanges {
  const config = valueOf(facts.config);
  const differences =
    config?.differences.filter(
      (one) =>
        isSendable(one, config) &&
        !isRegistrationOnlyTaint(role, one) &&
        (['network', 'live', 'restart'].includes(one.effect?.kind ?? '') || SUBNETS.has(one)),
    ) ?? [];

  return { changes: differences.map(changeText), places: differences.flatMap(({ place }) => place ?? []) };
}
