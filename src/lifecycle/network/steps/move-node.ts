/**
 * Changes a running node's address: drains it, applies the new network in try mode, keeps it if healthy, and reboots. The reboot is needed
 * because the CNI and other host-network pods keep the address that they started with.
 */
import { IchorError } from '../../../base/errors.ts';
import { recordPreviousAddress } from '../../../kubernetes/moved-node.ts';
import { hasChangedConfig, triesConfig } from '../../../observe/facts/config-trial.ts';
import { whyChangeMustWait, whyClusterNotReady } from '../../../observe/facts/holds.ts';
import {
  addressesOf,
  formerAddress,
  movesOf,
  platformAddressSource,
  SUBNETS,
  type NodeMove,
} from '../../../observe/facts/node-moves.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../../observe/machine-config/diff.ts';
import { hostOfUrl } from '../../../spec/ip.ts';
import { TALOS_API_PORT } from '../../../talos-api/port.ts';
import { changeText, isSendable, networkChanges } from '../../config/index.ts';
import { changeNode, type OpenNode } from '../../core/step/change-node.ts';
import { factDigests, offerConsent, plannedStepIds, type Draft } from '../../core/step/draft.ts';
import { ESTIMATES_MS } from '../../core/step/estimates.ts';
import {
  checkNodeHealthy,
  cameUpWithoutConfig,
  recoveryArguments,
  type RecoveryArguments,
} from '../../core/step/node-back.ts';
import { drainAndReboot } from '../../core/step/node-power.ts';
import { TRY_MS } from '../../core/step/send-config.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import { defineStep, done, due, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { ConfigChanges, NodeStep } from '../../core/step/step.ts';
import { dropPlatformAddress } from '../platform-address.ts';
import { keepTriedConfig } from '../try-config.ts';
import { admit, nodeNameOf, tryNetwork, revertedFailure } from './change-network.ts';
import { completesControlPlane } from '../../core/step/later-rounds.ts';

type MoveStep = NodeStep<ConfigChanges & RecoveryArguments & { from: string; to: string }>;

const FROM_DHCP = 'an address from DHCP';

export const moveNode = defineStep<MoveStep>({
  kind: 'move-node',
  scope: 'node-and-control-planes',
  reads: [
    'stage',
    'config',
    'configTrial',
    'bootId',
    'addresses',
    'etcd',
    'kubernetesNode',
    'metaNetwork',
    'virtualMachine',
  ],
  readsKubernetes: true,
  // Allows for a drain, a reboot, and waiting for another node's disruption.
  deadlineMs: 60 * 60_000,
  sendsConfig: 'other',
  traits: ({ args }) => ({ sends: args.places, outage: 'move', affectsTraffic: true }),
  outcome: (step) => ({
    goal: 'move NODES',
    does: ['drain', `move from ${step.args.from} to ${step.args.to || FROM_DHCP}`, 'reboot'],
  }),
  describe: (step) => `move ${step.node} from ${step.args.from} to ${step.args.to || FROM_DHCP}, with a reboot`,
  judge,
  action: {
    settleMs: 10_000,
    admit,
    run: (step, context) => changeNode(step, context, (node) => run(step, context, node), { goesAway: true }),
  },
});

/** Moves one node at a time regardless of the limits. A move that an earlier run began needs no new consent. */
export function planMoves(draft: Draft): void {
  const { cluster, observation } = draft.input;
  const isReady = whyClusterNotReady(cluster, observation) === undefined;
  if (!isReady && !completesControlPlane(draft)) return;
  let last: string | undefined;
  for (const move of movesOf(cluster, observation)) {
    const { name } = move.node;
    const loss = `${name} moves from ${move.from} to ${move.to ?? FROM_DHCP}, with a drain and a reboot`;
    const mayBegin =
      !move.isBegun &&
      whyChangeMustWait(cluster, observation, name) === undefined &&
      offerConsent(draft, 'move', name, loss);
    if (!isReady || draft.barred.has(name) || (!move.isBegun && !mayBegin)) continue;
    planMove(draft, move, last);
    last = `move-node/${name}`;
  }
}

function planMove(draft: Draft, { node, observed, from, to, isBegun }: NodeMove, after: string | undefined): void {
  // Finish an interrupted move first. Any newer changes in the file are planned afterwards.
  const differences = isBegun ? [] : [...networkChanges(observed), ...subnetChanges(observed)];
  moveNode.add(draft, {
    node: node.name,
    args: {
      from,
      to: to ?? '',
      changes: differences.map(changeText),
      places: differences.flatMap(({ place }) => place ?? []),
      ...recoveryArguments(draft.input.cluster, node, observed),
    },
    because: isBegun
      ? 'it has its new address, but its pods still use the old one'
      : `it runs at ${from}, and the file says ${to ?? 'dhcp'}`,
    impact: 'reboot',
    preconditions: [
      'every control plane is a healthy voter of etcd',
      'no other machine has the new address',
      'the node has no other staged config',
    ],
    facts: factDigests(draft, observed, ['config', 'addresses']),
    waitsFor: plannedStepIds(draft, after === undefined ? [] : [after]),
    waitingFor: `${node.name} to be healthy at ${to ?? FROM_DHCP}`,
    estimateMs: ESTIMATES_MS.restart + ESTIMATES_MS.rebootMetal,
  });
}

function subnetChanges({ facts }: NodeObservation): readonly ConfigDifference[] {
  const config = valueOf(facts.config);
  if (config === undefined) return [];
  return config.differences.filter(
    (difference) =>
      SUBNETS.test(difference.path) && difference.effect?.kind !== 'network' && isSendable(difference, config),
  );
}

function judge(step: MoveStep, observation: Observation, before?: Observation): Judgement {
  const name = step.node;
  const node = nodeIn(observation, name);
  const to = step.args.to || leasedAddress(node) || FROM_DHCP;
  if (node?.reached.kind === 'maintenance') return cameUpWithoutConfig(name);
  if (node?.reached.kind !== 'secure')
    return pending(
      `${name} to answer`,
      `If the node cannot be reached at ${to}, it goes back to its old address ${TRY_MS / 60_000} minutes after the change.`,
    );
  const { config, configTrial: trial } = node.facts;
  if (config.kind === 'unread') return pending(`the config of ${name} (${config.why})`);
  if (trial.kind === 'unread') return pending(`${name} to report whether its config is in try mode (${trial.why})`);
  if (trial.value.isTried && !trial.value.isWanted) return pending(`${name} to finish trying another config`);
  const places = new Set(step.args.places);
  const left = config.value.differences.filter(({ place }) => place !== undefined && places.has(place));
  if (left.length > 0) return hasChangedConfig(node, before) ? revertedFailure(name) : due(`${name} to move to ${to}`);
  const missing = checkNodeHealthy(step, node);
  if (missing !== undefined) return missing;
  const hasAddress = addressesOf(node)?.includes(to) === true;
  if (trial.value.isTried)
    return due(hasAddress ? `${name} to keep its new address` : `${name} to have the address ${to}`);
  if (!hasAddress)
    return places.size > 0
      ? pending(`${name} to have the address ${to}`)
      : { kind: 'replan', why: `${name} is back at its old address` };
  const holder = platformAddressSource(node, step.args.from);
  if (holder !== undefined) return due(`${name} to lose ${step.args.from}, which it still gets from ${holder}`);
  if (formerAddress(node) !== undefined) return due(`${name} to reboot with its new address`);
  return checkAddressRegistered(node, to) ?? done(`${name} runs at ${to}, and etcd and Kubernetes report that address`);
}

/** The node's DHCP address: its Kubernetes InternalIP if it holds that, or else the address at which it answers. */
function leasedAddress(node: NodeObservation | undefined): string | undefined {
  if (node?.reached.kind !== 'secure') return undefined;
  const own = addressesOf(node) ?? [];
  return valueOf(node.facts.kubernetesNode)?.internalIps.find((ip) => own.includes(ip)) ?? node.reached.address;
}

/** Returns undefined once Kubernetes and etcd have the node's new address. */
function checkAddressRegistered({ node, facts }: NodeObservation, to: string): Judgement | undefined {
  const registered = valueOf(facts.kubernetesNode);
  if (registered?.internalIps.includes(to) !== true) return pending(`Kubernetes to list ${node} at ${to}`);
  const etcd = valueOf(facts.etcd);
  if (etcd?.kind === 'member' && !etcd.self.peerUrls.some((url) => hostOfUrl(url) === to))
    return pending(
      `etcd to list ${node} at ${to}`,
      'If the config sets `advertisedSubnets` for etcd, the new address must be in one of them.',
    );
  return registered.formerPlace === undefined ? undefined : due(`the record of the move to be removed from ${node}`);
}

async function run(step: MoveStep, context: StepContext, node: OpenNode): Promise<ActionOutcome> {
  const seen = nodeIn(context.observation, node.name);
  const name = nodeNameOf(seen);
  const objects = context.kubernetes?.()?.objects;
  if (seen === undefined || name === undefined || objects === undefined)
    return { kind: 'retry', why: 'the Kubernetes API' };
  if (triesConfig(seen)) return keepTriedConfig(node.name, context, name);
  const [to, bootId] = [step.args.to, valueOf(seen.facts.bootId)];
  if (bootId === undefined) return { kind: 'retry', why: `${node.name} to report its boot id` };
  const places = step.args.places;
  const isAhead =
    to === ''
      ? valueOf(seen.facts.config)?.differences.some(({ place = '' }) => places.includes(place)) !== false
      : addressesOf(seen)?.includes(to) !== true;
  if (isAhead) {
    return tryNetwork(step, context, node, async () => {
      if (to !== '') await refuseAddressInUse(to, context);
      const clearing = await context.clearNode();
      if (clearing.kind === 'retry') return clearing;
      // If an earlier move was not followed by a reboot, the pods still use the address from before that move.
      const address = formerAddress(seen) ?? step.args.from;
      await recordPreviousAddress(objects, name, { address, bootId }, { signal: context.signal });
      return undefined;
    });
  }
  if (platformAddressSource(seen, step.args.from) !== undefined)
    return dropPlatformAddress(step.args, seen, node, context);
  if (formerAddress(seen) === undefined) {
    await recordPreviousAddress(objects, name, undefined, { signal: context.signal });
    context.expireNodes?.();
    return { kind: 'accepted' };
  }
  return drainAndReboot(node, context);
}

/** Refuses an address that is in use. A refused connection also proves that a machine has it. */
async function refuseAddressInUse(address: string, { reach, signal }: StepContext): Promise<void> {
  const state = await reach.portState(address, TALOS_API_PORT, signal);
  if (state !== 'open' && state !== 'refused') return;
  throw new IchorError('refused', `another machine has the address ${address}`, {
    hint: 'Nothing was changed. Set a free address in the cluster file, or give the other machine a different address.',
  });
}
