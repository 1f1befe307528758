/**
 * Applies changed settings to a running node without a reboot, and waits until they are in effect. Never sends changes that need a reboot,
 * alter the network, or cannot apply to a running node.
 */
import { noteManifestsDue } from '../../../kubernetes/due-manifests.ts';
import { whyChangeMustWait, whyClusterNotReady } from '../../../observe/facts/holds.ts';
import { isEndpointChange, isIssuerChange, missingEndpoint } from '../../../observe/facts/new-endpoint.ts';
import { nodesInRolloutOrder } from '../../../observe/facts/node-turns.ts';
import {
  monotonicTime,
  nodeIn,
  valueOf,
  type ConfigObservation,
  type NodeObservation,
  type Observation,
} from '../../../observe/facts/observation.ts';
import { shownName, type ConfigDifference } from '../../../observe/machine-config/diff.ts';
import { isImageOf, affectsTalosManifests } from '../../../observe/machine-config/kubernetes-images.ts';
import { controlPlanes, type NodeSpec } from '../../../spec/model.ts';
import { changeNode, renderedConfig, type OpenNode } from '../../core/step/change-node.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import { deadNodesLeftOut, isSafeBesideDeadNode } from '../dead-nodes.ts';
import { addsOnlyExistingKernelArgs, isInstallerSetting } from '../installer-settings.ts';
import { changeText, isSendable, isRegistrationOnlyTaint } from '../config-differences.ts';
import { factDigests, type Draft, type Sketch } from '../../core/step/draft.ts';
import { ESTIMATES_MS } from '../../core/step/estimates.ts';
import { checkSettingsInEffect } from '../../core/step/read-backs.ts';
import { isRepair, acceptsConfigChanges, clusterAcceptsWrites, isSentAsRepair } from '../../core/step/repairs.ts';
import { judgeRestarts, RESTART_FACTS } from '../../core/step/restarts.ts';
import { failingServices, planServiceWaits } from './service-ready.ts';
import {
  defineStep,
  due,
  faulty,
  GO,
  isPlannedChange,
  pending,
  sends,
  wait,
  type Admission,
  type Judgement,
} from '../../core/step/step-kind.ts';
import type { ConfigChanges, NodeStep, Texts } from '../../core/step/step.ts';
import { mayChangeManifests, needsManifestSync } from './sync-manifests.ts';
import type { LaggingComponent } from '../../../observe/facts/not-in-effect.ts';
import { reservationObstacles } from '../kubelet-reservations.ts';
import { aftereffectsAt, type Restart } from '../aftereffects.ts';
import { upgradeAwaitedBy } from '../component-settings.ts';
import { sendPlannedChanges } from '../planned-changes.ts';
import { splitRestarts } from '../split-restarts.ts';
import { restartStuckKubelet } from '../stuck-api-server.ts';
import { confirmingComponent, testOf } from '../../../talos/settings/table.ts';
import { settingLabel } from '../../../talos/settings/setting.ts';
import { KUBELET_DOCUMENT, STATIC_PODS } from '../../../talos/settings/rows/kubelet.ts';
import { TAILSCALE_SERVICE } from '../../../talos/settings/rows/host.ts';
import { correctedImages } from '../corrected-images.ts';
import { lastingArgument, manifestEditsApart, repairsApart } from '../lasting-changes.ts';
import { moveVipAway } from '../../core/step/move-vip.ts';
import { RolloutOrder } from '../rollout-order.ts';
import { OF_CONTROL_PLANE } from '../../../talos/settings/rows/control-plane.ts';
import { checkStaticPods, STATIC_POD_DELAY_MS } from '../own-static-pods.ts';
import { changesLeftToReboot } from '../one-outage.ts';
import { isRewritten, servicesRestartedBy } from '../restarted-services.ts';

export type ChangeStep = NodeStep<
  ConfigChanges & {
    restarts: Texts;
    /** Labels, annotations or taints change. */
    writesNode?: true;
    /** Changes whose effect the node does not report. */
    unreported?: Texts;
    changesManifests?: true;
    goesLast?: true;
    changesEndpoint?: true;
    changesResolver?: true;
    /** The user's own static pods change. */
    changesPods?: true;
    /** The changes restart nothing, and can break pods all the same. */
    affectsPods?: true;
    mends?: true;
    /** Why the changes cannot be reverted. */
    lasts?: string;
    /** The dead nodes that the restart does not wait for. */
    without?: Texts;
  }
>;

export const changeConfig = defineStep<ChangeStep>({
  kind: 'change-config',
  scope: 'node',
  reads: ['stage', 'config', 'bootId', 'kubernetesNode', 'nodeDrift', 'ineffective', ...RESTART_FACTS],
  readsKubernetes: true,
  deadlineMs: 10 * 60_000,
  settles,
  obstacles: reservationObstacles,
  sendsConfig: 'other',
  traits: ({ args, impact }) => ({
    isIndependent: impact === 'live',
    mayBreakAddons: true,
    precedesManifests: args.changesManifests === true,
    followsAllNodes: args.goesLast === true,
    ...((args.changesEndpoint ?? args.changesResolver ?? args.affectsPods) && { affectsTraffic: true }),
    isRoutine: true,
    isRevertible: true,
    lasts: args.lasts,
    sends: args.places,
    needsComponents: args.restarts,
    restartsApiServer: args.restarts.includes('kube-apiserver'),
    ...(args.restarts.includes('etcd') && { restartsEtcd: true, takesNodeDown: true, outage: 'interrupt' }),
    repairs: args.mends === true,
    ...(args.without && { goesOnWithout: args.without }),
  }),
  outcome: ({ args }) => ({
    does: args.restarts.length === 0 ? [] : [`restart ${args.restarts.join(', ')}`],
    settings: args.changes,
    finished: 'SETTINGS changed',
  }),
  describe(step) {
    const services = step.args.restarts;
    const restarts = services.length === 0 ? '' : `, which restarts ${services.join(', ')}`;
    return `change the config of ${step.node}: ${step.args.changes.join(', ')}${restarts}`;
  },
  judge,
  whileWaiting: ({ node, args }, tools, report) => (args.mends ? restartStuckKubelet(node, tools, report) : undefined),
  async beforeRevert({ args }, context, node) {
    // A broken API server has nothing to hand over, and its node must not wait for that.
    const server = nodeIn(context.observation, node.name)?.facts.apiServer;
    if (args.restarts.includes('kube-apiserver') && server && valueOf(server)?.isReady)
      await moveVipAway(node, context);
  },
  action: {
    admit,
    run: (step, context) => changeNode(step, context, (node) => run(step, context, node)),
  },
});

function settles(step: ChangeStep, difference: ConfigDifference, { differences }: ConfigObservation): boolean {
  if (sends(step, difference)) return true;
  // Adding or removing the whole KubeletConfig document also moves the kubelet's image field.
  return (
    isImageOf('kubelet', difference) && differences.some((other) => KUBELET_DOCUMENT.is(other) && sends(step, other))
  );
}

/** Changes the canary first, then each wave: control planes one by one, then workers. A mistake shows up on the first node. */
export function planConfigChanges(draft: Draft): void {
  const { cluster, observation } = draft.input;
  const state: ClusterState = {
    isReady: whyClusterNotReady(cluster, observation) === undefined,
    hasDeadNode: deadNodesLeftOut(draft.input).length > 0,
    endpoint: missingEndpoint(cluster, observation),
  };
  const failing = failingServices(draft, (node, observed) =>
    servicesRestartedBy(
      changesWithoutReboot(observed, () => false),
      node,
      observed,
    ),
  );
  const order = new RolloutOrder(draft);

  for (const node of nodesInRolloutOrder(cluster, observation)) {
    const observed = nodeIn(observation, node.name);
    if (observed === undefined || draft.barred.has(node.name)) continue;
    if (whyChangeMustWait(cluster, observation, node.name) !== undefined) continue;

    const differences = differencesToSend(draft, node, observed, state);
    if (differences.length === 0) continue;

    const serviceWaits = planServiceWaits(draft, failing, { node, differences });
    addChanges(draft, { node, observed, differences, after: order.predecessors(node, serviceWaits) });

    // Two nodes that replace their DNS pods together may leave the cluster without one.
    order.add(node, { goesAlone: state.hasDeadNode || isCompletedBy('restart-dns', observed, differences) });
  }
}

interface ClusterState {
  readonly isReady: boolean;
  /** True if the run leaves out a node that is dead. */
  readonly hasDeadNode: boolean;
  readonly endpoint: ReturnType<typeof missingEndpoint>;
}

/** Returns the node's changes that need no reboot, that are safe in the cluster's state, and that nothing else makes or holds back. */
function differencesToSend(
  draft: Draft,
  node: NodeSpec,
  observed: NodeObservation,
  { isReady, hasDeadNode, endpoint }: ClusterState,
): readonly ConfigDifference[] {
  const isSafeNow = (difference: ConfigDifference): boolean =>
    isReady ||
    isSentAsRepair(draft.input, observed, difference) ||
    (hasDeadNode && isSafeBesideDeadNode(observed, difference)) ||
    (difference.effect?.kind === 'live' && !isRewritten(observed));
  const withReboot = changesLeftToReboot(draft, node, observed);
  const isLeftOut = (difference: ConfigDifference): boolean =>
    withReboot.includes(difference) ||
    isRegistrationOnlyTaint(node.role, difference) ||
    addsOnlyExistingKernelArgs(draft, observed, difference) ||
    endpoint?.holds(difference) === true ||
    upgradeAwaitedBy(draft, observed, difference) !== undefined ||
    isPlannedChange(draft, node.name, difference);

  return [
    ...changesWithoutReboot(observed, (difference) => mayChangeManifests(draft, difference)),
    ...correctedImages(draft, observed),
  ].filter((difference) => isSafeNow(difference) && !isLeftOut(difference));
}

interface PendingChange {
  readonly node: NodeSpec;
  readonly observed: NodeObservation;
  readonly differences: readonly ConfigDifference[];
  readonly after: readonly string[];
}

function addChanges(draft: Draft, whole: PendingChange): void {
  const { node, observed, differences } = whole;
  const ofManifests = manifestEditsApart(draft, observed, differences);
  addChange(draft, { ...whole, differences: differences.filter((difference) => !ofManifests.includes(difference)) });
  if (ofManifests.length === 0) return;

  const edit = { node, observed, differences: ofManifests, after: [`change-config/${node.name}`] };
  changeConfig.add(draft, { ...configChangeSketch(draft, edit), item: 'manifests' });
}

/** The last of these steps has the plain id, for which other steps wait. */
function addChange(draft: Draft, whole: PendingChange): void {
  const change = addRepairs(draft, whole);
  const { early, item, late } = splitRestarts(change.differences, change.observed);
  if (early.length > 0)
    changeConfig.add(draft, { ...configChangeSketch(draft, { ...change, differences: early }), item });
  const after = early.length > 0 ? [`change-config/${change.node.name}/${item}`] : change.after;
  changeConfig.add(draft, configChangeSketch(draft, { ...change, differences: late, after }));
}

/** Adds a step for the repairs, which cannot be taken back, and returns the rest. */
function addRepairs(draft: Draft, change: PendingChange): PendingChange {
  const { node, observed, differences } = change;
  const repairs = repairsApart(draft, observed, differences);
  if (repairs.length === 0 || splitRestarts(repairs, observed).early.length > 0) return change;

  changeConfig.add(draft, { ...configChangeSketch(draft, { ...change, differences: repairs }), item: 'repair' });

  const others = differences.filter((difference) => !repairs.includes(difference));
  return { ...change, differences: others, after: [`change-config/${node.name}/repair`] };
}

export function configChangeSketch(draft: Draft, change: PendingChange): Sketch<ChangeStep> {
  const { node, observed, differences, after } = change;
  const restarts = servicesRestartedBy(differences, node, observed);
  const isSafeRestart =
    restarts.length > 0 && differences.every((difference) => isSafeBesideDeadNode(observed, difference));
  const without = isSafeRestart ? deadNodesLeftOut(draft.input) : [];
  const unreported = differences.filter((difference) => !isConfirmed(node, observed, difference));
  const changesPods = differences.some((difference) => STATIC_PODS.has(difference));

  // The edit waits for whatever its restart would wait for.
  const needsKubelet =
    isCompletedBy('restart-kubelet', observed, differences) &&
    whyClusterNotReady(draft.input.cluster, draft.input.observation) === undefined;

  return {
    node: node.name,
    args: {
      changes: differences.map(shownChange),
      places: differences.flatMap(({ place }) => place ?? []),
      restarts,
      ...(differences.some((difference) => confirmingComponent(difference) === 'node') && { writesNode: true }),
      ...(isCompletedBy('restart-dns', observed, differences) && { changesResolver: true }),
      ...(restarts.length === 0 && mayAffectPods(draft, node, differences) && { affectsPods: true }),
      ...(changesPods && { changesPods }),
      ...(unreported.length > 0 && { unreported: unreported.map(shownChange) }),
      ...(node.role === 'controlplane' &&
        differences.some((difference) => needsManifestSync(draft, difference)) && { changesManifests: true }),
      ...(differences.some((difference) => isEndpointChange(difference) || isIssuerChange(difference)) && {
        changesEndpoint: true,
      }),
      ...(differences.some((difference) => isSentAsRepair(draft.input, observed, difference)) && { mends: true }),
      ...(without.length > 0 && { without }),
      ...lastingArgument(draft, observed, differences),
    },
    because: 'its running config differs from the file',
    impact: restarts.length === 0 && !needsKubelet ? 'live' : 'restart',
    preconditions: ['the node accepts the config in a dry run', 'the node has no other staged config'],
    facts: factDigests(draft, observed, ['config']),
    waitsFor: after,
    waitingFor: `the changes to be in effect on ${node.name}`,
    estimateMs: changeMs(restarts, draft) + (changesPods ? STATIC_POD_DELAY_MS : 0),
  };
}

/** A change that needs no restart also goes out while no pod can be tested. A worker only stores the settings of the control plane. */
function mayAffectPods({ input }: Draft, { role }: NodeSpec, differences: readonly ConfigDifference[]): boolean {
  const own = differences.filter((difference) => role === 'controlplane' || !OF_CONTROL_PLANE.has(difference));

  return clusterAcceptsWrites(input.observation) && own.some((difference) => testOf(difference) !== 'none');
}

function isCompletedBy(kind: Restart, observed: NodeObservation, differences: readonly ConfigDifference[]): boolean {
  const places = differences.map(({ place }) => place);
  return aftereffectsAt(observed, places).some((aftereffect) => aftereffect.kind === kind);
}

/**
 * Returns true if the step observes the change's whole effect. The kernel reports the values that Talos has set, and not those that it has
 * taken back.
 */
function isConfirmed(node: PendingChange['node'], observed: NodeObservation, difference: ConfigDifference): boolean {
  if (aftereffectsAt(observed, [difference.place]).length > 0) return false;
  // Tailscale restarts, and keeps some of its settings all the same.
  if (TAILSCALE_SERVICE.has(difference)) return false;

  const component = confirmingComponent(difference);
  if (component === 'kernel') return difference.change !== 'removed';

  // A worker has no API server that could restart with its settings.
  return component !== undefined || servicesRestartedBy([difference], node, observed).length > 0;
}

function changeMs(restarts: readonly string[], { input }: Draft): number {
  if (restarts.includes('kube-apiserver'))
    return controlPlanes(input.cluster).length > 1 ? ESTIMATES_MS.restartApiServer : ESTIMATES_MS.restartOnlyApiServer;

  return restarts.length === 0 ? ESTIMATES_MS.apply : ESTIMATES_MS.restart;
}

function shownChange(difference: ConfigDifference): string {
  return `${changeText(difference)}${isInstallerSetting(difference) ? ' (stored for its next upgrade)' : ''}`;
}

/** Returns the differences that need neither a reboot nor a network change. Changes to Talos' manifests are included only with consent. */
function changesWithoutReboot(
  observed: NodeObservation,
  takesManifests: (difference: ConfigDifference) => boolean,
): readonly ConfigDifference[] {
  const config = valueOf(observed.facts.config);
  if (config === undefined || !acceptsConfigChanges(observed)) return [];

  return config.differences.filter(
    (difference) =>
      (isSendable(difference, config) && appliesWithoutReboot(difference)) ||
      (affectsTalosManifests(difference) && takesManifests(difference)),
  );
}

function appliesWithoutReboot(difference: ConfigDifference): boolean {
  const { effect } = difference;
  return effect?.kind === 'live' || effect?.kind === 'restart' || isInstallerSetting(difference);
}

/** A list counts as one setting, and so does a setting that two documents share. */
function settingNames(differences: readonly ConfigDifference[]): string {
  return [...new Set(differences.map((difference) => shownName(difference).replace(/\[\d+\]$/, '')))].join(', ');
}

function judge(step: ChangeStep, observation: Observation, before?: Observation): Judgement {
  const name = step.node;
  const node = nodeIn(observation, name);
  if (node?.reached.kind !== 'secure') return pending(`${name} to answer`);

  const { config, notInEffect } = node.facts;
  if (config.kind === 'unread') return pending(`the config of ${name} (${config.why})`);

  const places = new Set(step.args.places);
  const left = config.value.differences.filter(({ place }) => place !== undefined && places.has(place));
  if (left.length > 0) return due(`${name} to take ${settingNames(left)}`);
  if (notInEffect.kind === 'unread')
    return pending(`${name} to report which settings are in effect (${notInEffect.why})`);

  const restarts = step.args.restarts;
  const isFresh = before !== undefined && monotonicTime(observation) - monotonicTime(before) < CONTROLLER_DELAY_MS;
  if (isFresh && (restarts.length > 0 || (step.args.writesNode ?? step.args.changesResolver) === true))
    return pending(`${name} to apply its new config`);

  const own = laggingSettingsOf(step, notInEffect.value, before);
  const overridden = own.find(({ overriddenPath }) => overriddenPath !== undefined);
  if (overridden !== undefined)
    return {
      kind: 'failed',
      code: 'failed',
      message: `${overridden.part} is stored on ${name} and not in effect: ${overridden.why}`,
      hint: 'Remove the value from that document. If the file does not have the document, `ichor apply --prune` removes it.',
    };

  const sysctl = own.find(({ parameter }) => parameter !== undefined);
  if (sysctl !== undefined)
    return faulty(
      `${sysctl.part} on ${name} (${sysctl.why})`,
      'The config is stored, but the kernel has not applied the sysctl: its name or value may be wrong.',
    );

  const judgement = judgeRestarts(node, { components: restarts, before, evidence: evidenceOf(step, node) });
  // After a repair, the bring-up steps do the remaining waits.
  if (judgement.kind !== 'done' || isRepair(step)) return judgement;

  const kubernetes = valueOf(node.facts.kubernetesNode);
  if (restarts.includes('kubelet') && kubernetes?.ready !== true && kubernetes?.waitsForCni !== true)
    return pending(`Node ${name} to be Ready`);

  const pods = step.args.changesPods === true ? checkStaticPods(node, observation, before) : undefined;

  return pods ?? checkNodeKeysWritten(step, node) ?? checkSettingsInEffect(node, before) ?? judgement;
}

/** Talos writes labels, annotations and taints in one request, so one rejected key blocks them all. */
function checkNodeKeysWritten(step: ChangeStep, { node, facts }: NodeObservation): Judgement | undefined {
  const unwritten = (valueOf(facts.nodeDrift) ?? []).filter(({ kind }) => kind === 'unwritten');
  if (step.args.writesNode !== true || unwritten.length === 0) return undefined;

  return {
    kind: 'pending',
    waitingFor: `the Node ${node} to get ${unwritten.map(({ what, key }) => `${what} ${key}`).join(', ')}`,
    hint: 'Kubernetes rejects the whole Node update if it includes a key that a kubelet is not allowed to set. `ichor check` lists such labels.',
    patienceMs: 60_000,
    isFault: true,
  };
}

/** Calls a change "in effect" only if the node or Kubernetes has confirmed it. */
function evidenceOf(step: ChangeStep, { facts }: NodeObservation): string {
  const isNodeUnread = step.args.writesNode === true && facts.nodeDrift.kind === 'unread';
  const changes = step.args.changes;
  const applied = isNodeUnread ? changes : (step.args.unreported ?? []);
  const seen = changes.filter((text) => !applied.includes(text));

  return [
    ...(seen.length === 0 ? [] : [`in effect: ${seen.join(', ')}`]),
    ...(applied.length === 0 ? [] : [`applied, with no report of its effect: ${applied.join(', ')}`]),
  ].join('; ');
}

/** This says how long Talos' controllers may take to begin restarting the affected services. */
const CONTROLLER_DELAY_MS = 2_000;

/** Returns the lagging settings that the step has sent. A step that found its changes already stored cannot rule any out. */
function laggingSettingsOf(
  step: ChangeStep,
  lagging: readonly LaggingComponent[],
  before: Observation | undefined,
): readonly LaggingComponent[] {
  const config = before && nodeIn(before, step.node)?.facts.config;
  if (config?.kind !== 'read') return lagging;

  const sent = config.value.differences.filter((difference) => sends(step, difference));
  return lagging.filter(({ parameter, overriddenPath }) =>
    sent.some((difference) =>
      parameter === undefined
        ? difference.path === overriddenPath
        : `${settingLabel(difference)} ${difference.to}`.includes(parameter),
    ),
  );
}

function admit(step: ChangeStep, observation: Observation): Admission {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure') return wait(`${step.node} to answer`);
  if (!acceptsConfigChanges(node)) return wait(`${step.node} to be running`);
  return GO;
}

async function run(step: ChangeStep, context: StepContext, node: OpenNode): Promise<ActionOutcome | void> {
  if (step.args.changesManifests === true) {
    const objects = context.kubernetes?.()?.objects;
    if (objects === undefined) return { kind: 'retry', why: 'the Kubernetes API' };
    await noteManifestsDue(objects, { signal: context.signal });
  }
  await sendPlannedChanges(step, context, node, {
    wanted: renderedConfig(context, node.name),
    restarts: step.args.restarts,
  });
}
