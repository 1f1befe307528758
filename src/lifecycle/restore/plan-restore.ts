/**
 * Restores a backup to a cluster that is running, without quorum, or blank. etcd is emptied on all control planes, one starts from the backup,
 * the others join, and the workers reboot.
 */
import { IchorError } from '../../base/errors.ts';
import { knownIpsIn } from '../../observe/facts/known-ips.ts';
import { etcdAlarms, hasEtcd, hiddenEtcdText, isVoter, mayHideEtcd } from '../../observe/facts/node-state.ts';
import { unread, valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { hostnameOf } from '../../observe/inventory/binding.ts';
import { controlPlaneAtEndpoint, etcdStarters } from '../../spec/etcd-starter.ts';
import type { Finding } from '../../spec/finding.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { kubernetesApi, onlyWayToEtcd, planArrival, refuseUselessMedia } from '../bring-up/index.ts';
import { planOf } from '../core/plan/finish-plan.ts';
import type { Plan } from '../core/plan/plan.ts';
import { requestConsent, draftOf, plannedStepIds, wasPlanned, type Draft, type PlanInput } from '../core/step/draft.ts';
import { ESTIMATES_MS, rebootMs } from '../core/step/estimates.ts';
import { addJoin, addRecovery, addReset, askToForget, controlPlanesOf, type ObservedNode } from './restore-etcd.ts';
import { chooseWipedMember, type MemberChoice } from './wiped-member.ts';
import { awaitEndpoint } from './steps/await-endpoint.ts';
import {
  awaitRootCa,
  clearRestoredAlarm,
  emptyEtcd,
  nodeRejoined,
  rebootWatchers,
  refreshKubelet,
  revokeOldCas,
  revokeOldTokens,
} from './steps/restore-steps.ts';
import { requireFact } from '../../observe/facts/required-fact.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';
import { requireTestedTalos } from '../core/consent/untested-talos.ts';
import { cutOffFinding, lostEndpointFinding, skippedNodeFinding } from './left-out-nodes.ts';

export interface RestoreSource {
  readonly path: string;
  /** The etcd revision of the backup. Undefined if the backup file does not exist yet. */
  readonly revision: number | undefined;
  /** Describes the data's origin in messages, such as `from 2026-03-04 05:06 UTC` */
  readonly from: string;
  /** The names of the control planes in the backup. */
  readonly controlPlanes: readonly string[];
  readonly hasAlarm: boolean;
  /** The ids of bootstrap tokens in the backup that have since been rotated out. */
  readonly oldTokens: readonly string[];
  /** The backup gives pods a Kubernetes CA that has since been rotated out. */
  readonly hasOldRootCa: boolean;
  /** The ids of rotated CAs that extension API servers trust in the backup. */
  readonly oldExtensionCas: readonly string[];
  /** Checks the backup against the control planes that will run on it. Throws if it does not fit. */
  readonly check: (planes: readonly string[]) => readonly Finding[];
  /** The config that a control plane runs after the restore. */
  readonly configOf: (plane: string) => string;
  /** True for `ichor recover`, which includes only nodes that need no further consent or repair. */
  readonly isRecovery: boolean;
  readonly choice?: MemberChoice;
}

/** The part that each machine has in a restore. */
interface Roles {
  readonly all: readonly ObservedNode[];
  readonly planes: readonly ObservedNode[];
  readonly running: readonly ObservedNode[];
  /** The machines that the restore installs. */
  readonly blank: readonly ObservedNode[];
  readonly first: ObservedNode;
  readonly joining: readonly ObservedNode[];
  /** The control plane at the endpoint, if the restore leaves it out. */
  readonly lostEndpoint: ObservedNode | undefined;
  /** The control planes that look for etcd only at the lost endpoint. */
  readonly cutOff: readonly ObservedNode[];
}

export function planRestore(input: PlanInput, backup: RestoreSource): Plan {
  const draft = draftOf(input);
  refuseOtherEtcd(draft, controlPlanesOf(draft));

  // `ichor recover` skips this refusal, and asks for the `forget:NODE` consent instead.
  if (!backup.isRecovery) refuseHiddenEtcd(draft);

  const roles = rolesIn(draft, backup);
  const { planes, running, blank, first, joining } = roles;
  const gone = planes
    .filter((one) => one.seen.facts.etcd.kind === 'unread' && (!includesNode(blank, one) || mayHideEtcd(one.seen)))
    .map(nameOf);
  askForConsents(draft, backup, gone);
  draft.findings.push(...backup.check([first, ...joining].map(nameOf)));
  refuseUselessMedia(input, blank.map(nameOf));

  for (const { node } of blank) planArrival(draft, node);
  emptyControlPlanes(draft, running, first);
  addRecovery(draft, {
    first: first.node,
    planes: planes.map(nameOf),
    gone,
    stopsPods: running.length > 0,
    snapshot: backup.path,
    revision: backup.revision,
    because: `you are restoring the data ${backup.from}`,
    // Start etcd only after new control planes are configured and unwiped ones have rebooted.
    after: joining
      .flatMap((one) => [`wait-configured/${nameOf(one)}`])
      .concat(running.map((one) => `reboot-watchers/${nameOf(one)}`)),
  });
  addRepairs(draft, backup, first.node);
  for (const { node, seen } of joining) addJoin(draft, node, first.node, seen);

  addReturnOfNodes(draft, backup, roles);
  return planOf(draft);
}

function rolesIn(draft: Draft, backup: RestoreSource): Roles {
  const all = draft.input.cluster.nodes.map((node) => ({ node, seen: draft.inventory.binding(node.name).seen }));
  const planes = controlPlanesOf(draft);
  const running = planes.filter(({ seen }) => seen.reached.kind === 'secure');

  // Install no blank machine while the old etcd is alive, since the machine would join it.
  const empty = draft.inventory.etcd.liveEvidence === undefined ? all.filter(({ seen }) => isBlank(seen)) : [];
  const first = firstControlPlane(draft, backup, [...running, ...empty]);

  // An install may need consents, so a recovery installs at most the one control plane that it needs.
  const onlyFirst = empty.filter(({ node }) => node === first.node);
  const installable = backup.isRecovery ? onlyFirst : empty;

  const lostEndpoint = planes.find(
    (one) => !includesNode([...running, ...installable], one) && isEndpointAmong(draft, [one]),
  );
  const cutOff = planes.filter(
    (one) => lostEndpoint !== undefined && onlyWayToEtcd(draft.input, backup.configOf(nameOf(one))) !== undefined,
  );

  const blank = includesNode(cutOff, first) ? onlyFirst : installable;
  const joining = planes.filter(
    (one) => one.node !== first.node && includesNode([...running, ...blank], one) && !includesNode(cutOff, one),
  );

  return { all, planes, running, blank, first, joining, lostEndpoint, cutOff };
}

/** Waits for the restored nodes, reboots the workers if the endpoint will answer, and names every node that is left out. */
function addReturnOfNodes(draft: Draft, backup: RestoreSource, roles: Roles): void {
  const { all, planes, blank, first, joining, lostEndpoint, cutOff } = roles;
  const workers = all.filter((one) => !includesNode(planes, one));
  const started = [first, ...joining, ...workers.filter((worker) => includesNode(blank, worker))];

  const awaitsNodes = lostEndpoint === undefined || !(backup.isRecovery || includesNode(cutOff, first));
  if (awaitsNodes && backup.hasOldRootCa) addReadyWithNewCa(draft, first, started);
  else if (awaitsNodes) for (const { node } of started) addReady(draft, node);

  const rebooted = workers.filter(
    ({ seen }) =>
      lostEndpoint === undefined &&
      seen.reached.kind === 'secure' &&
      (!backup.isRecovery || valueOf(seen.facts.stage)?.stage === 'running'),
  );
  if (rebooted.length > 0) addEndpointWait(draft, [first, ...joining]);
  rebootWorkers(draft, rebooted);

  for (const one of all.filter((other) => !includesNode([...started, ...rebooted], other))) {
    if (one.node === lostEndpoint?.node) draft.findings.push(lostEndpointFinding(draft, one, first));
    else draft.findings.push(includesNode(cutOff, one) ? cutOffFinding(one) : skippedNodeFinding(one));
  }
}

/** The control plane that starts the restored etcd: the chosen member, else the fittest member, else the fittest of the `others`. */
function firstControlPlane(draft: Draft, { choice }: RestoreSource, others: readonly ObservedNode[]): ObservedNode {
  const members = runningMembers(draft);
  const chosen = wipedMemberOf(draft, choice)?.node;
  const { cluster, observation, reviewedSteps } = draft.input;
  const fittestOf = (machines: readonly ObservedNode[]): readonly ObservedNode[] =>
    etcdStarters(cluster, knownIpsIn(observation)).flatMap(({ name }) =>
      machines.filter((one) => nameOf(one) === name),
    );

  const candidates = [...members.filter((one) => nameOf(one) === chosen), ...fittestOf(members), ...fittestOf(others)];
  const first = candidates.find((one) => reviewedSteps?.has(`recover-etcd/${nameOf(one)}`)) ?? candidates[0];
  if (first !== undefined) return first;

  throw new IchorError('unreachable', 'no control plane answers', {
    hint: `${NOTHING_CHANGED} \`ichor discover\` lists the machines that answer. Set any new MACs or addresses in the cluster file.`,
  });
}

/** The only member that loses EPHEMERAL. Undefined if all do, or if there is nothing to choose. */
export function wipedMemberOf(
  draft: Draft,
  choice: MemberChoice | undefined,
): ReturnType<typeof chooseWipedMember> | undefined {
  const members = runningMembers(draft).map(({ seen }) => seen);
  return choice && canMembersLeave(draft) ? chooseWipedMember(draft.input, members, choice) : undefined;
}

function runningMembers(draft: Draft): readonly ObservedNode[] {
  return controlPlanesOf(draft).filter(({ seen }) => seen.reached.kind === 'secure' && hasEtcd(seen));
}

function canMembersLeave(draft: Draft): boolean {
  const members = runningMembers(draft);
  return (
    etcdAlarms(draft.input.observation).length === 0 &&
    members.every((one) => isVoter(one.seen) && draft.inventory.etcd.membersWith(nameOf(one)) === members.length)
  );
}

/** True if one of these machines is the cluster endpoint. A node that reboots while the endpoint is down may not find the cluster again. */
function isEndpointAmong({ input }: Draft, machines: readonly ObservedNode[]): boolean {
  const atEndpoint = controlPlaneAtEndpoint(input.cluster, knownIpsIn(input.observation));

  return machines.some(({ node }) => node === atEndpoint);
}

function nameOf({ node }: ObservedNode): string {
  return node.name;
}

function includesNode(machines: readonly ObservedNode[], { node }: ObservedNode): boolean {
  return machines.some((other) => other.node === node);
}

/** True for a machine in maintenance mode or a VM that does not exist. */
function isBlank({ reached, facts }: NodeObservation): boolean {
  const machine = valueOf(facts.virtualMachine);
  return (
    reached.kind === 'maintenance' || (reached.kind === 'unreachable' && machine != null && machine.kind !== 'there')
  );
}

/** Refuses if an etcd member survives this plan, since it would join the restored member or form a second cluster. */
function refuseOtherEtcd({ inventory }: Draft, planes: readonly ObservedNode[]): void {
  const { etcd, unlisted } = inventory;
  const unlistedMember = unlisted.find(({ member, isRunning }) => member !== undefined && isRunning);
  const isMember = planes.some(({ seen }) => valueOf(seen.facts.etcd)?.kind === 'member');
  if (unlistedMember === undefined && !isMember && etcd.liveEvidence !== undefined)
    for (const { seen } of planes) requireEtcdAnswer(seen);
  const why =
    unlistedMember === undefined
      ? isMember
        ? undefined
        : etcd.liveEvidence
      : `${unlistedMember.name} is a member of etcd, and not in the file`;
  if (why !== undefined)
    throw new IchorError('refused', `${why}: a restore would start a second etcd`, {
      hint: `${NOTHING_CHANGED} Add each running control plane to the cluster file, or switch it off for good.`,
    });
}

/** A running etcd that gave no answer may be the very one that serves the cluster. */
function requireEtcdAnswer({ node, reached, facts }: NodeObservation): void {
  if (reached.kind !== 'secure') return;
  const etcd = valueOf(facts.etcd);
  const isUnanswered = etcd?.kind === 'silent' && etcd.service === 'Running' && etcd.isLeaderless !== true;
  requireFact(isUnanswered ? unread<never>(etcd.why) : facts.etcd, `the state of etcd on ${node}`);
}

function refuseHiddenEtcd({ inventory: { etcd }, input }: Draft): void {
  const hiding = input.observation.nodes.filter(mayHideEtcd).map(({ node }) => node);
  if (hiding.length > 0 && etcd.liveEvidence === undefined)
    throw new IchorError(
      'refused',
      `${hiddenEtcdText(hiding)}: that data would start a second etcd beside the restored one`,
      {
        hint: `${NOTHING_CHANGED} Wipe the disk, or send the config with \`ichor apply --node ${hiding.join(',')}\` and interrupt that command when it waits for etcd. Then run this again.`,
      },
    );
}

function askForConsents(draft: Draft, { from, controlPlanes }: RestoreSource, gone: readonly string[]): void {
  const { etcd, unlisted } = draft.inventory;
  if (etcd.liveEvidence !== undefined) {
    const loss = `The running cluster will be rolled back to the data ${from}. Everything that Kubernetes has stored since then will be lost`;
    requestConsent(draft, { action: 'overwrite', subject: 'etcd', loss, need: 'required' });
  }

  if (runningMembers(draft).length > 0) requireTestedTalos(draft, 'restore');

  for (const node of gone) askToForget(draft, node);
  const members = unlisted.flatMap(({ name, member }) => (member === undefined ? [] : name));
  for (const name of new Set([...members, ...membersOnlyIn(controlPlanes, draft)]))
    askToForget(draft, name, `member/${name}`);
}

/**
 * An etcd without a quorum lists no members, and a file that was imported meanwhile lacks the silent ones. Then only the backup shows that
 * the cluster has more control planes than the file.
 */
function membersOnlyIn(ofBackup: readonly string[], draft: Draft): readonly string[] {
  const planes = controlPlanesOf(draft);
  const isListUnread = draft.inventory.etcd.liveEvidence === undefined && planes.some(({ seen }) => hasEtcd(seen));
  const known = new Set(planes.flatMap(({ node, seen }) => [node.name, hostnameOf(seen)?.split('.')[0]]));
  return isListUnread && ofBackup.length > planes.length ? ofBackup.filter((name) => !known.has(name)) : [];
}

/** In a healthy etcd, all members but the last leave gracefully. The last member, or every member of an unhealthy etcd, must be wiped. */
function emptyControlPlanes(draft: Draft, running: readonly ObservedNode[], first: ObservedNode): void {
  const members = runningMembers(draft);
  const leaving = canMembersLeave(draft) ? members.filter(({ node }) => node !== first.node) : [];
  const left: string[] = [];

  for (const { node } of leaving) {
    emptyEtcd.add(draft, {
      node: node.name,
      because: 'a restore needs an empty etcd on all control planes',
      impact: 'live',
      waitsFor: left.slice(-1),
      waitingFor: `etcd on ${node.name} to leave`,
      estimateMs: ESTIMATES_MS.restart,
    });
    left.push(`empty-etcd/${node.name}`);
  }

  const wiped = members.filter((one) => !includesNode(leaving, one));
  for (const { node, seen } of wiped) addReset(draft, node, seen, left);

  // Reboot only after the old etcd is gone, because a rebooted node joins any member that still runs.
  const resets = wiped.map((one) => `reset-etcd/${nameOf(one)}`);
  for (const one of running) if (!includesNode(wiped, one)) addReboot(draft, one.node, resets);
}

/** Adds steps that remove stale state restored with the backup: the NOSPACE alarm, old bootstrap tokens and old CAs. */
function addRepairs(draft: Draft, { hasAlarm, oldTokens, oldExtensionCas }: RestoreSource, first: NodeSpec): void {
  const restored = [`recover-etcd/${first.name}`];
  if (hasAlarm)
    clearRestoredAlarm.add(draft, {
      node: first.name,
      because: 'the backup was taken while etcd was full',
      impact: 'live',
      waitsFor: restored,
      waitingFor: 'the alarm to be cleared',
      estimateMs: ESTIMATES_MS.restart,
    });

  kubernetesApi.add(draft, {
    because: 'etcd starts from the restored data',
    waitsFor: plannedStepIds(draft, [...restored, `clear-restored-alarm/${first.name}`]),
    waitingFor: 'the Kubernetes API to answer on a control plane',
    estimateMs: ESTIMATES_MS.kubernetesApi,
  });

  if (oldTokens.length > 0)
    revokeOldTokens.add(draft, {
      args: { ids: oldTokens },
      because: 'the backup is from before the bootstrap token was rotated',
      impact: 'live',
      waitsFor: ['kubernetes-api'],
      waitingFor: 'the old token to be deleted',
      estimateMs: ESTIMATES_MS.apply,
    });

  if (oldExtensionCas.length > 0)
    revokeOldCas.add(draft, {
      args: { ids: oldExtensionCas },
      because: 'the backup is from before a CA was rotated',
      impact: 'live',
      waitsFor: ['kubernetes-api'],
      waitingFor: 'the old CAs to be removed',
      estimateMs: ESTIMATES_MS.apply,
    });
}

/**
 * A pod that starts before the new CA is published cannot reach the API. Workers reboot only after that, and an erased
 * node's kubelet first needs a certificate from the same controller manager. The other control planes are already up, and reboot again in turn.
 * A rollout would not do: it misses bare pods, stalls on a lost node, and needs admission webhooks that may be among the broken pods.
 */
function addReadyWithNewCa(draft: Draft, first: ObservedNode, started: readonly ObservedNode[]): void {
  const because = 'the backup is from before the Kubernetes CA was rotated';
  awaitRootCa.add(draft, {
    args: { controlPlane: nameOf(first) },
    because,
    waitsFor: ['kubernetes-api'],
    waitingFor: 'the new CA in every namespace',
    estimateMs: ESTIMATES_MS.restart,
  });
  const early = started.filter((one) => wasPlanned(draft, `reboot-watchers/${nameOf(one)}`));
  let waitsFor = plannedStepIds(draft, ['await-root-ca', ...started.map((one) => `join-etcd/${nameOf(one)}`)]);

  for (const { node } of early) {
    rebootWatchers.add(draft, {
      node: node.name,
      item: 'ca',
      args: { role: node.role, isForCa: true },
      because,
      impact: 'reboot',
      waitsFor,
      waitingFor: `${node.name} to reboot`,
      estimateMs: rebootMs(node),
    });
    addReady(draft, node);
    waitsFor = [`node-rejoined/${node.name}`];
  }

  for (const one of started) if (!includesNode(early, one)) addReady(draft, one.node);
}

/** A name or a load balancer may lead to any of the restored control planes, so then all of them must serve. */
function addEndpointWait(draft: Draft, restored: readonly ObservedNode[]): void {
  const { endpoint, network } = draft.input.cluster;
  const atEndpoint = restored.filter((one) => isEndpointAmong(draft, [one]));
  const behind = atEndpoint.length > 0 ? atEndpoint : restored;

  awaitEndpoint.add(draft, {
    args: { controlPlanes: behind.map(nameOf), vip: endpoint.host === network.vip ? endpoint.host : undefined },
    because: 'a worker that reboots finds the cluster only at the endpoint',
    waitsFor: ['kubernetes-api'],
    waitingFor: `the endpoint ${endpoint.host} to answer`,
    estimateMs: ESTIMATES_MS.restart,
  });
}

/** Reboots up to `limits.maxUnavailable` workers at a time. */
function rebootWorkers(draft: Draft, workers: readonly ObservedNode[]): void {
  for (const [index, { node }] of workers.entries()) {
    const earlier = workers[index - draft.input.cluster.limits.maxUnavailable];
    const turn =
      earlier === undefined ? plannedStepIds(draft, ['await-root-ca']) : [`node-rejoined/${nameOf(earlier)}`];

    if (turn.length > 0)
      refreshKubelet.add(draft, {
        node: node.name,
        because: 'its kubelet has cached data from before the restore',
        impact: 'live',
        waitsFor: ['kubernetes-api'],
        waitingFor: `the kubelet of ${node.name} to restart`,
        estimateMs: ESTIMATES_MS.restart,
      });

    addReboot(draft, node, ['await-endpoint', ...plannedStepIds(draft, [`refresh-kubelet/${node.name}`]), ...turn]);
    addReady(draft, node);
  }
}

function addReboot(draft: Draft, node: NodeSpec, waitsFor: readonly string[]): void {
  rebootWatchers.add(draft, {
    node: node.name,
    args: { role: node.role },
    because: 'its kubelet and pods have cached data from before the restore',
    impact: 'reboot',
    waitsFor,
    waitingFor: `${node.name} to reboot`,
    estimateMs: rebootMs(node),
  });
}

function addReady(draft: Draft, { name, role }: NodeSpec): void {
  nodeRejoined.add(draft, {
    node: name,
    args: { cni: draft.input.cluster.network.cni.kind, role },
    because: 'its Node was restored from the backup',
    waitsFor: plannedStepIds(draft, [
      'kubernetes-api',
      ...['wait-configured', 'join-etcd', 'reboot-watchers'].map((kind) => `${kind}/${name}`),
      `reboot-watchers/${name}/ca`,
    ]),
    waitingFor: `${name} to be Ready`,
    estimateMs: ESTIMATES_MS.nodeReady,
  });
}
