/** Reads the Services that the cluster depends on, its admission webhooks, and what may keep DNS from working. */
import { selects, selectorText } from '../../kubernetes/label-selector.ts';
import type { ObjectReadings, ServiceEvidence } from '../object-evidence.ts';
import { STARTING_MS } from '../object-facts.ts';
import type { KubernetesSource } from './kubernetes.ts';
import { isActive, startedAt, type Pod } from '../../kubernetes/kinds/pods.ts';
import { namespacedName, titleOf } from '../../kubernetes/kinds/fields.ts';
import {
  SERVICES,
  ENDPOINT_SLICES,
  readyEndpoints,
  NETWORK_POLICIES,
  API_SERVICES,
  WEBHOOK_KINDS,
  type Service,
  type EndpointSlice,
} from '../../kubernetes/kinds/services.ts';
import { DAEMON_SETS } from '../../kubernetes/kinds/workloads.ts';

export async function readWebhooks({ list }: KubernetesSource): Promise<ObjectReadings['webhooks']> {
  const configurations = (await Promise.all(WEBHOOK_KINDS.map((kind) => list(kind)))).flat();

  return configurations.flatMap((configuration) =>
    configuration.webhooks.flatMap(({ name, failurePolicy, rules, clientConfig: { service } }) =>
      service === undefined || failurePolicy === 'Ignore' || rules.length === 0
        ? []
        : { name, configuration: titleOf(configuration), service },
    ),
  );
}

export async function readServices(source: KubernetesSource): Promise<readonly ServiceEvidence[]> {
  const { list, listPods, now } = source;
  const [services, slices, pods, apis, webhooks] = await Promise.all([
    list(SERVICES),
    list(ENDPOINT_SLICES),
    listPods(),
    list(API_SERVICES),
    readWebhooks(source),
  ]);
  const used = new Set([
    'default/kubernetes',
    ...webhooks.map(({ service }) => service),
    ...apis.map(({ spec }) => spec.service),
  ]);
  const isRelevant = (service: Service): boolean =>
    service.metadata.namespace === 'kube-system' ||
    used.has(namespacedName(service)) ||
    service.spec.ports.some(({ port }) => port === 53);

  return services.filter(isRelevant).map((service) => serviceOf(service, slices, pods, now));
}

export function podsBehind({ metadata, spec }: Service, pods: readonly Pod[]): readonly Pod[] {
  if (Object.keys(spec.selector).length === 0) return [];

  return pods.filter(
    (pod) =>
      pod.metadata.namespace === metadata.namespace && isActive(pod) && selects({ matchLabels: spec.selector }, pod),
  );
}

function serviceOf(
  service: Service,
  slices: readonly EndpointSlice[],
  all: readonly Pod[],
  now: number,
): ServiceEvidence {
  const { name, namespace } = service.metadata;
  const { type, clusterIPs, selector, ports } = service.spec;
  const pods = podsBehind(service, all);
  const own = slices.filter(
    ({ metadata }) => metadata.namespace === namespace && metadata.labels['kubernetes.io/service-name'] === name,
  );
  const declared = pods
    .flatMap(({ spec }) => spec.containers)
    .flatMap((container) => container.ports)
    .flatMap((port) => [port.name, port.containerPort]);

  return {
    name: namespacedName(service),
    clusterIps: clusterIPs.filter((ip) => ip !== 'None'),
    isExternal: type === 'ExternalName',
    selector: selectorText(selector),
    ready: readyEndpoints(own).flatMap(({ addresses }) => addresses),
    podNodes: pods.map(({ spec }) => spec.nodeName ?? ''),
    isStarting: pods.some((pod) => now - startedAt(pod) < STARTING_MS),
    ports: ports.map(({ port, protocol, targetPort = port }) => ({
      port: `${port}/${protocol}`,
      target: String(targetPort),
      isDeclared: declared.length === 0 || declared.includes(targetPort),
    })),
  };
}

/**
 * Finds NetworkPolicies that block CoreDNS. Policies are additive: a direction is blocked if one policy isolates the pod and no policy has a
 * rule that could allow the traffic.
 */
export async function readDnsPolicies({ list, listPods }: KubernetesSource): Promise<readonly string[]> {
  const [policies, pods] = await Promise.all([list(NETWORK_POLICIES), listPods()]);
  const dns = pods.find((pod) => namespacedName(pod).startsWith('kube-system/coredns-'));
  if (dns === undefined) return [];

  const own = policies.filter(
    ({ metadata, spec }) => metadata.namespace === 'kube-system' && selects(spec.podSelector, dns),
  );
  const inbound = own.filter(({ spec }) => spec.policyTypes.includes('Ingress'));
  const outbound = own.filter(({ spec }) => spec.policyTypes.includes('Egress'));

  const admitsQueries = inbound
    .flatMap(({ spec }) => spec.ingress)
    .some(({ ports }) => ports.length === 0 || ports.some(({ protocol }) => protocol === 'UDP'));
  const allowsEgress = outbound.some(({ spec }) => spec.egress.length > 0);

  return [...new Set([...(admitsQueries ? [] : inbound), ...(allowsEgress ? [] : outbound)])].map(namespacedName);
}

/** The DaemonSets, containers and images that enforce policies, also beside flannel. Talos' own switch adds kube-network-policies to flannel's pods. */
const ENFORCER = /network-?polic|kube-router|calico|canal|cilium|antrea|weave-npc|kube-ovn/;

/** Flux and Argo CD bring policies of their own, on which nobody has chosen to rely. */
const GITOPS_TOOL = /^(flux|flux-system|argocd)$/;

export async function readIgnoredPolicies({ list }: KubernetesSource): Promise<readonly string[]> {
  const [policies, daemonSets] = await Promise.all([list(NETWORK_POLICIES), list(DAEMON_SETS)]);
  const agents = daemonSets.flatMap(({ metadata, spec }) => [
    metadata.name,
    ...(spec.template.spec?.containers ?? []).flatMap(({ name = '', image = '' }) => [name, image]),
  ]);
  if (!agents.some((name) => name.startsWith('kube-flannel')) || agents.some((name) => ENFORCER.test(name))) return [];

  return policies
    .filter(
      ({ metadata }) => !GITOPS_TOOL.test(metadata.labels['app.kubernetes.io/part-of'] ?? metadata.namespace ?? ''),
    )
    .map(namespacedName);
}

export async function readDnsZones({ session, signal }: KubernetesSource): Promise<ObjectReadings['dnsZones']> {
  const map = await session.configMap({ namespace: 'kube-system', name: 'coredns' }, { signal });
  const corefile = map?.data['Corefile']?.replaceAll(/#.*/g, '');

  // Give up if the zones cannot be determined: the `kubernetes` plugin may be imported, or get its zones from a variable or its server block.
  if (corefile === undefined || /\bimport\s|\{\$|\bkubernetes[ \t]*[{\n]/.test(corefile)) return undefined;

  return [...corefile.matchAll(/(?:^|\{)\s*kubernetes ([^{}\n]+)/gm)]
    .flatMap(([, all = '']) => all.trim().split(/\s+/))
    .map((zone) => zone.replace(/\.$/, ''));
}
