/** Lists what a new pod network, and the outage before it, affects most. */
import { placedPod } from './drain/pods.ts';
import { map, objects, text } from './objects.ts';
import type { KubernetesCallOptions, LiveObject, ObjectServer } from './port.ts';

export interface NetworkUsers {
  /** NetworkPolicies, as `NAMESPACE/NAME`. */
  readonly policies: readonly string[];
  /** Running StatefulSets, and other workloads with a claim: `Deployment media/jellyfin`. */
  readonly stateful: readonly string[];
  /** Admission webhooks that run in pods, and without whose answer no pod is created. */
  readonly webhooks: readonly string[];
  /** The Nodes with a Ready pod on the pod network. Absent if not recorded. */
  readonly hosts?: readonly string[];
}

/** A large cluster has thousands of pods. */
const LIST_TIMEOUT_MS = 30_000;

export async function readNetworkUsers(server: ObjectServer, options: KubernetesCallOptions): Promise<NetworkUsers> {
  const list = (apiVersion: string, plural: string): Promise<readonly LiveObject[]> =>
    server.list({ apiVersion, plural }, { timeoutMs: LIST_TIMEOUT_MS, ...options });
  const [policies, pods, validating, mutating] = await Promise.all([
    list('networking.k8s.io/v1', 'networkpolicies'),
    list('v1', 'pods'),
    list('admissionregistration.k8s.io/v1', 'validatingwebhookconfigurations'),
    list('admissionregistration.k8s.io/v1', 'mutatingwebhookconfigurations'),
  ]);

  return {
    policies: policies.map(({ metadata }) => `${metadata.namespace}/${metadata.name}`).toSorted(),
    stateful: [...new Set(pods.flatMap((pod) => statefulWorkloadOf(pod) ?? []))].toSorted(),
    webhooks: [...new Set([...validating, ...mutating].filter(guardsPods).map(({ metadata }) => metadata.name))],
    hosts: [...new Set(pods.flatMap((pod) => podNetworkHostOf(pod) ?? []))].toSorted(),
  };
}

function podNetworkHostOf(live: LiveObject): string | undefined {
  const { node, isReady } = placedPod(live);
  return isReady && map(live, 'spec')['hostNetwork'] !== true ? node : undefined;
}

function statefulWorkloadOf(live: LiveObject): string | undefined {
  const { namespace, name, phase, claims, controller } = placedPod(live);
  if (phase !== 'Running' || (claims.length === 0 && controller?.kind !== 'StatefulSet')) return undefined;
  return `${controller?.kind ?? 'Pod'} ${namespace}/${controller?.name ?? name}`;
}

function guardsPods(configuration: LiveObject): boolean {
  const has = (list: unknown, ...wanted: readonly string[]): boolean =>
    Array.isArray(list) && wanted.some((one) => list.includes(one));
  return objects(configuration['webhooks'])
    .filter((hook) => text(hook, 'failurePolicy') !== 'Ignore' && 'service' in map(hook, 'clientConfig'))
    .flatMap((hook) => objects(hook['rules']))
    .some(({ apiGroups, resources }) => has(apiGroups, '', '*') && has(resources, 'pods', '*', '*/*'));
}
