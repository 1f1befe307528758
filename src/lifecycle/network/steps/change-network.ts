/**
 * Changes a running node's network in try mode. The change is kept only if the node answers, stays healthy and reaches beyond its subnet;
 * otherwise the node reverts by itself. The step also resolves trials left by earlier runs, and applies settings of unknown effect, which may
 * affect the network.
 */
import { hasChangedConfig, triesConfig, triesWantedConfig } from '../../../observe/facts/config-trial.ts';
import { whyChangeMustWait, whyDisruptionMustWait, lacksOnlyKubernetes } from '../../../observe/facts/holds.ts';
import { readLinks } from '../../../observe/facts/identity.ts';
import { readTalosVersion } from '../../../observe/facts/machine.ts';
import { missingEndpoint } from '../../../observe/facts/new-endpoint.ts';
import { nodesInRolloutOrder } from '../../../observe/facts/node-turns.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../../observe/machine-config/diff.ts';
import type { NodeSpec } from '../../../spec/model.ts';
import {
  changeText,
  consentedUnknownChanges,
  networkChanges,
  recordAftereffects,
  withPlannedChanges,
} from '../../config/index.ts';
import { isOnlyControlPlane } from '../../core/step/admissions.ts';
import { admitWithVoters } from '../../core/step/admit-voters.ts';
import { changeNode, renderedConfig, type OpenNode } from '../../core/step/change-node.ts';
import { factDigests, offerConsent, plannedStepIds, wasPlanned, type Draft } from '../../core/step/draft.ts';
import { ESTIMATES_MS } from '../../core/step/estimates.ts';
import { checkNodeHealthy, recoveryArguments, type RecoveryArguments } from '../../core/step/node-back.ts';
import { isRepair, mayRepair, isSentAsRepair } from '../../core/step/repairs.ts';
import { readRunningConfig, TRY_MS, tryConfig } from '../../core/step/send-config.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import {
  defineStep,
  done,
  due,
  GO,
  isPlannedChange,
  pending,
  sends,
  wait,
  type Admission,
  type Judgement,
} from '../../core/step/step-kind.ts';
import type { ConfigChanges, NodeStep, Step } from '../../core/step/step.ts';
import { refuseIfStaged } from '../../core/step/stored-config.ts';
import { leaveAliases, returnToAliases } from '../dropped-aliases.ts';
import { etcdOpenings } from '../etcd-openings.ts';
import { notePathsBeforeFirewall } from '../firewall-test.ts';
import { keepTriedConfig } from '../try-config.ts';
import { FIREWALL } from '../../../talos/settings/rows/network.ts';
import { LATER_NODES_UNCHANGED } from '../../../base/no-change.ts';
import { cannotCutOff } from '../harmless-changes.ts';

type NetworkStep = NodeStep<
  ConfigChanges & RecoveryArguments & { mends?: true; hasUnknown?: true; staysReachable?: true }
>;

export const changeNetwork = defineStep<NetworkStep>({
  kind: 'change-network',
  scope: 'node-and-control-planes',
  reads: ['stage', 'config', 'bootId', 'configTrial', 'etcd', 'kubernetesNode'],
  readsKubernetes: true,
  // Includes time to wait for another node's disruption.
  deadlineMs: 30 * 60_000,
  sendsConfig: 'other',
  traits: ({ args }) => ({
    isRoutine: true,
    mayBreakAddons: true,
    sends: args.places,
    repairs: args.mends === true,
    outage: 'interrupt',
    staysReachable: args.staysReachable === true,
    affectsTraffic: true,
  }),
  outcome: (step) =>
    isLeftOver(step)
      ? { does: ['keep or revert its try-mode config'], finished: 'left try mode' }
      : {
          does: [`try the new ${step.args.hasUnknown ? '' : 'network '}config`, 'keep it if the node stays reachable'],
          settings: step.args.changes,
          finished: 'SETTINGS changed, still reachable',
          unavailable: false,
        },
  describe: (step) =>
    isLeftOver(step)
      ? `keep or revert the try-mode config of ${step.node}`
      : `change the ${subjectOf(step)} of ${step.node}: ${step.args.changes.join(', ')}`,
  judge,
  action: {
    admit,
    run: (step, context) => changeNode(step, context, (node) => run(step, context, node), { goesAway: true }),
  },
  afterwards: returnToAliases,
});

/** Changes one node at a time regardless of the limits, each only after the previous one is healthy. */
export function planNetworkChanges(draft: Draft): void {
  const { cluster, observation } = draft.input;
  const endpoint = missingEndpoint(cluster, observation);

  // The API server restarts for a VIP that becomes the endpoint. So the VIP is not optional, and its step demands the consent before that.
  const isVipNeeded = endpoint !== undefined && cluster.endpoint.host === cluster.network.vip;
  let last: string | undefined;

  for (const node of nodesInRolloutOrder(cluster, observation)) {
    const observed = nodeIn(observation, node.name);
    if (observed === undefined || draft.barred.has(node.name) || wasPlanned(draft, `move-node/${node.name}`)) continue;

    const isTrying = triesConfig(observed);
    const isFree = whyDisruptionMustWait(cluster, observation, node.name) === undefined;
    const isAllowed = whyChangeMustWait(cluster, observation, node.name) === undefined;
    const mayTry = (): boolean =>
      !isOnlyControlPlane(cluster, node) || isVipNeeded || offerConsent(draft, 'interrupt', node.name, trialLoss(node));
    const isHarmless = cannotCutOff(cluster, node, observed, networkChanges(observed));
    const known = networkChanges(observed).filter(
      (difference) =>
        endpoint?.holds(difference) !== true &&
        !isPlannedChange(draft, node.name, difference) &&
        (mayRepair(observed, difference)
          ? isAllowed
          : (isFree || (isAllowed && lacksOnlyKubernetes(cluster, observation))) && (isHarmless || mayTry())),
    );
    const differences = [...known, ...(isFree ? consentedUnknownChanges(draft, observed, mayTry) : [])];
    const change = orOpenings(draft, { node, observed, differences, after: last });
    if (!isTrying && change.differences.length === 0) continue;

    planNode(draft, isTrying ? { ...change, differences: [] } : change);
    last = `change-network/${node.name}`;
  }
}

function trialLoss({ name }: NodeSpec): string {
  return `${name} tries a new config. If that cuts it off, the only control plane is unreachable for ${TRY_MS / 60_000} minutes`;
}

interface PendingNetworkChange {
  readonly node: NodeSpec;
  readonly observed: NodeObservation;
  /** The changes to send. Empty if the node is already running a config in try mode. */
  readonly differences: readonly ConfigDifference[];
  readonly after: string | undefined;
  /** The changes only open the firewall to etcd's peers, so they cannot take the node down. */
  readonly onlyOpens?: true;
}

/** A node whose changes all have to wait still gets those that may repair etcd. */
function orOpenings(draft: Draft, change: PendingNetworkChange): PendingNetworkChange {
  const { cluster, observation } = draft.input;
  const { node, observed, differences } = change;
  if (differences.length > 0 || triesConfig(observed)) return change;
  if (whyChangeMustWait(cluster, observation, node.name) !== undefined) return change;
  return { ...change, differences: etcdOpenings(draft, node, observed), onlyOpens: true };
}

function planNode(draft: Draft, { node, observed, differences, after, onlyOpens }: PendingNetworkChange): void {
  const isLeftOver = differences.length === 0;
  changeNetwork.add(draft, {
    node: node.name,
    args: {
      changes: differences.map(changeText),
      places: differences.flatMap(({ place }) => place ?? []),
      ...recoveryArguments(draft.input.cluster, node, observed),
      ...((onlyOpens === true || differences.some((one) => isSentAsRepair(draft.input, observed, one))) && {
        mends: true,
      }),
      ...(differences.some(({ effect }) => effect?.kind === 'unknown') && { hasUnknown: true }),
      ...(!isLeftOver && cannotCutOff(draft.input.cluster, node, observed, differences) && { staysReachable: true }),
    },
    because: isLeftOver
      ? 'it runs a config in try mode, and will revert it automatically'
      : 'its running config differs from the file',
    // A trial that is already running disturbs nothing more.
    impact: isLeftOver || onlyOpens === true ? 'live' : 'network',
    preconditions: ['every control plane is a healthy etcd member', 'the node has no other staged config'],
    facts: factDigests(draft, observed, ['config']),
    waitsFor: plannedStepIds(draft, after === undefined ? [] : [after]),
    waitingFor: `${node.name} to be healthy with its new ${differences.some(({ effect }) => effect?.kind === 'unknown') ? 'config' : 'network'}`,
    estimateMs: ESTIMATES_MS.restart,
  });
}

function subjectOf({ args }: Step): 'config' | 'network' {
  return 'hasUnknown' in args ? 'config' : 'network';
}

function isLeftOver(step: NetworkStep): boolean {
  return step.args.places.length === 0;
}

function judge(step: NetworkStep, observation: Observation, before?: Observation): Judgement {
  const name = step.node;
  const node = nodeIn(observation, name);
  if (node?.reached.kind !== 'secure')
    return pending(
      `${name} to answer`,
      `The node reverts to its previous ${subjectOf(step)} ${TRY_MS / 60_000} minutes after the change.`,
    );

  const { config, configTrial: trial } = node.facts;
  if (config.kind === 'unread') return pending(`the config of ${name} (${config.why})`);
  if (trial.kind === 'unread') return pending(`${name} to report whether its config is in try mode (${trial.why})`);
  if (trial.value.isTried && !trial.value.isWanted) return pending(`${name} to finish trying another config`);

  const places = new Set(step.args.places);
  const left = config.value.differences.filter(({ place }) => place !== undefined && places.has(place));
  if (left.length > 0)
    return hasChangedConfig(node, before)
      ? revertedFailure(name, subjectOf(step))
      : due(`${name} to take ${left.map(changeText).join(', ')}`);

  if (!trial.value.isTried && isLeftOver(step)) return { kind: 'replan', why: `${name} is no longer in try mode` };

  const missing = isRepair(step) ? undefined : checkNodeHealthy(step, node);
  if (missing !== undefined) return missing;
  if (trial.value.isTried) return due(`${name} to keep its new ${subjectOf(step)}`);

  return done(
    `${name} answers${isRepair(step) ? '' : ' and is healthy'}; ${step.args.hasUnknown ? 'applied, with no report of its effect' : 'applied'}: ${step.args.changes.join(', ')}`,
  );
}

export function revertedFailure(name: string, subject = 'network'): Judgement & { readonly kind: 'failed' } {
  return {
    kind: 'failed',
    code: 'failed',
    message: `${name} reverted to its previous ${subject}`,
    saysLastWait: true,
    hint: `Correct the ${subject} of ${name} in the file, and run this again. ${LATER_NODES_UNCHANGED}`,
  };
}

/** Admits the step once the node and all control planes are healthy, and no foreign config is in try mode on the node. */
export function admit(step: NodeStep<RecoveryArguments>, observation: Observation): Admission {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure') return wait(`${step.node} to answer`);
  if (triesConfig(node) && !triesWantedConfig(node)) return wait(`${node.node} to finish trying another config`);
  if (isRepair(step)) return GO;

  const missing = checkNodeHealthy(step, node);
  if (missing?.kind === 'pending') return wait(missing.waitingFor);

  return admitWithVoters(step, observation);
}

async function run(step: NetworkStep, context: StepContext, node: OpenNode): Promise<ActionOutcome> {
  const seen = nodeIn(context.observation, node.name);
  const nodeName = isRepair(step) ? undefined : nodeNameOf(seen);
  if (triesConfig(seen)) return keepTriedConfig(node.name, context, { nodeName, staysInPlace: true });

  const { differences = [] } = (seen && valueOf(seen.facts.config)) ?? {};
  if (nodeName !== undefined && differences.some((one) => FIREWALL.has(one) && sends(step, one)))
    await notePathsBeforeFirewall(node.name, context);
  return tryNetwork(step, context, node);
}

interface TrialHooks {
  /** Does the final preparation after all checks pass. If it returns an outcome, the config is not sent. */
  readonly lead?: () => Promise<ActionOutcome | undefined>;
  /** Derives the config to try from the planned one. */
  readonly variant?: (config: string) => Promise<string>;
}

export async function tryNetwork(
  step: Step,
  context: StepContext,
  node: OpenNode,
  { lead, variant }: TrialHooks = {},
): Promise<ActionOutcome> {
  const wanted = renderedConfig(context, node.name);
  const running = await readRunningConfig(node);
  const talos = await readTalosVersion(node.session, node.options);
  await refuseIfStaged(node, { running, wanted, talos });
  const links = await readLinks(node.session, node.options);
  const config = withPlannedChanges(running, step, { wanted, talos, digest: context.digest, links });
  if (config === running) return { kind: 'retry', why: `${node.name} to show its new ${subjectOf(step)}` };

  const blocker = await lead?.();
  if (blocker !== undefined) return blocker;

  context.report(
    `${node.name} tries its new ${subjectOf(step)}. Unless Ichor confirms it, the node reverts in ${TRY_MS / 60_000} minutes`,
  );

  if (step.kind === changeNetwork.kind) {
    await recordAftereffects(step, context);
    await leaveAliases(step, context, node, { running, next: config });
  }

  await tryConfig(node, (await variant?.(config)) ?? config);
  return { kind: 'accepted' };
}

export function nodeNameOf(node: NodeObservation | undefined): string | undefined {
  return node === undefined ? undefined : valueOf(node.facts.kubernetesNode)?.name;
}
