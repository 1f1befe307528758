/** Reads fast-changing data on demand: node load, uptime and pods. */
import pLimit from 'p-limit';
import { KUBERNETES_API_PORT } from '../../base/kubernetes-port.ts';
import { IchorError } from '../../base/errors.ts';
import type { TroubledPod, WarningEvent } from '../../health/evidence.ts';
import { toTroubledPod, warningOf } from '../../health/gather/kubernetes.ts';
import { createSocketKubernetesConnector } from '../../kubernetes/sockets.ts';
import { nodeIn, valueOf, type Observation } from '../../observe/facts/observation.ts';
import { TALOS_API_PORT, type CallOptions, type TalosNodeSession } from '../../talos-api/port.ts';
import type { Mount } from '../../talos-api/port-node.ts';
import type { Host } from '../environment/host.ts';
import { issueCredentials } from '../credentials/secrets.ts';
import { talosNetwork, withDnsNames, type AccessRequest } from './access.ts';
import type { KubernetesSession } from '../../kubernetes/port.ts';
import { nodeObjectName } from '../../observe/facts/kubernetes-nodes.ts';
import { PODS, EVENTS, type Pod } from '../../kubernetes/kinds/pods.ts';
import { listKind, type Kind } from '../../kubernetes/kinds/kind.ts';
import { namespacedName, conditionOf } from '../../kubernetes/kinds/fields.ts';

export interface NodeLoad {
  /** The 1, 5 and 15-minute load averages. */
  readonly load: readonly number[];
  readonly uptimeMs: number;
  readonly mounts?: readonly Mount[];
}

const PARALLEL = 16;
const TIMEOUT_MS = 5_000;

/** Reads a node's load averages and uptime. A container reports its host's load. */
export async function readLoad(session: TalosNodeSession, options: CallOptions): Promise<NodeLoad> {
  const numbers = async (path: string) =>
    new TextDecoder()
      .decode(await session.readFile(path, options))
      .split(' ')
      .map(Number);
  const [load, [seconds = 0]] = await Promise.all([numbers('/proc/loadavg'), numbers('/proc/uptime')]);

  return { load: load.slice(0, 3), uptimeMs: seconds * 1000 };
}

/** Reads each node's load and mounts over the route that the observation used. Unreachable nodes map to undefined. */
export async function readLoads(
  host: Host,
  { cluster, bundle, environment }: AccessRequest,
  observation: Observation,
  nodes: readonly string[],
): Promise<ReadonlyMap<string, NodeLoad | undefined>> {
  const { talos } = await issueCredentials(bundle, host, environment.credentials);
  const { connector } = talosNetwork(withDnsNames(environment, cluster));
  const wayTo = (node: string) => {
    const reached = nodeIn(observation, node)?.reached;
    return reached?.kind === 'secure'
      ? { target: { node, host: reached.address, port: TALOS_API_PORT }, via: reached.via }
      : undefined;
  };
  const read = async (node: string): Promise<NodeLoad | undefined> => {
    const way = wayTo(node);
    if (way === undefined) return undefined;

    const via = way.via === undefined ? undefined : wayTo(way.via)?.target;
    const session = connector.secure(way.target, talos, via === undefined ? {} : { via });
    const options = { signal: host.signal, timeoutMs: TIMEOUT_MS };

    return Promise.all([readLoad(session, options), session.mounts(options).catch(() => [])])
      .then(([load, mounts]) => ({ ...load, mounts }))
      .catch(() => undefined)
      .finally(() => session.close());
  };
  const limiter = pLimit(PARALLEL);

  return new Map(await Promise.all(nodes.map(async (node) => [node, await limiter(() => read(node))] as const)));
}

export interface NodePods {
  readonly unready: readonly TroubledPod[];
  /** `since` is the last change of the pod's readiness. */
  readonly others: readonly { readonly name: string; readonly state: string; readonly since: number | undefined }[];
}

/** Reads a node's pods from the Kubernetes API server, so this works even if the node is off. */
export function readNodePods(
  host: Host,
  request: AccessRequest,
  observation: Observation,
  node: string,
): Promise<NodePods> {
  return withKubernetes(host, request, observation, async (session) => {
    const list = <T>(kind: Kind<T>, fieldSelector: string) =>
      listKind(session.objects, kind, { signal: host.signal }, { fieldSelector });
    const now = request.environment.clock.now();
    const pods = await list(PODS, `spec.nodeName=${nodeObjectName(node, observation)}`);
    const troubled = pods.filter((pod) => unreadyPod(pod, [], now) !== undefined);
    const events = troubled.length === 0 ? [] : await list(EVENTS, 'type=Warning,involvedObject.kind=Pod');
    const warnings = events.flatMap((event) => warningOf(event, now) ?? []);

    return {
      unready: troubled.flatMap((pod) => {
        const found = unreadyPod(pod, warnings, now);
        if (found === undefined || found.messages.some(Boolean)) return found ?? [];

        const ready = conditionOf(pod, 'Ready');
        return { ...found, messages: [ready?.message || ready?.reason || 'Kubernetes gives no reason.'] };
      }),
      others: pods.filter((pod) => !troubled.includes(pod)).map(untroubledPod),
    };
  });
}

function untroubledPod(pod: Pod): NodePods['others'][number] {
  const ready = conditionOf(pod, 'Ready');
  const state = ready?.status === 'True' ? 'ready' : pod.status.phase === 'Succeeded' ? 'completed' : 'starting';

  return { name: namespacedName(pod), state, since: ready?.lastTransitionTime || undefined };
}

/** Runs `read` on the API server that answered the observation. */
export async function withKubernetes<T>(
  host: Host,
  { cluster, bundle, environment }: AccessRequest,
  observation: Observation,
  read: (session: KubernetesSession) => Promise<T>,
): Promise<T> {
  const server = valueOf(observation.kubernetes)?.server;
  if (server === undefined)
    throw new IchorError('unreachable', 'the Kubernetes API does not answer, so no pod or PVC can be listed');

  const connector =
    environment.ports?.kubernetes ?? createSocketKubernetesConnector(withDnsNames(environment, cluster));
  using session = connector.connect(
    { host: server, port: KUBERNETES_API_PORT },
    (await issueCredentials(bundle, host, environment.credentials)).kubernetes,
  );

  return await read(session);
}

/** Also reports failed and terminating pods, which the doctor skips. Most pods on a dead node end up in these states. */
export function unreadyPod(pod: Pod, warnings: readonly WarningEvent[], now: number): TroubledPod | undefined {
  const { deletionTimestamp: deletedAt } = pod.metadata;
  const { phase, reason = 'Failed', message } = pod.status;
  const name = namespacedName(pod);
  if (deletedAt > 0) return { name, reason: 'Terminating', unreadyMs: Math.max(0, now - deletedAt), messages: [] };

  return phase === 'Failed' ? { name, reason, messages: [message] } : toTroubledPod(pod, warnings, now);
}
