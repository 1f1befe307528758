/** Reads the cheap Kubernetes facts: a fixed number of lists. Each fact has one reader, which rejects if a request fails. */
import { readStorage } from '../../kubernetes/gates/storage.ts';
import type { KubernetesNode, KubernetesSession } from '../../kubernetes/port.ts';
import type { ClusterDns } from '../../spec/cluster-dns.ts';
import { findDnsServers } from '../cluster-dns.ts';
import { readDnsPlacement } from '../dns-placement.ts';
import type { KubernetesFacts } from '../evidence.ts';
import type { UnavailableApi } from '../object-evidence.ts';
import { readAwaitedCertificates } from '../orphans.ts';
import { readFailedTests, type FailedTest } from '../pod-probe/failure-record.ts';
import { outOfServiceNodes, readHeldPods } from './held-pods.ts';
import { ownDnsOf, readWhyNoDns, systemWorkloadsOf, unreadyWorkloadsOf } from './workloads.ts';
import type { ListOnce } from '../../kubernetes/kinds/kind.ts';
import { namespacedName, conditionOf } from '../../kubernetes/kinds/fields.ts';
import { API_SERVICES, type ApiService } from '../../kubernetes/kinds/services.ts';
import { DAEMON_SETS, allWorkloads } from '../../kubernetes/kinds/workloads.ts';
import type { UnreadLog } from './unread-log.ts';

export interface KubernetesReading {
  /** The Nodes of silent machines. A call to their kubelets would only wait for them again. */
  readonly silentNodes?: readonly string[];
  readonly session: KubernetesSession;
  readonly list: ListOnce;
  readonly now: number;
  readonly signal: AbortSignal;
  readonly log: UnreadLog;
}

export function readSystemWorkloads(source: KubernetesReading, dns?: ClusterDns): Promise<Partial<KubernetesFacts>> {
  const { session, list, signal, now, log } = source;
  const nodes = session.nodes({ signal });
  const workloads = allWorkloads(list);
  const dnsServers = findDnsServers(list, dns);
  const cilium = readCiliumConfig(source);
  const tests = readRecordedTests(source, nodes);

  return log.read({
    nodes: nodes.then((all) => all.map(summaryOfNode)),
    outOfService: nodes.then(outOfServiceNodes),
    heldPods: nodes.then((all) => readHeldPods(source, all)),
    workloads: workloads.then(systemWorkloadsOf),
    unreadyWorkloads: workloads.then(unreadyWorkloadsOf),
    ownDns: dnsServers.then(ownDnsOf),
    whyNoDns: readWhyNoDns(source, dnsServers),
    dnsPlacement: Promise.all([dnsServers, nodes]).then(([{ servers }, all]) =>
      readDnsPlacement(session.objects, servers, all, signal),
    ),
    ciliumReplacesKubeProxy: cilium.then((config) => /^(true|strict)$/.test(config['kube-proxy-replacement'] ?? '')),
    ciliumBypassesHost: cilium.then(
      (config) => config['enable-bpf-masquerade'] === 'true' && config['enable-host-legacy-routing'] !== 'true',
    ),
    pendingCertificates: readAwaitedCertificates(session, signal, source.silentNodes),
    unavailableApis: list(API_SERVICES).then((apis) => apis.flatMap((api) => toUnavailableApi(api) ?? [])),
    storage: readStorage(session.objects, { now, signal }),
    failedTests: tests.then((all) =>
      all.filter(({ isOld }) => isOld !== true).map(({ node, what, suspects }) => ({ node, what, suspects })),
    ),
    olderFailedTests: tests.then((all) => all.filter(({ isOld }) => isOld === true)),
  });
}

function summaryOfNode({ name, internalIps, conditions, allocatable, kubeletVersion }: KubernetesNode) {
  return { name, internalIps, conditions, allocatable, kubeletVersion };
}

/** Empty unless Cilium runs in kube-system. */
async function readCiliumConfig({
  session,
  list,
  signal,
}: KubernetesReading): Promise<Readonly<Record<string, string>>> {
  const hasCilium = (await list(DAEMON_SETS)).some((agent) => namespacedName(agent) === 'kube-system/cilium');
  if (!hasCilium) return {};

  return (await session.configMap({ namespace: 'kube-system', name: 'cilium-config' }, { signal }))?.data ?? {};
}

/** The failed pod tests of the Nodes that still exist. */
async function readRecordedTests(
  { session, signal }: KubernetesReading,
  listing: Promise<readonly KubernetesNode[]>,
): Promise<readonly FailedTest[]> {
  const [tests, nodes] = await Promise.all([readFailedTests(session.objects, signal), listing]);

  return tests.filter(({ node }) => nodes.some(({ name }) => name === node));
}

export function toUnavailableApi(api: ApiService): UnavailableApi | undefined {
  const { service } = api.spec;
  const condition = conditionOf(api, 'Available');
  if (service === undefined || condition?.status !== 'False') return undefined;

  const { reason, message, lastTransitionTime: since } = condition;
  return { name: api.metadata.name, service, reason, message, since };
}
