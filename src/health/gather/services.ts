/** Reads the Services that the cluster itself depends on, and the policies and zones that affect its DNS. */
import type { LiveObject } from '../../kubernetes/port.ts';
import { listAt, mapAt, textAt, textsAt, valueAt } from '../../talos/effective/accessors.ts';
import type { ObjectReadings, ServiceEvidence } from '../object-evidence.ts';
import { STARTING_MS } from '../object-facts.ts';
import type { KubernetesSource } from './kubernetes.ts';
import { isActive, nameOf, startedAt, titleOf } from './object-fields.ts';
import { serviceIn } from './system-workloads.ts';
import { selects } from '../../kubernetes/label-selector.ts';

export async function readServices({ list, now }: KubernetesSource): Promise<Partial<ObjectReadings>> {
  const [services, slices, pods, apis, configurations] = await Promise.all([
    list('services'),
    list('endpointslices'),
    list('pods'),
    list('apiservices'),
    list('validatingwebhookconfigurations', 'mutatingwebhookconfigurations'),
  ]);
  const webhooks = configurations.flatMap((configuration) =>
    listAt(configuration, 'webhooks').flatMap((hook) => {
      const service = serviceIn(valueAt(hook, 'clientConfig'));
      if (service === undefined || textAt(hook, 'failurePolicy') === 'Ignore' || listAt(hook, 'rules').length === 0)
        return [];
      return { name: textAt(hook, 'name') ?? '', configuration: titleOf(configuration), service };
    }),
  );
  const used = new Set([
    'default/kubernetes',
    ...webhooks.map(({ service }) => service),
    ...apis.map((api) => serviceIn(api['spec'])),
  ]);

  return {
    webhooks,
    services: services
      .filter(
        (service) => service.metadata.namespace === 'kube-system' || used.has(nameOf(service)) || hasDnsPort(service),
      )
      .map((service) => serviceOf(service, slices, pods, now)),
  };
}

function hasDnsPort(service: LiveObject): boolean {
  return listAt(service, 'spec', 'ports').some((port) => valueAt(port, 'port') === 53);
}

export function podsBehind(service: LiveObject, pods: readonly LiveObject[]): readonly LiveObject[] {
  const matchLabels = mapAt(service, 'spec', 'selector');
  if (Object.keys(matchLabels).length === 0) return [];

  return pods.filter(
    (pod) => pod.metadata.namespace === service.metadata.namespace && isActive(pod) && selects({ matchLabels }, pod),
  );
}

function serviceOf(
  service: LiveObject,
  slices: readonly LiveObject[],
  allPods: readonly LiveObject[],
  now: number,
): ServiceEvidence {
  const { name, namespace } = service.metadata;
  const matchLabels = mapAt(service, 'spec', 'selector');
  const selector = Object.entries(matchLabels)
    .map((pair) => pair.join('='))
    .join(',');
  const pods = podsBehind(service, allPods);
  const declared = pods
    .flatMap((pod) => listAt(pod, 'spec', 'containers'))
    .flatMap((container) => listAt(container, 'ports'))
    .flatMap((port) => [valueAt(port, 'name'), valueAt(port, 'containerPort')]);

  return {
    name: nameOf(service),
    clusterIps: textsAt(service, 'spec', 'clusterIPs').filter((ip) => ip !== 'None'),
    isExternal: textAt(service, 'spec', 'type') === 'ExternalName',
    selector,
    ready: slices
      .filter(
        ({ metadata }) => metadata.namespace === namespace && metadata.labels?.['kubernetes.io/service-name'] === name,
      )
      .flatMap((slice) => listAt(slice, 'endpoints'))
      .flatMap((endpoint) =>
        valueAt(endpoint, 'conditions', 'ready') === false ? [] : textsAt(endpoint, 'addresses'),
      ),
    podNodes: pods.map((pod) => textAt(pod, 'spec', 'nodeName') ?? ''),
    isStarting: pods.some((pod) => now - startedAt(pod) < STARTING_MS),
    ports: listAt(service, 'spec', 'ports').map((one) => {
      const target = valueAt(one, 'targetPort') ?? valueAt(one, 'port');
      return {
        port: `${Number(valueAt(one, 'port'))}/${textAt(one, 'protocol') ?? 'TCP'}`,
        target: String(target),
        isDeclared: declared.length === 0 || declared.includes(target),
      };
    }),
  };
}

/**
 * Finds NetworkPolicies that block CoreDNS. Policies are additive: a direction is blocked if one policy isolates the pod and no policy has a
 * rule that could allow the traffic.
 */
export async function readDnsPolicies({ list }: KubernetesSource): Promise<Partial<ObjectReadings>> {
  const [policies, pods] = await Promise.all([list('networkpolicies'), list('pods')]);
  const dns = pods.find((pod) => nameOf(pod).startsWith('kube-system/coredns-'));
  const closing = (type: string, opens: (rule: unknown) => boolean): readonly string[] => {
    const isolating = policies.filter(
      ({ metadata, spec }) =>
        dns !== undefined &&
        metadata.namespace === 'kube-system' &&
        selects(valueAt(spec, 'podSelector'), dns) &&
        textsAt(spec, 'policyTypes').includes(type),
    );
    return isolating.some(({ spec }) => listAt(spec, type.toLowerCase()).some(opens)) ? [] : isolating.map(nameOf);
  };

  return { dnsPolicies: [...new Set([...closing('Ingress', admitsQueries), ...closing('Egress', () => true)])] };
}

/** The DaemonSets, containers and images that enforce policies, also beside flannel. Talos' own switch adds kube-network-policies to flannel's pods. */
const ENFORCER = /network-?polic|kube-router|calico|canal|cilium|antrea|weave-npc|kube-ovn/;

/** Flux and Argo CD bring policies of their own, on which nobody has chosen to rely. */
const GITOPS_TOOL = /^(flux|flux-system|argocd)$/;

export async function readIgnoredPolicies({ list }: KubernetesSource): Promise<Partial<ObjectReadings>> {
  const [policies, daemonSets] = await Promise.all([list('networkpolicies'), list('daemonsets')]);
  const agents = daemonSets.flatMap((daemonSet) => [
    daemonSet.metadata.name,
    ...listAt(daemonSet, 'spec', 'template', 'spec', 'containers').flatMap((one) => [
      textAt(one, 'name') ?? '',
      textAt(one, 'image') ?? '',
    ]),
  ]);
  if (!agents.some((name) => name.startsWith('kube-flannel')) || agents.some((name) => ENFORCER.test(name))) return {};

  const ignoredPolicies = policies
    .filter(
      ({ metadata }) => !GITOPS_TOOL.test(metadata.labels?.['app.kubernetes.io/part-of'] ?? metadata.namespace ?? ''),
    )
    .map(nameOf);

  return ignoredPolicies.length === 0 ? {} : { ignoredPolicies };
}

function admitsQueries(rule: unknown): boolean {
  const ports = listAt(rule, 'ports');
  return ports.length === 0 || ports.some((port) => textAt(port, 'protocol') === 'UDP');
}

export async function readDnsZones({ session, signal }: KubernetesSource): Promise<Partial<ObjectReadings>> {
  const map = await session.configMap({ namespace: 'kube-system', name: 'coredns' }, { signal });
  const corefile = map?.data['Corefile']?.replaceAll(/#.*/g, '');

  // Give up if the zones cannot be determined: the `kubernetes` plugin may be imported, or get its zones from a variable or its server block.
  if (corefile === undefined || /\bimport\s|\{\$|\bkubernetes[ \t]*[{\n]/.test(corefile)) return {};

  const zones = [...corefile.matchAll(/(?:^|\{)\s*kubernetes ([^{}\n]+)/gm)].flatMap(([, all = '']) =>
    all.trim().split(/\s+/),
  );
  return { dnsZones: zones.map((zone) => zone.replace(/\.$/, '')) };
}
