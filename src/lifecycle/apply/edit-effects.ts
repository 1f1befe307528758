/**
 * Warns of edits that leave the cluster running, and break something that no pod test can see. Such an edit may be intended, so it is
 * neither refused nor reverted.
 */
import { messageOf } from '../../base/errors.ts';
import { nodeNames } from '../../base/node-names.ts';
import { once } from '../../base/once.ts';
import { visibleText } from '../../base/visible-text.ts';
import { readLoad } from '../../kubernetes/drain/load.ts';
import { mayRunOn, type SchedulingNode } from '../../kubernetes/drain/placement.ts';
import { needsEviction, type PlacedPod } from '../../kubernetes/drain/pods.ts';
import type { ClusterLoad } from '../../kubernetes/drain/preview.ts';
import type { Taint } from '../../kubernetes/drain/taints.ts';
import { registeredNode } from '../../observe/facts/kubernetes-nodes.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { configOf } from '../../render/configured.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes, wantedIp, type NodeSpec } from '../../spec/model.ts';
import { readActiveMachineConfig } from '../../talos-api/resources/machine-config.ts';
import { configValues } from '../../talos/config-values.ts';
import { effectiveConfig } from '../../talos/effective/effective-config.ts';
import type { EffectiveKubernetes } from '../../talos/effective/kubernetes.ts';
import { API_CERTIFICATE_NAMES } from '../../talos/settings/rows/control-plane.ts';
import { kubeletArguments, NODE_TAINTS } from '../../talos/settings/rows/kubelet.ts';
import { anyOf, matchSettings } from '../../talos/settings/setting.ts';
import type { Plan } from '../core/plan/plan.ts';
import type { RunDeps } from '../core/runner/operation.ts';
import { openNode } from '../core/step/change-node.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { writeNode } from '../config/index.ts';
import { nodesGetting } from './sent-differences.ts';

const TAINTS = anyOf(
  NODE_TAINTS,
  matchSettings('cluster.allowSchedulingOnControlPlanes', 'cluster.allowSchedulingOnMasters'),
);
const CLOUD_PROVIDER = anyOf(kubeletArguments('cloud-provider'), matchSettings('cluster.externalCloudProvider'));
const CLOUD_CONTROLLER = /cloud-controller|\bccm\b/;
const CONTROL_PLANE: Taint = { key: 'node-role.kubernetes.io/control-plane', effect: 'NoSchedule' };

interface Edit {
  readonly plan: Plan;
  readonly input: PlanInput;
  readonly readLoad: () => Promise<ClusterLoad>;
  readonly readRunning: (node: NodeSpec) => Promise<EffectiveKubernetes>;
}

/** Reads nothing unless the plan sends one of these settings to a running node. */
export async function findEditEffects(
  { tools }: RunDeps,
  plan: Plan,
  signal: AbortSignal,
  input: PlanInput,
): Promise<readonly Finding[]> {
  const session = input.observation.kubernetes.kind === 'read' ? tools.kubernetes?.() : undefined;
  if (session === undefined) return [];

  const edit: Edit = {
    plan,
    input,
    readLoad: once(() => readLoad(session, { signal })),
    async readRunning({ name }) {
      const open = await openNode(name, { ...tools, signal });
      const config = open && (await readActiveMachineConfig(open.session, open.options));
      if (config === undefined) throw new Error(`${name} does not show its config`);

      return effectiveConfig(configValues(config.text) ?? []).kubernetes;
    },
  };

  const checks = [
    ['workloads-cannot-restart', 'whether the workloads tolerate the new taints', findUntolerated],
    ['cloud-controller-missing', 'whether a cloud controller runs', findMissingCloudController],
    ['certificate-name-dropped', "whether a name leaves the API server's certificate", findDroppedNames],
  ] as const;

  const found = checks.map(([rule, question, check]) =>
    check(edit).catch((reason: unknown): readonly Finding[] => {
      signal.throwIfAborted();
      return [{ ...byRule(rule), message: `Ichor cannot tell ${question}: ${messageOf(reason)}` }];
    }),
  );

  return (await Promise.all(found)).flat();
}

async function findUntolerated({ plan, input, readLoad: read }: Edit): Promise<readonly Finding[]> {
  const written = new Set(writeNode.among(plan.steps).map(({ node }) => node));
  const edited = new Set([
    ...nodesGetting(TAINTS, plan.steps, input),
    ...input.cluster.nodes.filter(({ name }) => written.has(name)),
  ]);
  const wanted = new Map(
    [...edited].map((node) => [registeredNode(node.name, input.observation)?.name, taintsOf(node, input)]),
  );
  if ([...wanted.values()].every(({ length }) => length === 0)) return [];

  const { nodes, pods, localClaims } = await read();
  const tainted = nodes.map((node) => ({ ...node, taints: wanted.get(node.name) ?? node.taints }));
  const fits = (pod: PlacedPod, some: readonly SchedulingNode[]): boolean =>
    some.some((node) => mayRunOn(pod, node, localClaims));

  const stranded = pods.filter((pod) => needsEviction(pod) && fits(pod, nodes) && !fits(pod, tainted));
  const names = new Set(stranded.map(({ namespace, controller }) => `${namespace}/${controller?.name}`));
  if (names.size === 0) return [];

  return [
    {
      ...byRule('workloads-cannot-restart'),
      message: `with the new taints, no node can schedule a new pod of ${visibleText([...names].toSorted().join(', '))}`,
      hint: 'A pod that is replaced stays Pending. Give these workloads a toleration, or leave a node without the taint.',
    },
  ];
}

/** The kubelet's own taints are left out, since it sets them only on a new Node. */
function taintsOf(node: NodeSpec, { cluster }: PlanInput): readonly Taint[] {
  const { taints = [], taintsControlPlane = false } = configOf(cluster, node)?.kubernetes ?? {};

  return [
    ...taints.filter(({ isFromKubelet }) => !isFromKubelet),
    ...Object.entries(node.taints).map(([key, taint]) => ({ key, ...taint })),
    ...(node.role !== 'worker' && taintsControlPlane ? [CONTROL_PLANE] : []),
  ];
}

async function findMissingCloudController({ plan, input, ...edit }: Edit): Promise<readonly Finding[]> {
  const { cluster } = input;
  const nodes = nodesGetting(CLOUD_PROVIDER, plan.steps, input).filter(
    (node) => configOf(cluster, node)?.kubernetes.hasExternalCloudProvider,
  );
  if (nodes.length === 0) return [];

  const manifests = controlPlanes(cluster).flatMap((node) => configOf(cluster, node)?.kubernetes.manifests ?? []);
  const pods = (await edit.readLoad()).pods.map(({ name }) => name);
  if ([...manifests, ...pods].some((text) => CLOUD_CONTROLLER.test(text))) return [];

  return [
    {
      ...byRule('cloud-controller-missing'),
      message: `the kubelet of ${nodeNames(nodes.map(({ name }) => name))} gets \`cloud-provider: external\`, but no cloud controller manager runs. A node that joins or is rebuilt will stay tainted and run no pods`,
      hint: 'Install a cloud controller manager first, or remove the setting.',
    },
  ];
}

async function findDroppedNames({ plan, input, readRunning }: Edit): Promise<readonly Finding[]> {
  const { cluster } = input;
  const planes = nodesGetting(API_CERTIFICATE_NAMES, plan.steps, input).filter(({ role }) => role !== 'worker');

  const dropped = planes.map(async (node) => {
    const { apiCertSANs = [] } = configOf(cluster, node)?.kubernetes ?? {};

    // Talos adds the endpoint and the node's own name and addresses by itself.
    const kept = new Set([...apiCertSANs, cluster.endpoint.host, node.name, wantedIp(node), 'localhost']);
    return (await readRunning(node)).apiCertSANs.filter((name) => !kept.has(name));
  });
  const names = new Set((await Promise.all(dropped)).flat());
  if (names.size === 0) return [];

  return [
    {
      ...byRule('certificate-name-dropped'),
      message: `the API server certificate will no longer include ${visibleText([...names].join(', '))}, so clients that still connect that way will get an x509 error`,
      hint: 'Point every kubeconfig at a name or address that remains in the certificate, or keep the old one in the certificate.',
    },
  ];
}
