/** Plans the reboots, rollbacks and shutdowns that a user requests, as opposed to changes from the file. */
import { IchorError } from '../../base/errors.ts';
import { majorityOf } from '../../base/majority.ts';
import { plural } from '../../base/plural.ts';
import { isContainer } from '../../catalog/platforms.ts';
import { isHolderOf } from '../../observe/facts/holder.ts';
import { hasEtcd, hasOpenPort, isBootStuck } from '../../observe/facts/node-state.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { isTarget, type Target } from '../../observe/inventory/inventory.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes, type Cluster } from '../../spec/model.ts';
import { planUnstaging } from '../config/index.ts';
import { confirmText } from '../core/consent/consent.ts';
import { planOf } from '../core/plan/finish-plan.ts';
import type { Plan } from '../core/plan/plan.ts';
import {
  requestConsent,
  draftOf,
  factDigests,
  plannedStepIds,
  type Draft,
  type PlanInput,
} from '../core/step/draft.ts';
import { ESTIMATES_MS, rebootMs } from '../core/step/estimates.ts';
import {
  grubRollbackTarget,
  planEtcdRollback,
  rollbackFindings,
  refuseBypassedDefault,
  rollbackTarget,
  type EtcdArguments,
  type RefusedSettings,
} from '../talos-upgrade/index.ts';
import { captureBootState, restartNode, rollBack } from './steps/boot-again.ts';
import { RELEASE_MS, releaseAllVolumes } from './steps/release-volumes.ts';
import { shutDown } from './steps/shut-down.ts';
import { rolloutGroupsOf, nodesInRolloutOrder } from '../../observe/facts/node-turns.ts';
import { afterLeftovers, planLeftovers } from '../core/precautions/leftovers.ts';
import { orderDisruptions } from '../core/plan/disruption-order.ts';
import { HOSTNAME } from '../../talos/settings/rows/network.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

export function planBoot(draft: Draft, name: string, args: { readonly drain?: false } = {}): readonly Finding[] {
  return addBoot(draft, restartNode, draft.inventory.target(name), args);
}

/** Reboots every node of the file, in the order and within the limits of an upgrade. Throws if one of them cannot be called. */
export function planRebootAll(input: PlanInput): Plan {
  const { cluster, observation } = input;
  const draft = draftOf(input);
  const nodes = nodesInRolloutOrder(cluster, observation);
  planLeftovers(draft);
  for (const { name } of nodes) draft.findings.push(...planBoot(draft, name));
  const steps = orderDisruptions(afterLeftovers(draft), cluster, {
    isDisruptive: ({ kind }) => kind === restartNode.kind,
    nodes,
    groupOf: rolloutGroupsOf(cluster, observation),
  });

  return planOf({ ...draft, steps: [...steps] });
}

/** Plans a reboot into the previous image. `command` is recorded with the cordon, which lets a later run detect an interrupted rollback. */
export function planRollback(
  draft: Draft,
  name: string,
  command: string,
  refused: RefusedSettings | undefined,
): readonly Finding[] {
  // An interrupted rollback may have succeeded, and a second one would undo it.
  if (isHolderOf(command, draft.inventory.binding(name).registered?.cordonedBy)) return [];

  const target = draft.inventory.target(name);
  if (isContainer(target.spec))
    throw new IchorError('refused', `${name} is a container, which has no previous image to boot`, {
      hint: `${NOTHING_CHANGED} Recreate the container from the earlier image with the same volumes, and set that version as \`talos:\`.`,
    });

  const etcd = planEtcdRollback(draft, target.seen);
  const into = grubRollbackTarget(target.seen) ?? rollbackTarget(target.seen);

  return [
    ...addBoot(draft, rollBack, target, { into, ...etcd.args }),
    ...etcd.findings,
    ...rollbackFindings(draft, target.seen, refused),
  ];
}

export function planShutdown(draft: Draft, name: string, force: boolean): readonly Finding[] {
  const target = draft.inventory.target(name);
  requestConsentIfApiIsDown(draft, 'stop', name);
  const findings = planUnstaging(draft, name);
  addShutdown(draft, target, { force });
  return findings;
}

/** Stops workers first, since their pods may still need the API and storage, then all control planes at once. Name conflicts are ignored. */
export function planShutdownAll(input: PlanInput, releasesVolumes = false): Plan {
  const draft = draftOf(input);
  const answering = draft.inventory.bindings
    .filter(isTarget)
    .filter(({ spec }) => input.admitted?.includes(spec) !== true);
  draft.findings.push(
    ...answering.flatMap(({ spec }) => planUnstaging(draft, spec.name)),
    ...staysOnFindings(draft, answering),
  );
  if (releasesVolumes) addVolumeRelease(draft, answering);
  const isPlane = ({ spec, seen }: Target): boolean => spec.role === 'controlplane' || hasEtcd(seen);

  for (const target of answering.filter((one) => !isPlane(one)))
    addShutdown(draft, target, {
      force: true,
      isWhole: true,
      waitsFor: plannedStepIds(draft, [releaseAllVolumes.kind]),
    });

  const waitsFor = draft.steps.map(({ id }) => id);
  for (const target of answering.filter(isPlane))
    addShutdown(draft, target, { force: true, isWhole: true, isLast: true, waitsFor });
  return planOf(draft);
}

function addVolumeRelease(draft: Draft, stopped: readonly Target[]): void {
  const registered = stopped.flatMap(({ seen }) => valueOf(seen.facts.kubernetesNode) ?? []);
  const nodes = registered.filter(({ ready }) => ready).map(({ name }) => name);
  if (nodes.length === 0) return;

  releaseAllVolumes.add(draft, {
    args: { nodes },
    because: 'a volume that is mounted when its storage stops can hang the shutdown',
    impact: 'live',
    waitingFor: 'network volumes to be released',
    estimateMs: RELEASE_MS,
  });
}

function staysOnFindings({ input, inventory }: Draft, stopped: readonly Target[]): readonly Finding[] {
  const names = new Set([
    ...inventory.unlisted.flatMap(({ name, isRunning }) => (isRunning ? name : [])),
    ...inventory.bindings.flatMap(
      ({ seen, rival }) => rival?.name ?? (hasOpenPort(seen) || seen.reached.kind === 'secure' ? seen.node : []),
    ),
  ]);
  for (const { spec } of stopped) names.delete(spec.name);
  const message =
    'the Kubernetes API does not answer, so Ichor cannot tell whether any running nodes are missing from the cluster file';
  if (names.size === 0)
    return input.observation.kubernetes.kind === 'read' ? [] : [{ ...byRule('may-stay-on'), message }];

  return [
    {
      ...byRule('stays-on'),
      message: `${[...names].join(', ')} ${plural(names.size, 'stays', 'stay')} on: the file does not describe the machine, or its Talos API does not answer`,
      hint: 'Before you cut the power, press the power button of each of these machines. Or add the missing machines to the file, and run this again.',
    },
  ];
}

/**
 * Asks for consent if the API is down, since a reboot may be the repair. The risk is that a worker needs a control plane (trustd) to sign its
 * API certificate at every boot.
 */
export function requestConsentIfApiIsDown(draft: Draft, action: 'reboot' | 'stop', node: string): void {
  if (draft.input.observation.kubernetes.kind === 'read') return;

  const hasPlane = draft.inventory.bindings.some((one) => one.spec.role === 'controlplane' && isTarget(one));
  const loss =
    action === 'stop' || hasPlane
      ? `the Kubernetes API does not answer, so ${node} cannot be drained. Ichor also cannot tell whether the cluster can tolerate losing it`
      : `no control plane answers. After a boot, ${node} would neither answer nor start pods until a control plane is back`;
  requestConsent(draft, {
    action,
    subject: node,
    node,
    loss,
    need: 'required',
    hint: 'Bring the control planes back first.',
  });
}

function addBoot(
  draft: Draft,
  kind: typeof restartNode,
  target: Target,
  args: { readonly drain?: false; readonly into?: string } & EtcdArguments,
): readonly Finding[] {
  const { spec, seen } = target;
  refuseStagedHostname(seen);
  refusePreparedMove(seen);
  if (kind === restartNode) refuseBypassedDefault(seen);
  requestConsentIfApiIsDown(draft, 'reboot', spec.name);
  const findings = planUnstaging(draft, spec.name);
  kind.add(draft, {
    node: spec.name,
    args: { ...captureBootState(draft, target), isStuck: isBootStuck(seen) || undefined, ...args },
    because: 'you requested it',
    impact: 'reboot',
    preconditions: ['the other control planes are up', 'etcd keeps quorum without this node'],
    facts: factDigests(draft, seen, ['bootId']),
    waitsFor: plannedStepIds(draft, [`unstage-config/${spec.name}`]),
    waitingFor: `${spec.name} to come back`,
    estimateMs: rebootMs(spec),
  });

  return findings;
}

/** Throws if an interrupted rename has staged a new hostname. A plain reboot would leave Kubernetes with two Nodes for the machine. */
export function refuseStagedHostname({ node, facts }: NodeObservation): void {
  if (valueOf(facts.config)?.wantedStored?.some(HOSTNAME.is) !== true) return;
  throw new IchorError('refused', `${node} would come back with its new name: an earlier run has begun to rename it`, {
    hint: `${NOTHING_CHANGED} ${confirmText([`rename:${node}`], 'ichor apply')} finishes that, with a reboot.`,
  });
}

/** Throws if the node's next boot has a network or an image with which it may not come back. */
export function refuseRiskyBoot(seen: NodeObservation): void {
  refusePreparedMove(seen);
  refuseBypassedDefault(seen);
}

function refusePreparedMove({ node, facts }: NodeObservation): void {
  const handover = valueOf(facts.config)?.handover;
  if (handover?.isOffline !== true || !handover.isKept) return;

  throw new IchorError(
    'refused',
    `${node} would boot with the network of another location, because an earlier run has prepared its move`,
    {
      hint: `${NOTHING_CHANGED} \`ichor plan\` shows how to continue or cancel the move.`,
    },
  );
}

interface Shutdown {
  readonly force: boolean;
  /** The whole cluster shuts down, so no availability check applies. */
  readonly isWhole?: boolean;
  readonly isLast?: true;
  readonly waitsFor?: readonly string[];
}

function addShutdown(
  draft: Draft,
  { spec: node, seen }: Target,
  { force, isWhole = false, isLast, waitsFor = [] }: Shutdown,
): void {
  shutDown.add(draft, {
    node: node.name,
    args: { force, isLast, isManual: isContainer(node) || undefined, endsCluster: isWhole || undefined },
    because: isWhole ? 'the whole cluster is switched off' : 'you requested it',
    impact: 'reboot',
    preconditions: isWhole ? [] : ['the other control planes are up', 'etcd keeps quorum without this node'],
    facts: factDigests(draft, seen, ['stage']),
    waitsFor: [...waitsFor, ...plannedStepIds(draft, [`unstage-config/${node.name}`])],
    waitingFor: `${node.name} to be off`,
    estimateMs: ESTIMATES_MS.shutdown,
  });
}

/** Explains how to restart the cluster after a full shutdown, and what recovers automatically. */
export function restartInstructions(cluster: Cluster): string {
  const planes = controlPlanes(cluster);
  const needed = majorityOf(planes.length);
  const virtual = cluster.nodes.filter(({ proxmox }) => proxmox?.api !== undefined);
  const power =
    virtual.length === cluster.nodes.length
      ? '`ichor apply` switches the virtual machines on.'
      : `Machines that are off stay off until somebody switches them on${virtual.length === 0 ? '' : ' (`ichor apply` does it for virtual machines)'}.`;
  const etcd =
    planes.length === 1
      ? `Begin with ${planes[0]?.name ?? 'the control plane'}, which brings back etcd and Kubernetes.`
      : `Begin with the control planes. etcd and Kubernetes recover automatically once ${needed} of ${planes.length} run.`;

  return `${power} ${etcd} The workers and all pods follow. \`ichor status --watch\` shows the progress.`;
}
