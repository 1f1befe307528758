/**
 * Refuses to close KubePrism's port while kube-proxy or the CNI dials it. Their pods keep the address that they were given. Even a sync of
 * Talos's manifests would not help, since it restarts no pod for a changed ConfigMap.
 */
import { messageOf } from '../../base/errors.ts';
import { configReaders } from '../../kubernetes/addons/stale-pods.ts';
import { CONFIG_MAPS } from '../../kubernetes/kinds/config.ts';
import { containersOf, DAEMON_SETS, variableOf, type WorkloadObject } from '../../kubernetes/kinds/workloads.ts';
import type { ObjectServer } from '../../kubernetes/port.ts';
import { configOf } from '../../render/configured.ts';
import type { Finding } from '../../spec/finding.ts';
import { fieldsBelow, matchSettings, anyOf } from '../../talos/settings/setting.ts';
import type { Plan } from '../core/plan/plan.ts';
import { wouldBeRefused } from '../core/plan/refusal.ts';
import type { RunDeps } from '../core/runner/operation.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import { nodesGetting } from './sent-differences.ts';

const KUBEPRISM_PORT = anyOf(
  matchSettings('machine.features.kubePrism'),
  fieldsBelow(matchSettings('KubePrismConfig'), 'port'),
);
const LOOPBACK = new Set(['127.0.0.1', 'localhost']);
const LOOPBACK_SERVER = /server: "?https:\/\/(?:127\.0\.0\.1|localhost):(\d+)/g;

interface Client {
  readonly name: string;
  readonly port: number;
}

/** Reads nothing unless the plan changes KubePrism on a running node. Without an API, the edit may be the repair, and goes ahead. */
export async function findKubePrismClients(
  { tools }: RunDeps,
  { steps }: Plan,
  signal: AbortSignal,
  input: PlanInput,
): Promise<readonly Finding[]> {
  const server = input.observation.kubernetes.kind === 'read' ? tools.kubernetes?.()?.objects : undefined;
  const nodes = nodesGetting(KUBEPRISM_PORT, steps, input);
  if (server === undefined || nodes.length === 0) return [];

  const wanted = nodes.flatMap((node) => configOf(input.cluster, node)?.kubernetes ?? []);
  const isClosed = ({ port }: Client): boolean =>
    wanted.some(({ kubePrismPort, apiPort }) => port !== kubePrismPort && port !== apiPort);
  const stops = steps.flatMap((step) =>
    nodes.some(({ name }) => name === step.node) && traitsOf(step).sends !== undefined ? step.id : [],
  );

  try {
    const cutOff = (await readClients(server, signal)).filter(isClosed);
    if (cutOff.length === 0) return [];

    const names = cutOff.map(({ name, port }) => `${name} (port ${port})`);
    const message = `the change to KubePrism would cut ${[...new Set(names)].join(' and ')} off from the Kubernetes API`;
    const hint = `Undo the edit, or first point those pods at ${input.cluster.endpoint.url} and restart them. For Cilium, set \`k8sServiceHost\` and \`k8sServicePort\` in its values. For flannel, set KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT in its DaemonSet. For kube-proxy, edit the kubeconfig in its ConfigMap.`;

    return [{ ...wouldBeRefused({ message, hint }), stops }];
  } catch (reason) {
    signal.throwIfAborted();
    const message = `it is not known which pods use KubePrism (${messageOf(reason)})`;

    return [{ ...wouldBeRefused({ message, hint: 'Run this again.' }), stops }];
  }
}

/** Returns the DaemonSets of kube-system that reach the API at a port of their own node. */
async function readClients(server: ObjectServer, signal: AbortSignal): Promise<readonly Client[]> {
  const [sets, configMaps] = await Promise.all([
    server.list({ apiVersion: 'apps/v1', plural: 'daemonsets', namespace: 'kube-system' }, { signal }),
    server.list({ apiVersion: 'v1', plural: 'configmaps', namespace: 'kube-system' }, { signal }),
  ]);
  const readers = configReaders([...sets, ...configMaps]);

  return sets.flatMap((set) => {
    const configs = readers.find(({ workload }) => workload === set)?.configs ?? [];
    const contents = configs.flatMap((config) => Object.values(CONFIG_MAPS.parse(config).data));
    const servers = [...contents.join('\n').matchAll(LOOPBACK_SERVER)];
    const ports = [...portsInEnvironment(DAEMON_SETS.parse(set)), ...servers.map(([, port]) => Number(port))];

    return ports.map((port) => ({ name: set.metadata.name, port }));
  });
}

function portsInEnvironment(set: WorkloadObject): readonly number[] {
  return containersOf(set).flatMap((container) => {
    const port = Number(variableOf(container, 'KUBERNETES_SERVICE_PORT'));

    return LOOPBACK.has(variableOf(container, 'KUBERNETES_SERVICE_HOST') ?? '') && port > 0 ? port : [];
  });
}
