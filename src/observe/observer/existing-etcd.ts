/** Finds a cluster that no control plane of the file shows, at its endpoint: it runs on other machines, or behind a connection that is closed from here. */
import type { KubernetesConnector, KubernetesCredentials, KubernetesSession } from '../../kubernetes/port.ts';
import type { Cluster } from '../../spec/model.ts';
import { kubernetesNodeOf, observationOf } from '../facts/kubernetes.ts';
import { read, type KubernetesObservation, type Observation } from '../facts/observation.ts';
import { isWhole, type FurtherLook } from './further-looks.ts';
import type { PortProbe } from '../discovery/tcp-probe.ts';
import { hasEtcd } from '../facts/node-state.ts';

export interface EndpointParts {
  readonly cluster: Cluster;
  readonly kubernetes: KubernetesConnector;
  readonly kubernetesCredentials: KubernetesCredentials;
  readonly probe: PortProbe;
  /** Present while the secrets of a new cluster are made: no machine can run with them yet. */
  readonly secretsMade?: Promise<void>;
}

/** Only waited for where the connection is accepted: a slow API server must not count as a missing one. */
const ANSWER_MS = 10_000;

export function endpointLook(parts: EndpointParts): FurtherLook {
  return async (seen, { request, signal }) => {
    return isWhole(request) && isWithoutEtcd(seen) ? lookAtEndpoint(parts, seen, signal) : seen;
  };
}

function isWithoutEtcd({ nodes, kubernetes }: Observation): boolean {
  return kubernetes.kind === 'unread' && !nodes.some(hasEtcd);
}

async function lookAtEndpoint(parts: EndpointParts, seen: Observation, signal: AbortSignal): Promise<Observation> {
  const { cluster, probe } = parts;
  const { host, port } = cluster.endpoint;
  // For a VIP that does not exist yet it is enough to know whether anything answers.
  const state = await probe.look(host, port, signal);
  signal.throwIfAborted();
  const answer = state === 'open' ? await askCluster(parts, signal) : undefined;
  if (answer !== undefined) return withKubernetes(cluster, seen, answer);
  // Talos announces a VIP only once there is an etcd. When the control planes belong to another cluster, the VIP does too.
  const isForeign = seen.nodes.some(({ reached }) => reached.kind === 'foreign');
  const isSomebody = state === 'open' || (state === 'refused' && !refusesAll(seen));
  return host === cluster.network.vip && isSomebody && !isForeign ? { ...seen, vipTaken: host } : seen;
}

/** Some firewalls refuse connections for machines that do not exist: then a refusal proves no machine. */
function refusesAll({ nodes }: Observation): boolean {
  return nodes.some(
    ({ reached }) => reached.kind === 'unreachable' && reached.ports?.some(({ state }) => state === 'refused'),
  );
}

/** Undefined where no machine with this cluster's certificates answers. */
async function askCluster(parts: EndpointParts, signal: AbortSignal): Promise<KubernetesObservation | undefined> {
  const { host, port } = parts.cluster.endpoint;
  const session = parts.kubernetes.connect({ host, port }, parts.kubernetesCredentials);
  try {
    return await ask(session, signal);
  } catch {
    signal.throwIfAborted();
    return undefined;
  } finally {
    session.close();
  }
}

async function ask(session: KubernetesSession, signal: AbortSignal): Promise<KubernetesObservation> {
  const options = { signal, timeoutMs: ANSWER_MS };
  const [version, nodes] = await Promise.all([session.version(options), session.nodes(options)]);
  return { version, server: session.target.host, nodes: nodes.map(observationOf) };
}

function withKubernetes(cluster: Cluster, seen: Observation, answer: KubernetesObservation): Observation {
  const kubernetes = read(answer, `Kubernetes API at ${answer.server}`);
  const nodes = seen.nodes.map((node) => {
    const spec = cluster.nodes.find(({ name }) => name === node.node);
    return spec === undefined
      ? node
      : { ...node, facts: { ...node.facts, kubernetesNode: kubernetesNodeOf(spec, kubernetes) } };
  });
  return { ...seen, nodes, kubernetes };
}
