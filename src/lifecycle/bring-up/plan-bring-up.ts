/** Plans the steps that turn configured nodes into a cluster: etcd, the Kubernetes API, and Ready Nodes. */
import { controlPlanes, type NodeSpec } from '../../spec/model.ts';
import {
  configOf,
  requestConsent,
  factDigests,
  plannedStepIds,
  reachedDigest,
  wasPlanned,
  type Draft,
} from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import { nodeIn, valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { isKept, planReboot } from './kept-machines.ts';
import {
  etcdText,
  hasEtcd,
  hasLeftEtcd,
  isAbandonedLearner,
  isVoter,
  readyText,
} from '../../observe/facts/node-state.ts';
import { knownIpsIn } from '../../observe/facts/known-ips.ts';
import { etcdStarters } from '../../spec/etcd-starter.ts';
import { onlyWayToEtcd } from './joins-at-endpoint.ts';
import { bootstrapEtcd } from './steps/bootstrap-etcd.ts';
import { restartEtcd } from './steps/restart-etcd.ts';
import { nodeReady } from './steps/node-ready.ts';
import { leaveEtcd } from './steps/leave-etcd.ts';
import { joinEtcd } from './steps/join-etcd.ts';
import { kubernetesApi } from './steps/kubernetes-api.ts';
import { emptyEtcdConsent } from './lost-data.ts';

export function planBringUp(draft: Draft): void {
  if (!canComeUp(draft)) return;
  planEtcd(draft);
  planKubernetes(draft);
}

/** True if the file's control planes have etcd, or can join or bootstrap it. Otherwise the plan would wait forever. */
function canComeUp(draft: Draft): boolean {
  const first = starterOf(draft);
  if (draft.inventory.etcd.existenceEvidence === undefined) return first !== undefined && !draft.barred.has(first.name);

  const { cluster, observation } = draft.input;
  const mayJoin = controlPlanes(cluster).some(({ name }) => !draft.barred.has(name));
  return mayJoin || observation.kubernetes.kind === 'read' || observation.nodes.some(hasEtcd);
}

/** A saved plan keeps its choice. The endpoint's control plane yields to the first in the file if this run may not touch it. */
function starterOf({ input: { cluster, observation, reviewedSteps, selected }, barred }: Draft): NodeSpec | undefined {
  const planes = controlPlanes(cluster);
  const reviewed = planes.find(({ name }) => reviewedSteps?.has(`bootstrap-etcd/${name}`));
  const best = etcdStarters(cluster, knownIpsIn(observation))
    .slice(0, 1)
    .find(({ name }) => !barred.has(name) && selected?.has(name) !== false);

  return reviewed ?? best ?? planes[0];
}

function planEtcd(draft: Draft): void {
  const { cluster, observation } = draft.input;
  const planes = controlPlanes(cluster);
  const first = starterOf(draft);
  if (first === undefined) return;

  if (draft.inventory.etcd.existenceEvidence === undefined) planBootstrap(draft, first, planes);
  for (const node of planes) {
    const observed = nodeIn(observation, node.name);
    if (
      observed === undefined ||
      draft.barred.has(node.name) ||
      isVoter(observed) ||
      (node === first && wasPlanned(draft, `bootstrap-etcd/${node.name}`))
    )
      continue;

    const etcd = valueOf(observed.facts.etcd);
    const isStuckLearner = etcd !== undefined && isAbandonedLearner(etcd, observation.at);
    if (isStuckLearner) planLearnerRemoval(draft, node, observed);
    if (isStuckLearner || hasLeftEtcd(observed)) planRestart(draft, node, observed);
    joinEtcd.add(draft, {
      node: node.name,
      args: { emptyEndpoint: emptyEndpointOf(draft, node) },
      because: etcdText(observed),
      facts: factDigests(draft, observed, ['etcd']),
      waitsFor: plannedStepIds(draft, [
        `wait-configured/${node.name}`,
        `keep-upgrade/${node.name}`,
        `bootstrap-etcd/${first.name}`,
        `restart-etcd/${node.name}`,
      ]),
      waitingFor: `etcd on ${node.name} to become a voter`,
      estimateMs: ESTIMATES_MS.joinEtcd,
    });
  }
}

/** The control plane at the endpoint, if etcd has started elsewhere and `node` has no other way to find it. */
function emptyEndpointOf(draft: Draft, node: NodeSpec): string | undefined {
  const way = onlyWayToEtcd(draft.input, configOf(draft, node.name));
  const seen = way && nodeIn(draft.input.observation, way.name);
  if (seen === undefined || isVoter(seen) || draft.inventory.etcd.existenceEvidence === undefined) return undefined;

  return seen.node;
}

/** Removes a stuck learner from etcd, since it would still be a learner after a reboot. */
function planLearnerRemoval(draft: Draft, node: NodeSpec, observed: NodeObservation): void {
  leaveEtcd.add(draft, {
    node: node.name,
    because: `etcd on ${node.name} has been a learner for too long: Talos no longer promotes it`,
    preconditions: ['it is a learner, without a vote'],
    facts: factDigests(draft, observed, ['etcd']),
    waitingFor: `etcd on ${node.name} to leave`,
    estimateMs: 10_000,
  });
}

function planRestart(draft: Draft, node: NodeSpec, observed: NodeObservation): void {
  restartEtcd.add(draft, {
    node: node.name,
    because: `etcd on ${node.name} has left its cluster, and Talos starts it again only when the node reboots`,
    impact: 'reboot',
    preconditions: ['the other control planes are up'],
    facts: factDigests(draft, observed, ['etcd']),
    waitsFor: plannedStepIds(draft, [`leave-etcd/${node.name}`]),
    waitingFor: `${node.name} to come back`,
    estimateMs: node.proxmox === undefined ? ESTIMATES_MS.rebootMetal : ESTIMATES_MS.rebootVirtual,
  });
}

function planBootstrap(draft: Draft, first: NodeSpec, planes: readonly NodeSpec[]): void {
  const { observation } = draft.input;
  const observed = nodeIn(observation, first.name);
  if (observed === undefined || draft.barred.has(first.name)) return;

  const names = planes.map((node) => node.name);
  const confirmed = names.filter((name) => isGoneForGood(draft, name));
  const others = names.filter((name) => !confirmed.includes(name));
  bootstrapEtcd.add(draft, {
    node: first.name,
    args: { controlPlanes: names, confirmed, lacksConsent: lacksLaterConsent(draft, others) || undefined },
    because: 'no control plane was seen to have etcd data or membership',
    preconditions: ['every control plane was read in one observation', 'none of them has etcd data or membership'],
    facts: planes.flatMap((node) => {
      const plane = nodeIn(observation, node.name);
      return plane === undefined ? [] : [reachedDigest(draft, plane), ...factDigests(draft, plane, ['etcd'])];
    }),
    waitsFor: plannedStepIds(draft, [`wait-configured/${first.name}`]),
    waitingFor: `etcd on ${first.name} to become a healthy member`,
    estimateMs: ESTIMATES_MS.bootstrap,
  });
}

/**
 * Asks for the consent to give the former data up, once these control planes are known to be empty. One that is only switched off usually has
 * its data, so until then the step is planned, and stops before it acts: the result is true in that case.
 */
function lacksLaterConsent(draft: Draft, planes: readonly string[]): boolean {
  const consent = emptyEtcdConsent(draft.input);
  if (consent === undefined) return false;

  const areEmpty = planes.every((name) => {
    const seen = nodeIn(draft.input.observation, name);
    return (seen && valueOf(seen.facts.etcd))?.kind === 'none' || wasPlanned(draft, `create-vm/${name}`);
  });
  const isGiven = requestConsent(draft, { ...consent, need: areEmpty ? 'required' : 'override' });

  return !isGiven && !areEmpty;
}

/** True if the user declared this control plane lost. A machine in maintenance mode needs no consent: its etcd is read later. */
function isGoneForGood(draft: Draft, node: string): boolean {
  const seen = nodeIn(draft.input.observation, node);
  if (seen?.facts.etcd.kind === 'read' || (seen?.reached.kind === 'maintenance' && !draft.barred.has(node)))
    return false;
  const loss = `etcd is bootstrapped without proof that ${node} has no etcd data`;
  return requestConsent(draft, { action: 'forget', subject: node, node, loss, need: 'override' });
}

function planKubernetes(draft: Draft): void {
  const { cluster, observation } = draft.input;
  const first = starterOf(draft);

  if (observation.kubernetes.kind === 'unread') {
    kubernetesApi.add(draft, {
      because: observation.kubernetes.why,
      waitsFor: plannedStepIds(
        draft,
        first === undefined ? [] : [`bootstrap-etcd/${first.name}`, `wait-configured/${first.name}`],
      ),
      waitingFor: 'the Kubernetes API to answer on a control plane',
      estimateMs: ESTIMATES_MS.kubernetesApi,
    });
  }

  const kept = cluster.nodes.filter((node) => {
    const observed = nodeIn(observation, node.name);
    return observed !== undefined && !draft.barred.has(node.name) && isKept(draft, node, observed);
  });
  for (const node of cluster.nodes) if (!kept.includes(node)) planReady(draft, node);
  for (const node of kept) planReboot(draft, node);
}

function planReady(draft: Draft, node: NodeSpec): void {
  const { cluster, observation } = draft.input;
  const observed = nodeIn(observation, node.name);
  if (observed === undefined || draft.barred.has(node.name)) return;

  const step = nodeReady.make(draft, {
    node: node.name,
    args: { cni: cluster.network.cni.kind, role: node.role },
    because: readyText(observed),
    facts: factDigests(draft, observed, ['kubernetesNode']),
    waitsFor: plannedStepIds(draft, [
      `wait-configured/${node.name}`,
      `keep-upgrade/${node.name}`,
      `join-etcd/${node.name}`,
      `bootstrap-etcd/${node.name}`,
      'kubernetes-api',
    ]),
    waitingFor:
      cluster.network.cni.kind === 'none'
        ? `${node.name} to register with Kubernetes`
        : `Node ${node.name} to be Ready`,
    estimateMs: ESTIMATES_MS.nodeReady,
  });

  // Omit the step if it is already done. Use the step's own `judge`, so that the planner and the engine never disagree.
  if (step.waitsFor.length > 0 || nodeReady.judge(step, observation).kind !== 'done') draft.steps.push(step);
}
