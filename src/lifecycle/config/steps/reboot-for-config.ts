/**
 * With consent, stages changes that need a boot and then reboots the node. The reboot is never left to Talos, which up to 1.13 would abort
 * whatever the node is doing.
 */
import { hasRebooted } from '../../../observe/facts/boot-id.ts';
import { whyChangeMustWait, whyClusterNotReady } from '../../../observe/facts/holds.ts';
import { readLinks } from '../../../observe/facts/identity.ts';
import { readTalosVersion } from '../../../observe/facts/machine.ts';
import { etcdText, isVoter } from '../../../observe/facts/node-state.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import { canonicalConfig } from '../../../observe/machine-config/canonical.ts';
import type { ConfigDifference } from '../../../observe/machine-config/diff.ts';
import { isEtcdSubnetChange } from '../../../observe/machine-config/etcd-subnets.ts';
import { hostOfUrl, passesSubnetFilter } from '../../../spec/ip.ts';
import type { NodeSpec } from '../../../spec/model.ts';
import { readStoredMachineConfig } from '../../../talos-api/resources/machine-config.ts';
import { configValues } from '../../../talos/config-values.ts';
import { effectiveConfig } from '../../../talos/effective/effective-config.ts';
import { changeNode, renderedConfig, type OpenNode } from '../../core/step/change-node.ts';
import { drainAndReboot, sendPower } from '../../core/step/node-power.ts';
import { readRunningConfig, sendConfig } from '../../core/step/send-config.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import { refuseIfStaged } from '../../core/step/stored-config.ts';
import { admitWithVoters } from '../../core/step/admit-voters.ts';
import { withPlannedChanges } from '../planned-changes.ts';
import { changePhrase, changesWithReboot, changeText } from '../config-differences.ts';
import { configOf, factDigests, offerConsent, wasPlanned, type Draft } from '../../core/step/draft.ts';
import { ESTIMATES_MS } from '../../core/step/estimates.ts';
import {
  checkNodeHealthy,
  cameUpWithoutConfig,
  recoveryArguments,
  type RecoveryArguments,
} from '../../core/step/node-back.ts';
import { isRepair, acceptsConfigChanges, clusterAcceptsWrites, isSentAsRepair } from '../../core/step/repairs.ts';
import {
  defineStep,
  done,
  due,
  GO,
  isPlannedChange,
  pending,
  traitsOf,
  wait,
  type Admission,
  type Judgement,
} from '../../core/step/step-kind.ts';
import type { ConfigChanges, NodeStep, Step, Texts } from '../../core/step/step.ts';
import { completesControlPlane } from '../../core/step/later-rounds.ts';
import { asWritten } from '../../../observe/machine-config/as-written.ts';
import { missingFiles } from '../component-settings.ts';
import { reservationObstacles } from '../kubelet-reservations.ts';
import { lastingArgument } from '../lasting-changes.ts';
import { changesLeftToReboot } from '../one-outage.ts';

type RebootStep = NodeStep<
  ConfigChanges &
    RecoveryArguments & {
      peerSubnets?: Texts;
      mends?: true;
      lasts?: string;
      wasVoter?: boolean;
      drain?: boolean;
      changesApiServer?: true;
    }
>;

export const rebootForConfig = defineStep<RebootStep>({
  kind: 'reboot-for-config',
  scope: 'node-and-control-planes',
  reads: ['stage', 'config', 'bootId', 'etcd', 'kubernetesNode'],
  readsKubernetes: true,
  // Allows a few minutes to stop pods, ten for server firmware, and time to wait for another node's disruption.
  deadlineMs: 45 * 60_000,
  obstacles: reservationObstacles,
  sendsConfig: 'other',
  traits: ({ args }) => ({
    mayBreakAddons: true,
    isRevertible: true,
    lasts: args.lasts,
    sends: args.places,
    needsComponents: ['etcd', 'kubelet', ...(args.changesApiServer === true ? ['kube-apiserver'] : [])],
    repairs: args.mends === true,
    drains: args.drain !== false,
  }),
  outcome: ({ args }) => ({
    does: args.drain === false ? ['reboot'] : ['drain', 'reboot'],
    settings: args.changes,
    finished: 'SETTINGS changed, rebooted',
  }),
  describe: (step) => `reboot ${step.node} with a changed config: ${step.args.changes.join(', ')}`,
  judge,
  action: {
    settleMs: 30_000,
    admit,
    run: (step, context) => changeNode(step, context, (node) => run(step, context, node), { goesAway: true }),
  },
});

interface OtherReboots {
  /** The nodes whose Talos version this run changes, in whatever stage. */
  readonly lastTalos?: ReadonlyMap<string, string>;
  /** The result of `rebootedAnyway`. */
  readonly rebooted?: readonly string[];
}

export function planConfigReboots(draft: Draft, { lastTalos, rebooted = [] }: OtherReboots = {}): void {
  const { cluster, observation } = draft.input;
  for (const node of cluster.nodes) {
    const observed = nodeIn(observation, node.name);
    if (observed === undefined || draft.barred.has(node.name)) continue;
    if (whyChangeMustWait(cluster, observation, node.name) !== undefined) continue;

    // The upgrade's reboot applies these changes.
    if (wasPlanned(draft, `upgrade/${node.name}`)) continue;

    const differences = changesWithReboot(observed).filter(
      (difference) => !isPlannedChange(draft, node.name, difference),
    );
    const isRepair = differences.some((difference) => isSentAsRepair(draft.input, observed, difference));
    const shouldReboot = isRepair || (differences.length > 0 && whyClusterNotReady(cluster, observation) === undefined);
    const rebootsLater = differences.length > 0 && completesControlPlane(draft);
    if (!isRepair && waitsForUpgradeReboot(draft, observed, lastTalos)) continue;

    const isAllowed =
      (shouldReboot || rebootsLater) &&
      (rebooted.includes(node.name) ||
        sharesReboot(draft, node.name, differences) ||
        requestRebootConsent(draft, node.name, differences));
    if (!shouldReboot || !isAllowed) continue;

    const carried = changesLeftToReboot(draft, node, observed);
    planNode(draft, { node, observed, differences: [...differences, ...carried], isRepair });
  }
}

/**
 * True if the changes need no consent of their own, because the step reboots their node anyway and a person sees them in its plan. A saved plan
 * must have shown them. A consent that was given all the same is still listed.
 */
export function mayShareReboot(
  { input }: Draft,
  { id, node }: Pick<Step, 'id' | 'node'>,
  differences: readonly ConfigDifference[],
): boolean {
  const { isUnattended, reviewedSends, confirmed } = input;
  if (confirmed?.has(`reboot:${node}`) === true) return false;
  if (reviewedSends === undefined) return isUnattended !== true;
  return differences.every(({ place = '' }) => reviewedSends.get(id)?.includes(place) === true);
}

/** The nodes of a finished draft whose settings wait for a consent, although another step reboots them. They get their own reboot without it. */
export function rebootedAnyway(draft: Draft): readonly string[] {
  return draft.steps.flatMap((step) => {
    const seen = traitsOf(step).rebootsAlone === true ? nodeIn(draft.input.observation, step.node ?? '') : undefined;
    if (seen === undefined || traitsOf(step).isOnlyShown === true) return [];
    const { node } = seen;
    const left = changesWithReboot(seen).filter((difference) => !isPlannedChange(draft, node, difference));
    return left.length > 0 && mayShareReboot(draft, { id: `reboot-for-config/${node}`, node }, left) ? node : [];
  });
}

/** A move or a rename that can take these changes along. New subnets of etcd need the wait of their own step. */
function sharesReboot(draft: Draft, node: string, differences: readonly ConfigDifference[]): boolean {
  const host = rebootingStepOf(draft.steps, node);
  return host !== undefined && !differences.some(isEtcdSubnetChange) && mayShareReboot(draft, host, differences);
}

export function rebootingStepOf(steps: readonly Step[], node: string): Step | undefined {
  return steps.find(
    (step) => step.node === node && step.impact === 'reboot' && ['move-node', 'rename-node'].includes(step.kind),
  );
}

/** True if a later stage of the run upgrades the node, and its reboot applies the changes. A file comes at once, since Kubernetes may read it. */
export function waitsForUpgradeReboot(
  draft: Draft,
  observed: NodeObservation,
  lastTalos: ReadonlyMap<string, string> | undefined,
): boolean {
  const { isUnattended, reviewedSends, confirmed } = draft.input;
  if (lastTalos?.has(observed.node) !== true || isUnattended === true || reviewedSends !== undefined) return false;
  return confirmed?.has(`reboot:${observed.node}`) !== true && missingFiles(draft, observed).length === 0;
}

export function requestRebootConsent(draft: Draft, node: string, differences: readonly ConfigDifference[]): boolean {
  const changes = differences.flatMap((one) => asWritten(draft.input.cluster, node, one)).map(changePhrase);
  return offerConsent(draft, 'reboot', node, `${node} reboots for ${changes.join(', ')}`);
}

interface PendingReboot {
  readonly node: NodeSpec;
  readonly observed: NodeObservation;
  readonly differences: readonly ConfigDifference[];
  readonly isRepair: boolean;
}

function planNode(draft: Draft, { node, observed, differences, isRepair }: PendingReboot): void {
  rebootForConfig.add(draft, {
    node: node.name,
    args: {
      changes: differences.map(changeText),
      places: differences.flatMap(({ place }) => place ?? []),
      ...(differences.some(isEtcdSubnetChange) && {
        peerSubnets: effectiveConfig(configValues(configOf(draft, node.name)) ?? []).etcdSubnets,
      }),
      ...(differences.some(({ effect }) => effect?.kind === 'restart') && { changesApiServer: true }),
      ...lastingArgument(draft, observed, differences),
      ...recoveryArguments(draft.input.cluster, node, observed),
      ...(isRepair && {
        mends: true,
        wasVoter: isVoter(observed),
        drain: clusterAcceptsWrites(draft.input.observation),
      }),
    },
    because: 'its running config differs from the file, and only a reboot applies it',
    impact: 'reboot',
    preconditions: ['every control plane is a healthy etcd member', 'the node accepts the config in a dry run'],
    facts: factDigests(draft, observed, ['config']),
    waitingFor: `${node.name} to come back with its new config`,
    estimateMs: node.proxmox === undefined ? ESTIMATES_MS.rebootMetal : ESTIMATES_MS.rebootVirtual,
  });
}

function judge(step: RebootStep, observation: Observation, before?: Observation): Judgement {
  const name = step.node;
  const node = nodeIn(observation, name);
  if (node?.reached.kind === 'maintenance') return cameUpWithoutConfig(name);
  if (node?.reached.kind !== 'secure')
    return pending(`${name} to answer again`, 'The console of the machine shows the progress.');

  const stage = valueOf(node.facts.stage);
  if (isRepair(step) ? !acceptsConfigChanges(node) : stage?.stage !== 'running')
    return pending(`${name} to finish ${stage?.stage ?? 'booting'}`);

  const { config } = node.facts;
  if (config.kind === 'unread') return pending(`the config of ${name} (${config.why})`);

  const places = new Set(step.args.places);
  const left = config.value.differences.filter(({ place }) => place !== undefined && places.has(place));
  if (left.length > 0)
    return hasRebooted(node, before)
      ? {
          kind: 'failed',
          code: 'failed',
          message: `${name} rebooted and still runs its previous config`,
          hint: 'Somebody may have sent the node another config meanwhile. `ichor plan` shows what differs.',
        }
      : due(`${name} to reboot with its new config`);

  const missing =
    (isRepair(step) ? checkIsVoter(step, node) : checkNodeHealthy(step, node)) ?? checkPeerAddress(step, node);
  if (missing !== undefined) return missing;

  return done(`rebooted; in effect now: ${step.args.changes.join(', ')}`);
}

/**
 * A repair waits only for the node to be a voter again, since full health may depend on repairing other nodes. The next control plane reboots
 * only after that.
 */
function checkIsVoter(step: RebootStep, node: NodeObservation): Judgement | undefined {
  if (step.args.wasVoter !== true || isVoter(node)) return undefined;
  return pending(`${node.node} to be a healthy etcd member (${etcdText(node)})`);
}

/** Waits for etcd to learn the new peer address; until then the other members dial the old one. */
function checkPeerAddress(step: RebootStep, { node, facts }: NodeObservation): Judgement | undefined {
  const subnets = step.args.peerSubnets ?? [];
  const etcd = valueOf(facts.etcd);
  if (subnets.length === 0 || etcd?.kind !== 'member') return undefined;
  const isKnown = etcd.self.peerUrls.some((url) => passesSubnetFilter(hostOfUrl(url) ?? '', subnets));
  return isKnown ? undefined : pending(`etcd to list ${node} at its address in ${subnets.join(', ')}`);
}

export function admit(step: NodeStep<RecoveryArguments>, observation: Observation): Admission {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure') return wait(`${step.node} to answer`);
  if (isRepair(step) ? !acceptsConfigChanges(node) : valueOf(node.facts.stage)?.stage !== 'running')
    return wait(`${step.node} to be running`);
  if (valueOf(node.facts.bootId) === undefined)
    return wait(`${step.node} to report its boot id, which is needed to detect the reboot`);

  return isRepair(step) ? GO : admitWithVoters(step, observation);
}

async function run(step: RebootStep, context: StepContext, node: OpenNode): Promise<ActionOutcome> {
  await storeForBoot(step, context, node);
  return step.args.drain === false ? sendPower(node, context, { kind: 'reboot' }) : drainAndReboot(node, context);
}

/** Stages the running config plus the step's changes for the next boot. */
export async function storeForBoot(step: Step, context: StepContext, node: OpenNode): Promise<void> {
  const wanted = renderedConfig(context, node.name);
  const running = await readRunningConfig(node);
  const talos = await readTalosVersion(node.session, node.options);
  const links = await readLinks(node.session, node.options);
  const config = withPlannedChanges(running, step, { wanted, talos, digest: context.digest, links });

  // An interrupted run may have staged this config already.
  const stored = (await readStoredMachineConfig(node.session, node.options))?.text ?? running;
  if (canonicalConfig(stored) === canonicalConfig(config)) return;

  await refuseIfStaged(node, { running, wanted, talos });
  await sendConfig(node, config, 'staged');
  context.report(`${node.name} has stored its new config for the next boot`, 'detail');
}
