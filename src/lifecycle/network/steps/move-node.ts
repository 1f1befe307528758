/**
 * Changes a running node's address: drains it, applies the new network in try mode, keeps it if healthy, and reboots. The reboot is needed
 * because the CNI and other host-network pods keep the address that they started with. A member of a larger etcd holds its old address too,
 * until that reboot (`observe/machine-config/handover.ts`).
 */
import { IchorError } from '../../../base/errors.ts';
import { completeMove, recordPreviousAddress } from '../../../kubernetes/moved-node.ts';
import { hasChangedConfig, triesConfig } from '../../../observe/facts/config-trial.ts';
import { whyChangeMustWait, whyClusterNotReady } from '../../../observe/facts/holds.ts';
import {
  addressesOf,
  formerAddress,
  handoverOf,
  movesOf,
  platformAddressSource,
  SUBNETS,
  type NodeMove,
} from '../../../observe/facts/node-moves.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import { canonicalConfig } from '../../../observe/machine-config/canonical.ts';
import type { ConfigDifference } from '../../../observe/machine-config/diff.ts';
import { hostOfUrl, isInside } from '../../../spec/ip.ts';
import { TALOS_API_PORT } from '../../../talos-api/port.ts';
import { changeText, isSendable, networkChanges, storeForBoot } from '../../config/index.ts';
import { admitWithVoters } from '../../core/step/admit-voters.ts';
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
import { readRunningConfig, sendConfig, TRY_MS } from '../../core/step/send-config.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import {
  defineStep,
  done,
  due,
  pending,
  type Judgement,
  type Obstacle,
  type ObstacleContext,
} from '../../core/step/step-kind.ts';
import type { ConfigChanges, NodeStep, Texts } from '../../core/step/step.ts';
import { handoverConfig, hasEtcdPeers, isAnnounced, nextBootConfig } from '../hand-over.ts';
import { dropPlatformAddress } from '../platform-address.ts';
import { keepTriedConfig } from '../try-config.ts';
import { admit, nodeNameOf, tryNetwork, revertedFailure } from './change-network.ts';
import { completesControlPlane } from '../../core/step/later-rounds.ts';
import { isTalosError } from '../../../talos-api/errors.ts';
import { bootText, type BootChanges } from '../shared-reboot.ts';
import { LATER_NODES_UNCHANGED, NOTHING_CHANGED } from '../../../base/no-change.ts';
import { stopAdvertising } from '../advertised-address.ts';

type MoveStep = NodeStep<ConfigChanges & BootChanges & RecoveryArguments & { from: string; to: string }>;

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
  traits: ({ args }) => ({
    lasts: 'the node moves to another address',
    sends: [...args.places, ...(args.bootPlaces ?? [])],
    outage: 'move',
    affectsTraffic: true,
    mayBreakAddons: args.bootPlaces !== undefined,
  }),
  outcome: (step) => ({
    goal: 'move NODES',
    next: 'ichor talosconfig',
    does: ['drain', `move from ${step.args.from} to ${step.args.to || FROM_DHCP}`, 'reboot'],
    settings: step.args.bootChanges,
  }),
  describe: (step) =>
    `move ${step.node} from ${step.args.from} to ${step.args.to || FROM_DHCP}, with a reboot${bootText(step.args)}`,
  obstacles,
  judge,
  action: {
    settleMs: 10_000,
    admit: (step, observation) =>
      triesHandover(step, nodeIn(observation, step.node))
        ? admitWithVoters(step, observation)
        : admit(step, observation),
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
      : `it runs at ${from}, but the file specifies ${to ?? 'dhcp'}`,
    impact: 'reboot',
    preconditions: [
      'every control plane is a healthy etcd member',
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
    (difference) => SUBNETS.has(difference) && difference.effect?.kind !== 'network' && isSendable(difference, config),
  );
}

function judge(step: MoveStep, observation: Observation, before?: Observation, accepted = 0): Judgement {
  const name = step.node;
  const node = nodeIn(observation, name);
  const to = step.args.to || leasedAddress(node) || FROM_DHCP;
  if (node?.reached.kind === 'maintenance') return cameUpWithoutConfig(name);
  if (node?.reached.kind !== 'secure')
    return pending(
      `${name} to answer`,
      `If the node cannot be reached at ${to}, it reverts to its previous address ${TRY_MS / 60_000} minutes after the change.`,
    );

  const { config, configTrial: trial } = node.facts;
  if (config.kind === 'unread') return pending(`the config of ${name} (${config.why})`);
  if (trial.kind === 'unread') return pending(`${name} to report whether its config is in try mode (${trial.why})`);
  if (triesHandover(step, node)) return due(`${name} to keep its new address`);
  if (trial.value.isTried && !trial.value.isWanted) return pending(`${name} to finish trying another config`);

  const places = new Set(step.args.places);
  const left = config.value.differences.filter(({ place }) => place !== undefined && places.has(place));
  if (left.length > 0) {
    const wasOfEarlierRun = accepted === 0 && triesHandover(step, before && nodeIn(before, name));
    return hasChangedConfig(node, before) && !wasOfEarlierRun
      ? failedMove(step, node)
      : due(`${name} to move to ${to}`);
  }

  const missing = checkNodeHealthy(step, node);
  if (missing !== undefined) return missing;

  const hasAddress = addressesOf(node)?.includes(to) === true;
  if (trial.value.isTried)
    return due(hasAddress ? `${name} to keep its new address` : `${name} to have the address ${to}`);
  if (!hasAddress)
    return places.size > 0
      ? pending(`${name} to have the address ${to}`)
      : { kind: 'replan', why: `${name} reverted to its previous address` };

  const holder = platformAddressSource(node, step.args.from);
  if (holder !== undefined) return due(`${name} to lose ${step.args.from}, which it still gets from ${holder}`);
  if (formerAddress(node, step.args.to) !== undefined) return due(`${name} to reboot with its new address`);

  return judgeArrival(node, to);
}

function triesHandover({ args }: MoveStep, node: NodeObservation | undefined): boolean {
  const handover = node && handoverOf(node);
  return handover?.to === args.to && !handover.isKept && !handover.isOffline;
}

function failedMove({ node: name, args: { to } }: MoveStep, { facts }: NodeObservation): Judgement {
  const failure = revertedFailure(name);
  if (to === '' || valueOf(facts.addresses)?.some((cidr) => isInside(to, cidr)) !== false) return failure;
  return {
    ...failure,
    hint: `Check the network of ${name} in the file, and the route to ${to}. If that network exists only at another location, \`ichor plan\` shows how to store it for the next boot instead. ${LATER_NODES_UNCHANGED}`,
  };
}

/** The node's DHCP address: its Kubernetes InternalIP if it holds that, or else the address at which it answers. */
export function leasedAddress(node: NodeObservation | undefined): string | undefined {
  if (node?.reached.kind !== 'secure') return undefined;
  const own = addressesOf(node) ?? [];
  return valueOf(node.facts.kubernetesNode)?.internalIps.find((ip) => own.includes(ip)) ?? node.reached.address;
}

/** Done once Kubernetes and etcd have the node's new address, and the record of the move is gone. */
export function judgeArrival({ node, facts }: NodeObservation, to: string): Judgement {
  const registered = valueOf(facts.kubernetesNode);
  if (registered?.internalIps.includes(to) !== true) return pending(`Kubernetes to list ${node} at ${to}`);

  const etcd = valueOf(facts.etcd);
  if (etcd?.kind === 'member' && !etcd.self.peerUrls.some((url) => hostOfUrl(url) === to))
    return pending(
      `etcd to list ${node} at ${to}`,
      'If the config sets `advertisedSubnets` for etcd, the new address must be in one of them.',
    );

  return registered.formerPlace === undefined
    ? done(`moved to ${to}`)
    : due(`the record of the move to be removed from ${node}`);
}

async function run(step: MoveStep, context: StepContext, node: OpenNode): Promise<ActionOutcome> {
  const seen = nodeIn(context.observation, node.name);
  const name = nodeNameOf(seen);
  const objects = context.kubernetes?.()?.objects;
  if (seen === undefined || name === undefined || objects === undefined)
    return { kind: 'retry', why: 'the Kubernetes API' };

  const trial = sending(step, step.args.places);
  if (triesHandover(step, seen)) return keepHandover(trial, seen, node, context);
  if (triesConfig(seen)) return keepTriedConfig(node.name, context, { nodeName: name });

  const to = step.args.to;
  const bootId = valueOf(seen.facts.bootId);
  if (bootId === undefined) return { kind: 'retry', why: `${node.name} to report its boot id` };

  const places = step.args.places;
  const isAhead =
    to === ''
      ? valueOf(seen.facts.config)?.differences.some(({ place = '' }) => places.includes(place)) !== false
      : addressesOf(seen)?.includes(to) !== true;
  if (isAhead) {
    const lead = async (): Promise<ActionOutcome | undefined> => {
      const [taken] = await obstacles(step, context);
      if (taken !== undefined)
        throw new IchorError('refused', taken.message, { hint: `${NOTHING_CHANGED} ${taken.hint}` });

      const clearing = await context.clearNode();
      if (clearing.kind === 'retry') return clearing;

      // If an earlier move was not followed by a reboot, the pods still use the address from before that move.
      const address = formerAddress(seen) ?? step.args.from;
      await recordPreviousAddress(objects, name, { address, bootId }, { signal: context.signal });
      return undefined;
    };
    const handover = { from: step.args.from, to, isOffline: false };
    const variant = (base: string): Promise<string> => handoverConfig({ base, handover, seen }, node, context);

    return tryNetwork(trial, context, node, hasEtcdPeers(seen) ? { lead, variant } : { lead });
  }

  const source = platformAddressSource(seen, step.args.from);
  // A new address from cloud-init restarts the VM.
  if (source === 'cloud-init') await storeBootChanges(step, seen, node, context);
  if (source !== undefined) return dropPlatformAddress(step.args, seen, node, context);
  if (formerAddress(seen, to) === undefined) {
    if (!(await stopAdvertising(step, node, objects, context)))
      return { kind: 'retry', why: `the API server of ${node.name} to advertise its new address` };

    await completeMove(objects, name, { signal: context.signal });
    context.expireNodes?.();
    return { kind: 'accepted' };
  }

  await storeBootChanges(step, seen, node, context);
  return drainAndReboot(node, context);
}

/** The step as one that sends only these settings. A trial cannot have those that need a boot. */
function sending(step: MoveStep, places: Texts): MoveStep {
  return { ...step, args: { ...step.args, places, bootPlaces: [] } };
}

/** Stages the settings that share the reboot. If the node refuses them, it still finishes its move, and the next round reports that. */
async function storeBootChanges(
  step: MoveStep,
  seen: NodeObservation,
  node: OpenNode,
  context: StepContext,
): Promise<void> {
  if (step.args.bootPlaces === undefined) return;

  const boot = sending(step, step.args.bootPlaces);
  try {
    // During a handover the running config is temporary, and the one for the next boot is staged already.
    if (handoverOf(seen) === undefined) await storeForBoot(boot, context, node);
    else await sendConfig(node, await nextBootConfig(boot, node, context), 'staged');
  } catch (reason) {
    if (!(reason instanceof IchorError) || isTalosError(reason)) throw reason;
    context.report(`${node.name} reboots without its other config changes (${reason.message})`);
  }
}

/** The node still works through its old address, so the new one is tested by itself. */
async function keepHandover(
  step: MoveStep,
  seen: NodeObservation,
  node: OpenNode,
  context: StepContext,
): Promise<ActionOutcome> {
  const { reach, signal } = context;
  const { name } = node;
  const { from, to } = step.args;
  const handover = { from, to, isOffline: false };
  const base = await nextBootConfig(step, node, context);
  const expected = await handoverConfig({ base, handover, seen }, node, context);
  if (canonicalConfig(await readRunningConfig(node)) !== canonicalConfig(expected))
    return { kind: 'retry', why: `${name} to finish trying another config` };

  if (to !== '') {
    const isDirect = seen.reached.kind === 'secure' && seen.reached.via === undefined;
    if (isDirect && (await reach.portState(to, TALOS_API_PORT, signal)) !== 'open')
      return { kind: 'retry', why: `${name} to answer at ${to}` };
    if (!(await reach.isReachedByPeer(name, to, signal)))
      return { kind: 'retry', why: `another control plane to reach ${name} at ${to}` };
  }

  if (!isAnnounced(seen, handover)) return { kind: 'retry', why: `etcd to list ${name} at ${to || FROM_DHCP}` };

  return keepTriedConfig(name, context, { nodeName: nodeNameOf(seen), nextBoot: base });
}

/** Finds a machine that has the new address. A refused connection also proves that one has it. */
async function obstacles(
  { node, args: { to } }: MoveStep,
  context: Omit<ObstacleContext, 'steps'>,
): Promise<readonly Obstacle[]> {
  const { observation, reach, signal } = context;
  const seen = nodeIn(observation, node);
  if (to === '' || seen === undefined || addressesOf(seen)?.includes(to) === true) return [];

  const state = await reach.portState(to, TALOS_API_PORT, signal);
  if (state !== 'open' && state !== 'refused') return [];

  return [
    {
      message: `another machine has the address ${to}, to which ${node} would move`,
      hint: 'Set a free address in the cluster file, or give the other machine a different address.',
    },
  ];
}
