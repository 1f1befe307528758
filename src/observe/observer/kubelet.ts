/**
 * Finds out why a running machine has no Node: its kubelet has not joined yet, still belongs to a previous cluster, or has lost its Node. A
 * kubelet registers only once per start (kubernetes issues 9085 and 71398).
 */
import { messageOf } from '../../base/errors.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';
import { monotonic, type Clock } from '../../base/system.ts';
import { read, unread, type Fact, type KubeletObservation } from '../facts/observation.ts';
import type { NodeSessions } from '../discovery/node-sessions.ts';
import type { KubernetesReader } from '../facts/kubernetes.ts';
import { serviceStartTime } from '../symptoms/service-start.ts';

/** The directory of the kubelet's client certificates. Each rotation adds a `kubelet-client-<time>.pem` (client-go util/certificate). */
const PKI = '/var/lib/kubelet/pki';
const CLIENT_CERTIFICATE = /\/kubelet-client-\d[^/]*\.pem$/;
/**
 * The kubelet logs this every ten seconds, but only after it has registered (kubernetes pkg/kubelet/kubelet_node_status.go). Only `nodes` is
 * the API server's answer: `node` comes from the kubelet's cache, which lags behind a first registration.
 */
const NODE_IS_LOST = /Error updating node status.*nodes \S+ not found/;
const LOG_LINES = 500;
/** The cache lifetime. The answer changes only when the kubelet starts or joins, and a hundred nodes may be polled at once. */
const FRESH_MS = 2_000;

export interface KubeletReaderDeps {
  readonly reach: NodeSessions;
  readonly kubernetes: KubernetesReader;
  readonly clock: Clock;
}

export class KubeletReader {
  readonly #deps: KubeletReaderDeps;
  readonly #latest = new Map<string, { readonly at: number; readonly answer: Promise<Fact<KubeletObservation>> }>();

  constructor(deps: KubeletReaderDeps) {
    this.#deps = deps;
  }

  /** The node must be reachable and configured. */
  read(node: string, signal: AbortSignal): Promise<Fact<KubeletObservation>> {
    const now = monotonic(this.#deps.clock);
    const latest = this.#latest.get(node);
    if (latest !== undefined && now - latest.at < FRESH_MS) return latest.answer;
    const answer = this.#readUncached(node, signal);
    this.#latest.set(node, { at: now, answer });
    return answer;
  }

  async #readUncached(node: string, signal: AbortSignal): Promise<Fact<KubeletObservation>> {
    const { reach, kubernetes } = this.#deps;
    try {
      const connection = await reach.reach(node, 'quick', signal);
      if (connection.kind === 'closed' || connection.reached.kind !== 'secure')
        return unread('it does not run its config');

      const kubelet = await askKubelet(connection.session, { signal });
      if (kubelet === undefined) return unread('its kubelet does not run');

      const clusterBornAt = await kubernetes.bornAt(signal);
      return read(
        { ...kubelet, ...(clusterBornAt === undefined ? {} : { clusterBornAt }) },
        `ServiceList, ${PKI}, namespace kube-system`,
      );
    } catch (reason) {
      signal.throwIfAborted();
      return unread(messageOf(reason));
    }
  }
}

async function askKubelet(session: TalosNodeSession, options: CallOptions): Promise<KubeletObservation | undefined> {
  const service = (await session.serviceList(options)).find(({ id }) => id === 'kubelet');
  const startedAt = service === undefined ? undefined : serviceStartTime(service);
  if (startedAt === undefined) return undefined;

  const files = (await session.listFiles(PKI, options)) ?? [];
  const signed = files.filter(({ path }) => CLIENT_CERTIFICATE.test(path)).map(({ modifiedMs }) => modifiedMs);
  if (signed.length === 0) return { startedAt, joinedAt: null };

  return {
    startedAt,
    joinedAt: Math.min(...signed),
    hasLostNode: (await saysNodeIsLost(session, options)) ? true : undefined,
  };
}

/** True if the kubelet logs that its Node no longer exists. The log also covers earlier starts, so a later registration resets the result. */
async function saysNodeIsLost(session: TalosNodeSession, options: CallOptions): Promise<boolean> {
  let isLost = false;
  for await (const line of session.logs({ id: 'kubelet', tailLines: LOG_LINES }, options))
    isLost = NODE_IS_LOST.test(line) || (isLost && !line.includes('Attempting to register node'));
  return isLost;
}
