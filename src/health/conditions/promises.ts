/** Checks one hardware profile or feature by running its catalogue probes on each of its nodes and in the cluster. */
import { keyOf } from '../../catalog/kernel-args/kernel-args.ts';
import {
  describeProbe,
  isClusterProbe,
  needsKubernetes,
  type NodeProbe,
  type Probe,
} from '../../catalog/probes/probe.ts';
import type { ConfigMap, KubernetesNode, NamespacedName } from '../../kubernetes/port.ts';
import type { NodeSpec } from '../../spec/model.ts';
import {
  failed,
  failedPermanently,
  skipped,
  succeeded,
  waiting,
  type HealthCheck,
  type HealthInput,
  type HealthNode,
  type Verdict,
} from '../check.ts';
import { unseen, type ProbeAnswer } from '../../observe/probes/answer.ts';
import { KUBERNETES, undecided, withMore } from '../combined-verdict.ts';
import { askCluster } from '../probes/ask-cluster.ts';
import { askNode } from '../../observe/probes/ask-node.ts';
import type { NodeReaders } from '../probes/node-readers.ts';
import { isProbePending, pendingOn } from '../pending-edits.ts';
import { patchesKey } from '../../spec/patched.ts';

export interface ExpectedCapability {
  readonly kind: 'hardware' | 'feature';
  readonly name: string;
  /** How to install the in-cluster component, if Ichor does not. */
  readonly installation?: string;
  /** The nodes that should have the hardware or feature, each with its probes. */
  readonly nodes: readonly { readonly spec: NodeSpec; readonly probes: readonly Probe[] }[];
}

/** A probe's answer and its origin: a node or the cluster. */
interface LocatedAnswer {
  readonly place: string;
  readonly answer: ProbeAnswer;
  /** The probe awaits an edit, on which the node's other probes may depend too. */
  readonly isPending?: boolean;
  /** The probe reads one setting, and depends on no other. */
  readonly isDirect?: boolean;
  /** The probe checks the volume on which the feature keeps its data. */
  readonly isOfVolume?: boolean;
}

const NOT_APPLIED = 'not applied yet';

export function capabilityCheck(
  capability: ExpectedCapability,
  nodes: NodeReaders,
  cluster: ClusterFacts,
): HealthCheck {
  return {
    name: `${capability.kind}-${capability.name}`,
    title: `${capability.kind} ${capability.name}`,
    stage: 'parts',
    async check(input) {
      // A separate condition reports an unreachable Kubernetes API.
      const isAskable = (probe: Probe): boolean => input.kubernetes.kind === 'open' || !needsKubernetes(probe);
      const probesPerNode = capability.nodes.map(({ spec, probes }) => ({ spec, probes: probes.filter(isAskable) }));
      const asked = await Promise.all(probesPerNode.map((node) => runNodeProbes(node, input, { nodes, cluster })));
      const perNode = asked.flatMap(withoutPendingAnswers);
      if (perNode.length === 0) return skipped(NOT_APPLIED);

      const shared = probesPerNode[0]?.probes.filter(isClusterProbe) ?? [];
      const ofCluster = await Promise.all(
        shared.map(async (probe): Promise<LocatedAnswer> => ({
          place: 'cluster',
          answer: await askCluster(probe, input),
        })),
      );
      const silent = input.nodes.filter(
        ({ kind, spec }) => kind === 'closed' && capability.nodes.some((node) => node.spec.name === spec.name),
      );
      const answers = [...perNode.flat(), ...ofCluster];
      const verdict = verdictOf(answers, perNode.length, [
        ...silent.map(({ spec }) => spec.name),
        ...(capability.nodes.some(({ probes }) => !probes.every(isAskable)) ? [KUBERNETES] : []),
      ]);
      if (verdict.state === 'waiting' && input.pending?.newAddons.includes(capability.name))
        return skipped(NOT_APPLIED);

      const isAbsent = ofCluster.length > 0 && ofCluster.every(({ answer }) => answer.kind === 'waits');
      return verdict.state === 'waiting' && isAbsent && capability.installation !== undefined
        ? { ...verdict, message: `not installed in the cluster: ${capability.installation}` }
        : verdict;
    },
  };
}

/** Leaves out a node that awaits an edit, except for the failures that this edit cannot explain. */
function withoutPendingAnswers(own: readonly LocatedAnswer[]): readonly (readonly LocatedAnswer[])[] {
  if (!own.some(({ isPending }) => isPending)) return [own];
  const faults = own.filter(({ answer, isDirect, isPending }) => answer.kind === 'fails' && isDirect && !isPending);
  return faults.length === 0 ? [] : [faults];
}

/** Cluster facts shared by all hardware and feature checks. */
export interface ClusterFacts {
  /** The Node object of a node of the spec, or why there is none. */
  nodeOf(node: HealthNode): Promise<KubernetesNode | string>;
  /** Reads a ConfigMap once and shares the result between nodes. Rejects if Kubernetes does not answer. */
  configMap(place: NamespacedName): Promise<ConfigMap | undefined>;
}

interface ProbeContext {
  readonly nodes: NodeReaders;
  readonly cluster: ClusterFacts;
}

async function runNodeProbes(
  { spec, probes }: ExpectedCapability['nodes'][number],
  input: HealthInput,
  { nodes, cluster }: ProbeContext,
): Promise<readonly LocatedAnswer[]> {
  const node = input.nodes.find((candidate) => candidate.spec.name === spec.name);
  const own = probes.filter((probe) => !isClusterProbe(probe) && isWanted(probe, spec));
  const answered = (probe: Probe, answer: ProbeAnswer): LocatedAnswer => ({
    place: spec.name,
    answer,
    isDirect: ['extension', 'kernel-argument', 'sysctl'].includes(probe.kind),
    isOfVolume: probe.kind === 'volume',
    isPending: answer.kind !== 'holds' && isProbePending(pendingOn(input.pending, spec.name), probe),
  });

  // A separate condition reports an unreachable node.
  if (node === undefined || node.kind === 'closed') return [];

  const probeTarget = {
    reader: nodes.readerOf(node),
    kubernetesNode: () => cluster.nodeOf(node),
    configMap: cluster.configMap,
  };

  return Promise.all(
    own.map(async (probe) =>
      answered(
        probe,
        isNodeProbe(probe) ? await askNode(probe, probeTarget, input.signal) : unseen(describeProbe(probe)),
      ),
    ),
  );
}

function isNodeProbe(probe: Probe): probe is NodeProbe {
  return !isClusterProbe(probe) && probe.kind !== 'unseen';
}

/** Settings that the user has overridden or removed are not checked. */
function isWanted(probe: Probe, { image, patches }: NodeSpec): boolean {
  if (probe.kind === 'kernel-argument')
    return image.kernelArgs.includes(probe.argument) || !image.kernelArgs.map(keyOf).includes(keyOf(probe.argument));
  if (probe.kind === 'sysctl') return !patchesKey({ patches }, probe.key);
  return true;
}

function verdictOf(answers: readonly LocatedAnswer[], nodeCount: number, silent: readonly string[]): Verdict {
  const linesOfKind = (kind: ProbeAnswer['kind']): readonly string[] =>
    answers.filter(({ answer }) => answer.kind === kind).map(({ place, answer }) => `${place}: ${answer.text}`);
  const failures = linesOfKind('fails');
  const pending = linesOfKind('waits');
  const unverifiable = [...new Set(linesOfKind('unseen'))];
  const evidence = [...failures, ...pending, ...linesOfKind('holds'), ...unverifiable];
  const lasting = answers.find(({ answer }) => answer.kind === 'fails' && answer.isLasting === true);
  if (lasting !== undefined)
    return failedPermanently(withMore(`${lasting.place}: ${lasting.answer.text}`, failures.length), evidence);

  const [first] = failures;
  const isUnread = answers.every(({ answer }) => answer.kind !== 'fails' || answer.isUnread);
  if (first !== undefined)
    return {
      ...failed(withMore(first, failures.length), evidence),
      ...(isUnread && { isUnread }),
      explainedNodes: nodesWithoutVolume(answers),
    };

  if (silent.length > 0) return undecided(silent, nodeCount, evidence);

  const [later] = pending;
  if (later !== undefined) return waiting(withMore(later, pending.length), evidence);

  const whole = `${nodeCount} of ${nodeCount} nodes`;
  // Probes that Ichor cannot verify are reported, but do not count as passed.
  if (linesOfKind('holds').length === 0) return waiting('Ichor cannot test this, so check it yourself', evidence);

  return succeeded(unverifiable.length === 0 ? whole : `${whole} (some requirements cannot be checked)`, evidence);
}

/** The nodes on which the feature's volume is not ready. Undefined if the feature also fails anywhere else. */
function nodesWithoutVolume(answers: readonly LocatedAnswer[]): readonly string[] | undefined {
  const failures = answers.filter(({ answer }) => answer.kind === 'fails');
  const nodes = new Set(failures.filter(({ isOfVolume }) => isOfVolume).map(({ place }) => place));

  return failures.every(({ place }) => nodes.has(place)) ? [...nodes] : undefined;
}
