/**
 * Looks for an existing cluster at the endpoint when no control plane in the file has etcd. It may run on other machines, or on nodes that are
 * unreachable from here.
 */
import type { KubernetesConnector, KubernetesCredentials, KubernetesSession } from '../../kubernetes/port.ts';
import type { Cluster } from '../../spec/model.ts';
import { kubernetesNodeOf, observationOf } from '../facts/kubernetes.ts';
import { read, type KubernetesObservation, type Observation } from '../facts/observation.ts';
import { isFullObservation, type ObservationPass } from './passes.ts';
import type { PortProbe } from '../discovery/tcp-probe.ts';
import { hasEtcd } from '../facts/node-state.ts';

export interface EndpointDeps {
  readonly cluster: Cluster;
  readonly kubernetes: KubernetesConnector;
  readonly kubernetesCredentials: KubernetesCredentials;
  readonly probe: PortProbe;
  /** Present while a new cluster's secrets are being generated, so no machine can have them yet. */
  readonly secretsMade?: Promise<void>;
}

/** A long timeout, used only if the port is open, so that a slow API server does not count as missing. */
const ANSWER_MS = 10_000;

export function endpointObservationPass(deps: EndpointDeps): ObservationPass {
  return async (seen, { request, signal }) => {
    return isFullObservation(request) && isWithoutEtcd(seen) ? observeEndpoint(deps, seen, signal) : seen;
  };
}

function isWithoutEtcd({ nodes, kubernetes }: Observation): boolean {
  return kubernetes.kind === 'unread' && !nodes.some(hasEtcd);
}

async function observeEndpoint(deps: EndpointDeps, seen: Observation, signal: AbortSignal): Promise<Observation> {
  const { cluster, probe } = deps;
  const { host, port } = cluster.endpoint;

  // Probe the port first, which is enough for a VIP that does not exist yet.
  const state = await probe.look(host, port, signal);
  signal.throwIfAborted();
  const answer = state === 'open' ? await askCluster(deps, signal) : undefined;
  if (answer !== undefined) return withKubernetes(cluster, seen, answer);

  // Talos announces a VIP only once etcd exists, so an answer means that another machine has the address. Do not report that if the nodes
  // belong to another cluster, which then owns the VIP too.
  const isForeign = seen.nodes.some(({ reached }) => reached.kind === 'foreign');
  const isSomebody = state === 'open' || (state === 'refused' && !refusesAll(seen));
  return host === cluster.network.vip && isSomebody && !isForeign ? { ...seen, vipTaken: host } : seen;
}

/** Some firewalls refuse connections to unused addresses. A refusal then does not prove that a machine exists. */
function refusesAll({ nodes }: Observation): boolean {
  return nodes.some(
    ({ reached }) => reached.kind === 'unreachable' && reached.ports?.some(({ state }) => state === 'refused'),
  );
}

/** Undefined if no machine with this cluster's certificates answers. */
async function askCluster(deps: EndpointDeps, signal: AbortSignal): Promise<KubernetesObservation | undefined> {
  const { host, port } = deps.cluster.endpoint;
  using session = deps.kubernetes.connect({ host, port }, deps.kubernetesCredentials);

  try {
    return await ask(session, signal);
  } catch {
    signal.throwIfAborted();
    return undefined;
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
