/** Predicts problems with a plan's drains, so that they are reported before anything is disrupted. */
import { messageOf } from '../../../base/errors.ts';
import { readLoad } from '../../../kubernetes/drain/load.ts';
import { drainScope, type SchedulingNode } from '../../../kubernetes/drain/placement.ts';
import { podName } from '../../../kubernetes/drain/pods.ts';
import {
  previewDrain,
  type ClusterLoad,
  type DrainPreviewOptions,
  type DrainRemark,
} from '../../../kubernetes/drain/preview.ts';
import { CORDON } from '../../../kubernetes/drain/taints.ts';
import { whyStorageWaits } from '../../../kubernetes/gates/storage.ts';
import type { ObjectServer } from '../../../kubernetes/port.ts';
import { hasOtherNodes, registeredNode } from '../../../observe/facts/kubernetes-nodes.ts';
import {
  nodeIn,
  valueOf,
  type KubernetesNodeObservation,
  type Observation,
} from '../../../observe/facts/observation.ts';
import { isHostnameChange } from '../../../observe/machine-config/same-network.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import type { Finding } from '../../../spec/finding.ts';
import type { Confirmed } from '../consent/consent.ts';
import { confirmedBudgets } from '../engine/budget-holds.ts';
import { isDisruption } from '../plan/invariants.ts';
import type { Plan } from '../plan/plan.ts';
import { uncordon } from '../precautions/uncordon.ts';
import type { StepTools } from '../step/step-context.ts';
import { sends, traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import { isWipe, storageSkippedBefore } from '../step/wipes.ts';
import { readAddonWorkloads } from './addon-workloads.ts';
import { readStoredLoad, wipedDataWithoutApi } from './data-without-api.ts';
import { withCurrentReplicaAdvice, withReplicaAdvice } from './replica-advice.ts';
import { lostDataFindings, overwrittenClaimFindings, unmountedDataFindings, unmountingsIn } from './lost-claims.ts';
import { withReplicaWipes } from './replica-wipes.ts';
import { compareVersions } from '../../../catalog/version.ts';

const WITHOUT_API: Finding = {
  severity: 'warning',
  rule: 'drain-unknown',
  message: 'the Kubernetes API does not answer, so no pod will be evicted',
};

interface Planned {
  readonly observation: Observation;
  readonly plan: Plan;
  readonly converges: boolean;
  readonly isPreview?: boolean;
}

/**
 * Adds the findings about drains and lost data to a plan. A plan that disrupts no node, and wipes or unmounts nothing, gets only the
 * advice on replicated storage, and only as a preview.
 */
export async function withDrainFindings(
  tools: Pick<StepTools, 'kubernetes' | 'confirmed' | 'reach' | 'gateCommands'>,
  planned: Planned,
  signal: AbortSignal,
): Promise<Plan> {
  const { observation, plan } = planned;
  const drained = plan.steps.filter((step) => isDrained(step, observation)).flatMap(({ node }) => node ?? []);
  const nodes = [...new Set([...drained, ...drainedInLaterStages(plan, observation)])];
  const wiping = plan.steps.filter(isWipe);
  const deleting = plan.steps.filter((step) => traitsOf(step).deletesNode !== undefined);
  const unmounting = unmountingsIn(plan);
  const session = tools.kubernetes?.();
  if (nodes.length + wiping.length + deleting.length + unmounting.length === 0)
    return session && planned.isPreview ? withCurrentReplicaAdvice(plan, session.objects, observation, signal) : plan;

  const withoutApi = (why: readonly Finding[]): Promise<Plan> => withStoredData(tools, planned, why, signal);
  if (session === undefined) return withoutApi(wiping.some((step) => traitsOf(step).resetsNode) ? [WITHOUT_API] : []);

  let load: ClusterLoad;
  try {
    load = await readLoad(session, { signal });
  } catch (reason) {
    signal.throwIfAborted();
    if (nodes.length + deleting.length === 0) return withoutApi([]);
    const what = nodes.length > 0 ? 'what may block a drain' : 'which PersistentVolumeClaims lose their data';
    return withoutApi([
      { severity: 'warning', rule: 'drain-unknown', message: `Ichor cannot tell ${what}: ${messageOf(reason)}` },
    ]);
  }

  const without = new Set(confirmedBudgets(tools.confirmed).map(podName));
  const isDeleted = (name: string | undefined): boolean => deleting.some(({ node }) => node === name);
  const uncordoned = afterUncordons(plan, observation, load);
  const addonWorkloads = await readAddonWorkloads(session.objects, observation, signal);
  const findings = nodes.flatMap((name) => {
    const node = registeredNode(name, observation);
    if (node === undefined) return [];
    const renamedTo = node.name !== name && changesHostname(name, plan, observation) ? name : undefined;
    const previewOptions = { without, isForGood: isDeleted(name), renamedTo, addonWorkloads };
    return nodeDrainFindings(name, node, { load: uncordoned, previewOptions }, certainDrains(name, plan, tools));
  });
  const marked = withReplicaWipes(plan, { ...planned, load, confirmed: tools.confirmed });
  const storage = await storageFindings(session.objects, { ...marked, observation }, tools.confirmed, signal);
  const found = {
    ...marked,
    steps: marked.steps.map((step) => markIfUndrained(step, observation, uncordoned)),
    findings: [
      ...marked.findings,
      ...unknownBudgets(without, load),
      ...(nodes.length === 0 ? [] : restoredBudgetFindings(observation, without)),
      ...storage,
      ...findings,
      ...lostDataFindings({ wiping: marked.steps.filter(isWipe), deleting }, load, observation),
      ...unmounting.flatMap((unmount) => unmountedDataFindings(unmount, load, observation)),
    ],
  };

  return withReplicaAdvice(found, load, observation);
}

/** The nodes that a later stage of the run upgrades. The user approves their drains with the first plan. */
function drainedInLaterStages({ steps, path: stages = [] }: Plan, { nodes }: Observation): readonly string[] {
  const last = stages.slice(1).findLast(({ part }) => part === 'talos');
  if (last === undefined || !steps.some((step) => traitsOf(step).isOfStage)) return [];

  return nodes
    .filter(({ facts }) => compareVersions(valueOf(facts.talos) ?? last.version, last.version) < 0)
    .map(({ node }) => node);
}

/** Reports the lost data when the Kubernetes API is unreachable. `why` has the findings that say so. */
async function withStoredData(
  { reach, confirmed }: Pick<StepTools, 'confirmed' | 'reach'>,
  planned: Planned,
  why: readonly Finding[],
  signal: AbortSignal,
): Promise<Plan> {
  const { observation, plan } = planned;
  const unmounting = unmountingsIn(plan);
  const access = { reach, signal };
  const load = plan.steps.some(isWipe) || unmounting.length > 0 ? await readStoredLoad(observation, access) : undefined;
  const marked = withReplicaWipes(plan, { ...planned, load, confirmed });
  const wiped = await wipedDataWithoutApi(
    { wiping: marked.steps.filter(isWipe), unmounting },
    load,
    observation,
    access,
  );
  const found = { ...marked, findings: [...marked.findings, ...why, ...wiped] };

  return withReplicaAdvice(found, load, observation);
}

/** Names the claims on the disks that installs overwrite. Only a running cluster knows them; a Node that is deleted has its own finding. */
export async function readOverwrittenClaims(
  tools: Pick<StepTools, 'kubernetes'>,
  { observation, plan: { steps } }: { readonly observation: Observation; readonly plan: Plan },
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const deleted = new Set(steps.filter((step) => traitsOf(step).deletesNode !== undefined).map(({ node }) => node));
  const installs = steps.filter((step) => traitsOf(step).overwrites !== undefined && !deleted.has(step.node));
  const session = installs.length === 0 || observation.kubernetes.kind === 'unread' ? undefined : tools.kubernetes?.();
  if (session === undefined) return [];

  try {
    const load = await readLoad(session, { signal });
    return installs.flatMap((step) => overwrittenClaimFindings(step, load, observation));
  } catch (reason) {
    signal.throwIfAborted();
    const message = `Ichor cannot tell which PersistentVolumeClaims lose their data: ${messageOf(reason)}`;
    return [{ severity: 'warning', rule: 'drain-unknown', message }];
  }
}

/** Returns the ids of the node's drains, unless a gate's command may change the budgets before them, or the run has a repair to make. */
function certainDrains(
  node: string,
  { steps }: Plan,
  { gateCommands = [] }: Pick<StepTools, 'gateCommands'>,
): readonly string[] {
  const repairsWithoutDrain = steps.map(traitsOf).some(({ repairs, drains }) => repairs === true && drains !== true);
  if (repairsWithoutDrain || gateCommands.some(({ before }) => before !== undefined)) return [];
  return steps.flatMap((step) => (step.node === node && traitsOf(step).drains === true ? step.id : []));
}

function changesHostname(name: string, { steps }: Plan, observation: Observation): boolean {
  const seen = nodeIn(observation, name);
  const changes = ((seen && valueOf(seen.facts.config))?.differences ?? []).filter(isHostnameChange);
  return steps.some((step) => step.node === name && changes.some((change) => sends(step, change)));
}

/** Marks a step whose node has no pods that can move. The mark is only for `shownActions`. The engine decides again when the node's turn comes. */
function markIfUndrained(step: Step, observation: Observation, load: ClusterLoad): Step {
  const node = registeredNode(step.node ?? '', observation);
  if (node === undefined || !isDrained(step, observation) || drainScope(node.name, load).kind !== 'none') return step;
  return { ...step, args: { ...step.args, isUndrained: true } };
}

/** Simulates the plan's uncordons, which run before any drain. */
function afterUncordons({ steps }: Plan, observation: Observation, load: ClusterLoad): ClusterLoad {
  const freed = uncordon.among(steps).flatMap(({ node }) => registeredNode(node, observation) ?? []);
  const isFreed = (name: string): boolean => freed.some((node) => node.name === name && node.ready);

  return { ...load, nodes: load.nodes.map((node) => (isFreed(node.name) ? asUncordoned(node) : node)) };
}

function asUncordoned(node: SchedulingNode): SchedulingNode {
  return { ...node, isOpen: true, isCordoned: false, taints: node.taints.filter(({ key }) => key !== CORDON.key) };
}

/** Reports storage that cannot tolerate losing a node now. Ignores read errors, since the check is repeated before each node goes down. */
async function storageFindings(
  objects: ObjectServer,
  { steps, observation }: { readonly steps: readonly Step[]; readonly observation: Observation },
  confirmed: Confirmed,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const gated = steps.filter((step) => isDrained(step, observation) || traitsOf(step).takesVolumeDown);
  if (gated.length === 0 || !hasOtherNodes(observation)) return [];

  const skips = (gate: string): boolean => gated.every((step) => storageSkippedBefore(step, confirmed)(gate));
  const why = await whyStorageWaits(objects, { skips, now: observation.at, signal }).catch(() => undefined);
  signal.throwIfAborted();
  if (why === undefined) return [];

  const offer = steps.some(isWipe) ? '' : ' To skip the wait, add `--confirm skip:gates`.';
  const hint = `The run waits until the storage is ready.${offer}`;

  return [
    { ...byRule('drain-storage'), message: `no node or volume can be taken down now: ${why}`, hint, holdsRun: true },
  ];
}

/** Warns about suspended budgets that the run restores first, which the drain preview cannot see. */
function restoredBudgetFindings(
  { suspendedBudgets = [] }: Observation,
  confirmed: ReadonlySet<string>,
): readonly Finding[] {
  return suspendedBudgets
    .map(podName)
    .filter((name) => !confirmed.has(name))
    .map((name) => ({
      severity: 'warning',
      rule: 'drain-budget',
      message: `the PodDisruptionBudget ${name} is restored first, and may block a drain again`,
      hint: `\`--confirm suspend:budget/${name}\` suspends the PodDisruptionBudget during each disruption.`,
    }));
}

function unknownBudgets(confirmed: ReadonlySet<string>, { budgets }: ClusterLoad): readonly Finding[] {
  return [...confirmed]
    .filter((name) => !budgets.some((budget) => podName(budget) === name))
    .map((name) => ({
      ...byRule('budget-unknown'),
      message: `--confirm specifies the PodDisruptionBudget ${name}, which the cluster does not have`,
      hint: 'Check the namespace and the name. `kubectl get pdb -A` lists the PodDisruptionBudgets.',
    }));
}

function isDrained(step: Step, observation: Observation): boolean {
  return isDisruption(step, observation) && traitsOf(step).drains === true;
}

interface DrainContext {
  readonly load: ClusterLoad;
  readonly previewOptions: DrainPreviewOptions;
}

function nodeDrainFindings(
  name: string,
  node: KubernetesNodeObservation,
  { load, previewOptions }: DrainContext,
  stops: readonly string[],
): readonly Finding[] {
  const findingOf = ({ kind, blocks, isFinal, message, hint }: DrainRemark): Finding => ({
    severity: blocks ? 'warning' : 'notice',
    rule: `drain-${kind}`,
    message: `${name}: ${message}`,
    node: name,
    hint,
    // Kubernetes itself deletes the pods of a node that is not Ready, whatever their budget.
    stops: isFinal === true && node.ready && stops.length > 0 ? stops : undefined,
  });

  return previewDrain(node.name, load, previewOptions).map(findingOf);
}
