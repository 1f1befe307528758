/**
 * After a second etcd bootstrap, two Kubernetes clusters share the same secrets. Reads what distinguishes them, so that the user can tell
 * which one is in use.
 */
import { KUBERNETES_API_PORT } from '../../base/kubernetes-port.ts';
import { etcdClusters } from '../facts/etcd-clusters.ts';
import type { NodeObservation, ServedCluster } from '../facts/observation.ts';
import { isFullObservation, type ObservationPass } from './passes.ts';
import type { EndpointDeps } from './existing-etcd.ts';

const ANSWER_MS = 5_000;
/** Ask the endpoint several times, since a load balancer may spread connections over both clusters. */
const ENDPOINT_SAMPLES = 4;

export function separateEtcdsPass(deps: EndpointDeps): ObservationPass {
  return async (seen, { request, signal }) => {
    const clusters = isFullObservation(request) ? etcdClusters(seen.nodes) : [];
    if (clusters.length < 2) return seen;

    const { host, port } = deps.cluster.endpoint;
    const served = await Promise.all([
      ...Array.from({ length: ENDPOINT_SAMPLES }, () => readServedCluster(deps, { host, port }, signal)),
      ...clusters.map((nodes) => servedBy(deps, nodes, signal)),
    ]);

    return { ...seen, served: served.filter((one) => one !== undefined) };
  };
}

async function servedBy(
  deps: EndpointDeps,
  nodes: readonly NodeObservation[],
  signal: AbortSignal,
): Promise<ServedCluster | undefined> {
  for (const { node, reached } of nodes) {
    if (reached.kind !== 'secure') continue;
    const served = await readServedCluster(deps, { host: reached.address, port: KUBERNETES_API_PORT }, signal);
    if (served !== undefined) return { ...served, by: node };
  }
  return undefined;
}

async function readServedCluster(
  { kubernetes, kubernetesCredentials }: EndpointDeps,
  target: { readonly host: string; readonly port: number },
  signal: AbortSignal,
): Promise<ServedCluster | undefined> {
  using session = kubernetes.connect(target, kubernetesCredentials);
  try {
    const options = { signal, timeoutMs: ANSWER_MS };
    const [bornAt, nodes] = await Promise.all([session.bornAt(options), session.nodes(options)]);
    return { bornAt, nodes: nodes.map(({ name }) => name) };
  } catch {
    signal.throwIfAborted();
    return undefined;
  }
}
