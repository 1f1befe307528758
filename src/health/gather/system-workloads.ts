/** Reads the cheap Kubernetes evidence: a fixed number of lists. */
import { readStorage } from '../../kubernetes/gates/storage.ts';
import type { KubernetesSession, LiveObject } from '../../kubernetes/port.ts';
import { textAt } from '../../talos/effective/accessors.ts';
import { readDnsPlacement } from '../dns-placement.ts';
import type { KubernetesEvidence } from '../evidence.ts';
import type { UnavailableApi } from '../object-evidence.ts';
import { readFailedTests } from '../pod-probe/failure-record.ts';
import { readHeldPods } from './held-pods.ts';
import { conditionOf, timeAt } from './object-fields.ts';
import { readWorkloads } from './workloads.ts';
import { readAwaitedCertificates } from '../orphans.ts';
import type { ClusterDns } from '../../spec/cluster-dns.ts';

export interface KubernetesReading {
  /** The Nodes of silent machines. A call to their kubelets would only wait for them again. */
  readonly silentNodes?: readonly string[];
  readonly session: KubernetesSession;
  readonly signal: AbortSignal;
  /** Reports a failed read. Throws if the command was stopped. */
  readonly onUnread: (what: string, reason: unknown) => void;
}

/** A list that cannot be read is reported, and counts as empty. */
export function emptyOnFailure<T>(
  { onUnread }: KubernetesReading,
  what: string,
  reading: Promise<readonly T[]>,
): Promise<readonly T[]> {
  return reading.catch((reason: unknown) => {
    onUnread(what, reason);
    return [];
  });
}

function listAll(source: KubernetesReading, apiVersion: string, plural: string): Promise<readonly LiveObject[]> {
  return emptyOnFailure(source, plural, source.session.objects.list({ apiVersion, plural }, { signal: source.signal }));
}

const namespace = 'kube-system';

/** Leaves pods, events and budgets empty, since they belong to a separate source. */
export async function readSystemWorkloads(
  source: KubernetesReading & { readonly now: number },
  dns?: ClusterDns,
): Promise<KubernetesEvidence> {
  const { session, signal, now } = source;
  const [nodes, requests, deployments, daemonSets, apis, found, storage, recorded] = await Promise.all([
    emptyOnFailure(source, 'Nodes', session.nodes({ signal })),
    emptyOnFailure(source, 'certificatesigningrequests', readAwaitedCertificates(session, signal, source.silentNodes)),
    emptyOnFailure(source, 'deployments', session.deployments({ namespace }, { signal })),
    session
      .daemonSets({ namespace }, { signal })
      .catch((reason: unknown) => void source.onUnread('daemonsets', reason)),
    listAll(source, 'apiregistration.k8s.io/v1', 'apiservices'),
    readWorkloads(session.objects, signal, dns).catch((reason: unknown) => void source.onUnread('workloads', reason)),
    readStorage(session.objects, { now, signal }).catch((reason: unknown) => void source.onUnread('storage', reason)),
    emptyOnFailure(source, 'the last pod test', readFailedTests(session.objects, signal)),
  ]);
  const tests = recorded.filter(({ node }) => nodes.some(({ name }) => name === node));
  const failedTests = tests
    .filter(({ isOld }) => isOld !== true)
    .map(({ node, what, suspects }) => ({ node, what, suspects }));
  const olderFailedTests = tests.filter(({ isOld }) => isOld === true);
  const { servers, ...workloads } = found ?? { servers: [] };
  const dnsPlacement = await readDnsPlacement(session.objects, servers, nodes, signal).catch(
    (reason: unknown) => void source.onUnread('DNS pods', reason),
  );
  const cilium = daemonSets?.some(({ name }) => name === 'cilium')
    ? await session.configMap({ namespace, name: 'cilium-config' }, { signal }).catch(() => undefined)
    : undefined;

  return {
    nodes: nodes.map(({ name, internalIps, conditions, allocatable, kubeletVersion }) => ({
      name,
      internalIps,
      conditions,
      allocatable,
      kubeletVersion,
    })),
    ...workloads,
    dnsPlacement,
    storage,
    failedTests: failedTests.length > 0 ? failedTests : undefined,
    olderFailedTests: olderFailedTests.length > 0 ? olderFailedTests : undefined,
    ...(await readHeldPods(source, nodes)),
    pods: [],
    events: [],
    tightBudgets: [],
    pendingCertificates: requests,
    areDaemonSetsUnread: daemonSets === undefined ? true : undefined,
    workloads: [...deployments, ...(daemonSets ?? [])].map(({ name, desired, ready }) => ({ name, desired, ready })),
    ciliumReplacesKubeProxy: /^(true|strict)$/.test(cilium?.data['kube-proxy-replacement'] ?? ''),
    ciliumBypassesHost:
      cilium?.data['enable-bpf-masquerade'] === 'true' && cilium.data['enable-host-legacy-routing'] !== 'true'
        ? true
        : undefined,
    unavailableApis: apis.flatMap((api) => toUnavailableApi(api) ?? []),
  };
}

/** The Service that a webhook's `clientConfig` or an APIService's `spec` names. */
export function serviceIn(holder: unknown): string | undefined {
  const name = textAt(holder, 'service', 'name');
  return name && `${textAt(holder, 'service', 'namespace')}/${name}`;
}

export function toUnavailableApi(api: LiveObject): UnavailableApi | undefined {
  const condition = conditionOf(api, 'Available');
  const service = serviceIn(api['spec']);
  if (service === undefined || textAt(condition, 'status') !== 'False') return undefined;
  const reason = textAt(condition, 'reason') ?? '';
  const message = textAt(condition, 'message') ?? '';
  return { name: api.metadata.name, service, reason, message, since: timeAt(condition, 'lastTransitionTime') };
}
