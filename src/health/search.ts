/** Helpers with which rules search the evidence. */
import { condenseMessage, removeEscapes, type NodeProblem } from '../observe/symptoms/problem.ts';
import type { ServiceObservation } from '../observe/facts/observation.ts';
import type { NodeEvidence, TroubledPod } from './evidence.ts';
import type { Component, Finder, TextMatcher, Detection } from './rule.ts';
import type { Remedy } from './remedy.ts';
import { withoutEndedErrors } from './ended-errors.ts';
import { asKubernetesName, kubernetesNameOfHost, type KubernetesName } from '../base/kubernetes-name.ts';
import type { RuleEvidence, With } from './needs.ts';

/** The name of a CNI's DaemonSet, or of one of its pods. */
export const CNI_AGENT: RegExp = /(^|\/)(kube-flannel|cilium|calico-node|kube-router|antrea-agent)(-\w{5})?$/;

/** A rule's result for one node. False, undefined or empty evidence means no fault. */
type FinderResult = Omit<Detection, 'node'> | false | undefined;
type NodeFinder<Seen> = (node: NodeEvidence, evidence: Seen, matches: TextMatcher) => FinderResult;

/** For a fault that is a value in a config or an object. No other fault, boot or run produces that. */
export const OWN_FAULT: Pick<Detection, 'follows' | 'normalDuring'> = { follows: [], normalDuring: [] };

/** Runs `find` on every node in the cluster file. */
export function onAnyNode<Seen extends RuleEvidence>(find: NodeFinder<Seen>): Finder<Seen> {
  return (evidence, matches) =>
    evidence.nodes.flatMap((node) => {
      const seen = find(node, evidence, matches);
      return seen && seen.evidence.length > 0 ? { node: node.name, ...seen } : [];
    });
}

/** Runs `find` on every configured node that is reachable. */
export function onNodes<Seen extends RuleEvidence>(find: NodeFinder<Seen>): Finder<Seen> {
  return onAnyNode((node, ...rest) => isUp(node) && find(node, ...rest));
}

/** Runs `find` once, for a cluster-wide fault. */
export function onCluster<Seen extends RuleEvidence>(
  find: (evidence: Seen, matches: TextMatcher) => FinderResult,
): Finder<Seen> {
  return (evidence, matches) => {
    const seen = find(evidence, matches);
    return seen && seen.evidence.length > 0 ? [seen] : [];
  };
}

export function isUp({ reached }: NodeEvidence): boolean {
  return reached.kind === 'secure';
}

export function controlPlaneEvidence({ nodes }: Pick<RuleEvidence, 'nodes'>): readonly NodeEvidence[] {
  return nodes.filter(({ isControlPlane }) => isControlPlane);
}

export function namesOf(nodes: readonly { readonly name: string }[]): readonly string[] {
  return nodes.map(({ name }) => name);
}

export function serviceOf({ facts }: NodeEvidence, id: string): ServiceObservation | undefined {
  return facts.services?.find((service) => service.id === id);
}

export function ipsOf({ addresses = [] }: NodeEvidence): readonly string[] {
  return addresses.map(({ address }) => address.replace(/\/.*/, ''));
}

/** The reachable node with this address. */
export function nodeAt({ nodes }: RuleEvidence, ip: string): NodeEvidence | undefined {
  return nodes.find((node) => isUp(node) && ipsOf(node).includes(ip));
}

/** Maps a Kubernetes Node name to the node's name in the cluster file. */
export function nodeNamed({ nodes }: RuleEvidence, name: string): string {
  return nodes.find(({ facts }) => facts.kubernetesNode?.name === name)?.name ?? name;
}

/** How far back logs are searched by default. A lasting fault is logged repeatedly, so older lines count as resolved. */
const RECENT_MS = 2 * 60_000;

/** Returns the recent lines of one of the node's logs, without errors that have ended. A longer `withinMs` asks for history, and keeps those. */
export function logOf(node: NodeEvidence, source: string, withinMs: number = RECENT_MS): readonly string[] {
  const lines = node.logs?.[source] ?? [];
  const now = node.now ?? lines.at(-1)?.at ?? 0;
  const current = withinMs > RECENT_MS ? lines : withoutEndedErrors(lines, now);
  return current.filter(({ at }) => at === 0 || now - at <= withinMs).map(({ text }) => text);
}

/** The last of these lines, short enough to print. */
export function lastQuotedLines(lines: readonly string[], count = 2): readonly string[] {
  return [...new Set(lines.map((line) => condenseMessage(removeEscapes(line))))].slice(-count);
}

/** The recent lines since the node's config last changed. An earlier line may be about a setting that is gone, and a lasting fault repeats. */
export function logSinceChange(node: NodeEvidence, source: string): readonly string[] {
  const { changedAt = 0 } = node.config ?? {};
  return logOf(node, source, Math.min(RECENT_MS, (node.now ?? Infinity) - changedAt));
}

export function inLogs(...sources: readonly string[]): Finder {
  return onNodes((node, _, matches) => ({
    evidence: sources.flatMap((source) =>
      lastQuotedLines(logSinceChange(node, source).filter(matches), 1).map((line) => `${source}: ${line}`),
    ),
  }));
}

/** Searches the whole kernel log, since a driver logs its error only once. */
export const inKernelLog: Finder = onNodes((node, _, matches) => ({
  evidence: lastQuotedLines(logOf(node, 'kernel', Infinity).filter(matches)),
}));

/**
 * True for a failed image pull. Includes failed services, because Talos abandons a pull after 20 minutes and fails the service with the pull
 * error.
 */
function isPullFailure({ kind, message }: NodeProblem): boolean {
  return kind === 'pull' || (kind === 'service-failed' && /failed to (pull|resolve)/.test(message));
}

/** The node's messages about crashed or failed services and static pods. */
export function crashesOf(node: NodeEvidence, service: RegExp): readonly string[] {
  return crashLoopsOf(node, service).evidence;
}

/** Like `crashesOf`, for a rule whose title says that something keeps crashing. */
export function crashLoopsOf(
  { problems = [] }: NodeEvidence,
  service: RegExp,
): Pick<Detection, 'evidence' | 'crashes'> {
  const found = problems.filter(
    (problem) =>
      (problem.kind === 'crash' || problem.kind === 'service-failed') &&
      !isPullFailure(problem) &&
      service.test(problem.service ?? ''),
  );
  const [first] = found;

  return {
    evidence: found.map(({ message }) => message),
    crashes: first?.kind === 'crash' ? first.service : undefined,
  };
}

/** Finds service crashes that match one of the rule's texts. */
export function inCrashes(service: RegExp): Finder {
  return onNodes((node, _, matches) => {
    const crashes = crashesOf(node, service);
    const logs = Object.keys(node.logs ?? {}).filter((source) => service.test(source));
    const logLines = crashes.length === 0 ? [] : logs.flatMap((source) => logOf(node, source));
    return { evidence: crashes.some(matches) ? crashes.filter(matches) : lastQuotedLines(logLines.filter(matches), 1) };
  });
}

/** Skips pods on nodes that are down, since their status is stale. */
function podsOf(evidence: With<'pods'>): readonly TroubledPod[] {
  const down = new Set(namesOf(evidence.nodes.filter((node) => !isUp(node))));
  return evidence.pods.filter(({ node = '' }) => !down.has(nodeNamed(evidence, node)));
}

/** The agents and static pods on which every other pod depends. */
const VITAL = /^kube-system\/kube-(apiserver|controller-manager|scheduler|proxy|vip)\b/;

/** Confines a fault to the workloads of these pods or controllers. Their Services and webhooks begin with the same word. */
export function confinedTo(names: readonly string[]): Pick<Detection, 'workloads' | 'isConfined'> {
  return {
    workloads: names.map((name) => /^[^/]*\/(kube-)?[^-]*/.exec(name)?.[0] ?? name),
    isConfined: !names.some((name) => VITAL.test(name) || CNI_AGENT.test(name)),
  };
}

type PodFinder = (pod: TroubledPod, matches: TextMatcher) => readonly string[];

/** Reports each pod for which `find` returns evidence. */
export function onPods(find: PodFinder, more?: (pod: TroubledPod) => Partial<Detection>): Finder<With<'pods'>> {
  return (evidence, matches) =>
    podsOf(evidence).flatMap((pod) => {
      const lines = lastQuotedLines(find(pod, matches), 1).map((line) => `pod ${pod.name}: ${line}`);
      return lines.length === 0
        ? []
        : {
            node: pod.node && nodeNamed(evidence, pod.node),
            pod: pod.name,
            ...confinedTo([pod.name]),
            ...more?.(pod),
            evidence: lines,
          };
    });
}

/** As `onPods`, with a remedy that names the pod. */
export function onPodsWith(
  remedyFor: (namespace: string, pod: string) => Remedy,
  find: PodFinder,
): Finder<With<'pods'>> {
  return onPods(find, ({ name }) => ({ remedy: remedyFor(name.replace(/\/.*/, ''), name.replace(/.*\//, '')) }));
}

export const inPods: Finder<With<'pods'>> = onPods(({ messages }, matches) => messages.filter(matches));

export const inVolumes: Finder = onNodes(({ facts }, _, matches) =>
  ofVolumes((facts.volumes ?? []).filter(({ phase, error = '' }) => phase !== 'ready' && matches(error))),
);

export function ofVolumes(
  volumes: readonly { readonly id: string; readonly error?: string }[],
): Omit<Detection, 'node'> {
  return {
    evidence: volumes.map(({ id, error = '' }) => `volume ${id}: ${condenseMessage(error)}`),
    // Only pods wait for a user volume.
    produces: volumes.every(({ id }) => id.startsWith('u-'))
      ? ['volume-fails', 'pod-stuck', 'system-pod-crashes', 'health']
      : undefined,
    settings: volumes.map(({ id }) => (id.startsWith('u-') ? `UserVolumeConfig/${id.slice(2)}` : `VolumeConfig/${id}`)),
  };
}

/** The failed pulls that match: of the installer, of services, of static pods and of other pods. */
export function failedPulls(
  node: NodeEvidence,
  evidence: With<'pods'>,
  matches: TextMatcher,
  count = 2,
): Omit<Detection, 'node'> {
  const ofNode = [
    ...[node.facts.install?.failure ?? ''].filter((failure) => /pull/i.test(failure)),
    ...(node.problems ?? []).flatMap((problem) => (isPullFailure(problem) ? problem.message : [])),
  ].filter(matches);
  const ofPods = podsWithFailedPull(node, evidence, matches);
  const podLines = ofPods.map(({ name, message }) => `pod ${name}: ${lastQuotedLines([message]).join('')}`);

  return {
    evidence: [...lastQuotedLines(ofNode, count), ...podLines].slice(-count),
    ...confinedTo(ofPods.map(({ name }) => name)),
    ...(ofNode.length > 0 && { isConfined: false }),
  };
}

/** Each `name` is `NAMESPACE/POD`. */
export function podsWithFailedPull(
  node: NodeEvidence,
  evidence: With<'pods'>,
  matches: TextMatcher,
): readonly { readonly name: string; readonly message: string }[] {
  return podsOf(evidence).flatMap(({ name, node: own = '', messages }) => {
    const message = messages.find((one) => /failed to (pull|resolve)/i.test(one));
    return nodeNamed(evidence, own) === node.name && message !== undefined && matches(message) ? { name, message } : [];
  });
}

export const inPulls: Finder<With<'pods'>> = onAnyNode((node, evidence, matches) =>
  failedPulls(node, evidence, matches),
);

/** What can make a node's call to a server fail with this error. A server that answers or refuses was found and reached. */
export function possibleCausesOfDial(error: string): readonly Component[] {
  if (error.includes('lookup ')) return ['link', 'gateway', 'dns'];
  return /timeout|deadline|no route|unreachable/i.test(error) ? ['link', 'gateway'] : [];
}

/** Reports findings of `ichor plan` as faults, with the same wording. */
export function inFindings(...rules: readonly string[]): Finder {
  return ({ findings, pending }) =>
    findings
      .filter(({ rule }) => rules.includes(rule))
      .map(({ node, message, hint }) => ({
        ...(node !== undefined && { node }),
        // What hinders a new node does the cluster no harm.
        severity: pending?.newNodes.includes(node ?? '') === true ? ('warning' as const) : undefined,
        evidence: [message],
        summary: (nodes: string, isPlural: boolean) => (isPlural ? `${message} (affects ${nodes})` : message),
        remedy: hint,
      }));
}

/** Replaces the remedy `ichor apply` with a restore, if apply would create an empty cluster in place of a backup or an unfinished restore. */
export function preferringRestore(find: Finder): Finder {
  return (evidence, matches) => {
    const former = evidence.findings.find(({ rule }) => rule === 'restore-unfinished' || rule === 'backup-exists');
    const isEmpty = !evidence.nodes.some(({ facts }) => facts.etcd !== undefined && facts.etcd.kind !== 'none');
    const remedy =
      former !== undefined && isEmpty
        ? `No control plane has etcd data, and ${former.message}. ${former.hint}`
        : undefined;

    return find(evidence, matches).map((detection) => ({ ...detection, ...(remedy !== undefined && { remedy }) }));
  };
}

export function inDiagnostics(id: string): Finder {
  return onNodes(({ problems = [] }) => ({
    evidence: problems.filter((one) => one.kind === 'diagnostic' && one.id === id).map(({ message }) => message),
  }));
}

export function combineFinders<Seen extends RuleEvidence>(...finders: readonly Finder<NoInfer<Seen>>[]): Finder<Seen> {
  return (evidence, matches) => finders.flatMap((find) => find(evidence, matches));
}

/** The nodes, other than this one, for which `read` gives the same value. */
export function nodesWithSameValue(
  node: NodeEvidence,
  { nodes }: RuleEvidence,
  read: (one: NodeEvidence) => string | undefined,
): readonly string[] {
  return read(node)
    ? namesOf(nodes.filter((other) => other !== node && isUp(other) && read(other) === read(node)))
    : [];
}

/** Restricts `find` to nodes that pass the test. A log line is a fault only while the node still shows its effect. */
export function onNodesWhere(test: (node: NodeEvidence) => boolean, find: Finder): Finder {
  return (evidence, matches) => find({ ...evidence, nodes: evidence.nodes.filter(test) }, matches);
}

/** The name of a node's Node. */
export function nodeObjectOf({ name, facts }: Pick<NodeEvidence, 'name' | 'facts'>): KubernetesName {
  const registered = facts.kubernetesNode?.name;

  return registered === undefined ? kubernetesNameOfHost(name) : asKubernetesName(registered);
}
