/** Asks the cluster's endpoint, which may lead to a silent node, without waiting for that node a second time. */
import type { KubernetesSession } from '../../kubernetes/port.ts';
import type { ObserverDeps } from './cluster-observer.ts';

/** The caller closes the session. A VIP is always asked anew, since it moves to a living node. */
export function openEndpoint({
  cluster,
  kubernetes,
  kubernetesCredentials,
  silences,
}: ObserverDeps): KubernetesSession {
  const session = kubernetes.connect(cluster.endpoint, kubernetesCredentials);
  if (silences?.hasLateNode !== true || cluster.endpoint.host === cluster.network.vip) return session;

  return {
    ...session,
    async ready(options) {
      const ask = (): Promise<{ readonly reason: unknown } | undefined> =>
        session.ready(options).then(
          () => undefined,
          (reason: unknown) => ({ reason }),
        );
      const failure = await silences.endpoint.attempt('/readyz', ask, (result) =>
        options?.signal?.aborted === true ? undefined : result,
      );
      if (failure !== undefined) throw failure.reason;
    },
  };
}

/** Asks the endpoint as soon as a node is late during the task, so that both deadlines overlap. */
export async function askingEndpointAhead<T>(
  deps: ObserverDeps,
  signal: AbortSignal,
  task: () => Promise<T>,
): Promise<T> {
  const { silences, cluster } = deps;
  if (silences === undefined || cluster.endpoint.host === cluster.network.vip) return task();

  const ended = new AbortController();
  silences.onLateNode = () => {
    const session = openEndpoint(deps);
    session
      .ready({ signal: AbortSignal.any([signal, ended.signal]) })
      .finally(() => session.close())
      // The endpoint's health check reports the failure.
      .catch(() => undefined);
  };

  try {
    return await task();
  } finally {
    silences.onLateNode = undefined;
    ended.abort();
  }
}
