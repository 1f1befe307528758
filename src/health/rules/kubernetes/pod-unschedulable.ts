import { defineRule, type Detection } from '../../rule.ts';
import { namesOf, onPods, OWN_FAULT } from '../../search.ts';
import type { TroubledPod } from '../../evidence.ts';
import { conditional, inspect, thenApply } from '../../remedy.ts';
import { taintSettings, WORKLOAD_OBJECTS } from '../settings.ts';
import { isFaultTaint } from '../../object-facts.ts';
import { THE_FILE } from '../../file-terms.ts';
import type { RuleEvidence, With } from '../../needs.ts';

const CONTROL_PLANE_TAINT = 'node-role.kubernetes.io/control-plane';

export const podUnschedulable = defineRule({
  id: 'pod-unschedulable',
  component: 'workloads',
  follows: ['machine', 'disk', 'kubelet', 'extensions', 'cni', 'node', 'workloads'],
  reads: ['pods'],
  needs: ['pods', 'nodeObjects'],
  normalDuring: ['run'],
  title: 'A pod cannot be scheduled on any node',
  why: 'Typical reasons are taints, too little CPU or memory, or a volume on another node. Control planes run no workloads by default.',
  settings: [],
  objects: { kinds: WORKLOAD_OBJECTS },
  remedy: [
    `Add a worker, or set \`scheduling: true\` in ${THE_FILE}`,
    thenApply(),
    ". Otherwise lower the pod's requests.",
  ],
  texts: { other: ['nodes are available'] },
  find(evidence) {
    const unscheduled = onPods(
      ({ reason, messages }) => (reason === 'Unschedulable' ? messages : []),
      (pod) => withMissingNode(pod, evidence),
    );

    return unscheduled(evidence, () => true).map((seen) => ({
      ...seen,
      involves: namesOf(evidence.nodes),
      ...(seen.remedy === undefined && { ...withCause(seen), ...withTaints(seen, evidence) }),
    }));
  },
});

/** Without a cluster file, such a pod may be the only trace of a machine whose Node was deleted. */
function withMissingNode({ selectedNode }: TroubledPod, { nodeObjects }: With<'nodeObjects'>): Partial<Detection> {
  // The label has the short host name, also where the Node is registered under the full one.
  const hostOf = (name: string): string => name.replace(/\..*/, '');
  if (selectedNode === undefined || nodeObjects.some(({ name }) => hostOf(name) === hostOf(selectedNode))) return {};

  return {
    message: `A pod selects the Node ${selectedNode}, which does not exist`,
    remedy: `If the machine ${selectedNode} still runs, restart its kubelet, which then registers the Node again. If it is permanently lost, correct the \`nodeSelector\` or the affinity of the pod.`,
  };
}

/** More nodes do not help a pod that waits for a volume or for a certain node. */
function withCause({ evidence }: Detection): Partial<Detection> {
  const text = evidence.join(' ');
  if (/persistentvolumeclaim/i.test(text))
    return {
      remedy: [
        'The pod waits for a volume. ',
        inspect('kubectl describe pvc -A'),
        ' shows why. Install a provisioner, such as the feature `local-path`, or correct the `storageClassName` of the PVC.',
      ],
    };

  if (/0\/(\d+) nodes are available: \1 node\(s\) didn't match Pod's node affinity/.test(text))
    return {
      remedy: 'No Node has the labels that the pod selects. Correct its `nodeSelector` or affinity, or label a node.',
    };

  if (text.includes('Too many pods'))
    return { remedy: "Raise the kubelet's `maxPods`, remove some pods, or add a node." };

  return {};
}

/** Adds the taints' names to the evidence, since the scheduler's message gives only a count. */
function withTaints(seen: Detection, { nodes }: RuleEvidence): Partial<Detection> {
  const tainted = nodes.flatMap(({ name, facts: { kubernetesNode } }) =>
    (kubernetesNode?.taints ?? []).flatMap((key) =>
      key === CONTROL_PLANE_TAINT ? [] : { name, node: kubernetesNode?.name ?? name, key },
    ),
  );
  const [first] = tainted;
  if (first === undefined || !seen.evidence.some((line) => line.includes('untolerated taint'))) return {};

  // The pod would wait even if every node were healthy.
  const isEverywhere = nodes.every(({ facts }) => facts.kubernetesNode?.taints?.some((key) => !isFaultTaint(key)));
  return {
    ...(isEverywhere && OWN_FAULT),
    evidence: [...seen.evidence, ...tainted.map(({ name, key }) => `${name} has the taint ${key}`)],
    settings: taintSettings(tainted.map(({ key }) => key)),
    remedy: [
      'Give the pod a toleration, or remove the taint. If it was set with kubectl, run ',
      conditional(
        'kubectl taint node',
        ...new Set(tainted.flatMap(({ node, key }) => (key === first.key ? node : []))),
        `${first.key}-`,
      ),
      '.',
    ],
  };
}
