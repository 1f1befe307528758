/** The conditions of a healthy cluster, in the order in which they can come true. */
import type { Condition, ConditionStage } from './condition.ts';
import { failed, notChecked, type HealthCheck, type HealthInput, type Verdict } from './check.ts';
import { bootFinished } from './conditions/boot-finished.ts';
import { controlPlaneComponents } from './conditions/control-plane-components.ts';
import { coreDns } from './conditions/coredns.ts';
import { diskPressure } from './conditions/disk-pressure.ts';
import { diskSizes } from './conditions/disk-sizes.ts';
import { etcdHealthy } from './conditions/etcd-healthy.ts';
import { etcdMembers } from './conditions/etcd-members.ts';
import { certificates } from './conditions/certificates.ts';
import { endpoint } from './conditions/endpoint.ts';
import { ingress } from './conditions/ingress.ts';
import { storage } from './conditions/storage.ts';
import { gitOps } from './conditions/gitops.ts';
import { kubeProxy } from './conditions/kube-proxy.ts';
import { kubeletHealthy } from './conditions/kubelet-healthy.ts';
import { kubernetesApi } from './conditions/kubernetes-api.ts';
import { memorySizes } from './conditions/memory-sizes.ts';
import { noDiagnostics } from './conditions/no-diagnostics.ts';
import { nodeEdited } from './conditions/node-edited.ts';
import { nodesReady } from './conditions/nodes-ready.ts';
import { nodesRegistered } from './conditions/nodes-registered.ts';
import { nodesSchedulable } from './conditions/nodes-schedulable.ts';
import { podNetwork } from './conditions/pod-network.ts';
import { staticPods } from './conditions/static-pods.ts';
import { talosApi } from './conditions/talos-api.ts';
import { versionSkew } from './conditions/version-skew.ts';
import { volumesReady } from './conditions/volumes-ready.ts';
import { capabilityChecks } from './conditions/capabilities.ts';
import { controlPlaneNodes } from './every-node.ts';
import { isNotPermitted } from '../base/not-permitted.ts';

const HEALTH_CHECKS: readonly HealthCheck[] = [
  talosApi,
  etcdHealthy,
  etcdMembers,
  memorySizes,
  diskSizes,
  noDiagnostics,
  kubeletHealthy,
  bootFinished,
  kubernetesApi,
  nodesRegistered,
  staticPods,
  controlPlaneComponents,
  nodesReady,
  podNetwork,
  diskPressure,
  versionSkew,
  kubeProxy,
  coreDns,
  endpoint,
  storage,
  ingress,
  certificates,
  gitOps,
  nodesSchedulable,
  nodeEdited,
  volumesReady,
];

/** These compare the cluster with its file. */
const CHECKS_OF_FILE: ReadonlySet<string> = new Set(['image-content', nodeEdited.name]);

const STAGES: readonly ConditionStage[] = ['talos-api', 'kubernetes-api', 'ready', 'parts'];

const PREREQUISITE_CHECKS: ReadonlySet<string> = new Set(
  HEALTH_CHECKS.flatMap(({ name, isPrerequisite }) => (isPrerequisite ? name : [])),
);

/**
 * Evaluates all conditions once, stage by stage. If a prerequisite fails, later stages are not checked and stay `running`, since they would
 * only repeat that failure. Other failures hide nothing.
 */
export async function checkHealth(input: HealthInput): Promise<readonly Condition[]> {
  const conditions: Condition[] = [];
  const all = [...HEALTH_CHECKS, ...capabilityChecks(input)].filter(
    ({ name }) => (input.cluster.running === undefined || !CHECKS_OF_FILE.has(name)) && input.only?.has(name) !== false,
  );

  for (const stage of STAGES) {
    const checks = all.filter((check) => check.stage === stage);
    const blocker = conditions.find((condition) => isBlocking(condition, stage, input));
    const isAsked = blocker === undefined || (stage === 'parts' && input.isThorough === true);

    if (!isAsked)
      conditions.push(
        ...checks.map(({ name, title }) => ({ name, title, stage, nodes: [], ...notChecked(blocker.title) })),
      );
    else conditions.push(...(await Promise.all(checks.map((check) => runCheck(check, input)))));
  }

  return conditions;
}

/**
 * True if this condition's failure keeps `stage` from being checked. While nodes come up, the slow checks of images, hardware and features
 * (`parts`) are skipped. In a thorough check, one node's failure does not block checks of the other nodes.
 */
function isBlocking(
  { name, state, message, isLasting, nodes = [] }: Condition,
  stage: ConditionStage,
  input: HealthInput,
): boolean {
  if (state !== 'failed' || isNotPermitted(message)) return false;
  const isOfSome =
    name === talosApi.name || (name === etcdHealthy.name && nodes.length < controlPlaneNodes(input).length);
  if (input.isThorough === true && isOfSome && input.kubernetes.kind === 'open') return false;
  return PREREQUISITE_CHECKS.has(name) || (stage === 'parts' && isLasting !== true);
}

/** True if no condition has failed or is still unchecked. Waiting for a CNI is not a failure. */
export function isSettled(conditions: readonly Condition[]): boolean {
  return conditions.every((condition) => condition.state !== 'failed' && condition.state !== 'running');
}

/** True if waiting longer would change nothing, since any remaining failure needs a person. */
export function isFinal(conditions: readonly Condition[]): boolean {
  return isSettled(conditions.filter(({ isLasting }) => isLasting !== true));
}

async function runCheck(check: HealthCheck, input: HealthInput): Promise<Condition> {
  const verdict = withRefusalAsUnread(await check.check(input), input);

  return { name: check.name, title: check.title, stage: check.stage, nodes: [], ...verdict };
}

/** A request that limited credentials may not make says nothing of the cluster. If they may not list Nodes, no check gets a session. */
function withRefusalAsUnread(verdict: Verdict, { kubernetes }: HealthInput): Verdict {
  if (verdict.state === 'failed' && isNotPermitted(verdict.message)) return { ...verdict, isUnread: true };

  const lacksSession = verdict.state === 'running' && kubernetes.kind === 'closed' && isNotPermitted(kubernetes.why);
  return lacksSession ? { ...failed(kubernetes.why), isUnread: true } : verdict;
}
