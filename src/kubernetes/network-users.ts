/** Lists what a new pod network, and the outage before it, affects most. */
import { placedPod } from './drain/pods.ts';
import type { KubernetesCallOptions, ObjectServer } from './port.ts';
import { PODS, type Pod } from './kinds/pods.ts';
import { listingOnce, type ObjectOf } from './kinds/kind.ts';
import { namespacedName, conditionOf } from './kinds/fields.ts';
import { NETWORK_POLICIES, WEBHOOK_KINDS } from './kinds/services.ts';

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
  const list = listingOnce(server, { timeoutMs: LIST_TIMEOUT_MS, ...options });
  const [policies, pods, ...configurations] = await Promise.all([
    list(NETWORK_POLICIES),
    list(PODS),
    ...WEBHOOK_KINDS.map((kind) => list(kind)),
  ]);

  return {
    policies: policies.map(namespacedName).toSorted(),
    stateful: [...new Set(pods.flatMap((pod) => statefulWorkloadOf(pod) ?? []))].toSorted(),
    webhooks: [
      ...new Set(
        configurations
          .flat()
          .filter(guardsPods)
          .map(({ metadata }) => metadata.name),
      ),
    ],
    hosts: [...new Set(pods.flatMap((pod) => podNetworkHostOf(pod) ?? []))].toSorted(),
  };
}

function podNetworkHostOf(pod: Pod): string | undefined {
  return conditionOf(pod, 'Ready')?.status === 'True' && !pod.spec.hostNetwork ? pod.spec.nodeName : undefined;
}

function statefulWorkloadOf(pod: Pod): string | undefined {
  const { namespace, name, phase, claims, controller } = placedPod(pod);
  if (phase !== 'Running' || (claims.length === 0 && controller?.kind !== 'StatefulSet')) return undefined;
  return `${controller?.kind ?? 'Pod'} ${namespace}/${controller?.name ?? name}`;
}

function guardsPods({ webhooks }: ObjectOf<(typeof WEBHOOK_KINDS)[number]>): boolean {
  const has = (names: readonly string[], ...wanted: readonly string[]): boolean =>
    wanted.some((one) => names.includes(one));

  return webhooks
    .filter(({ failurePolicy, clientConfig }) => failurePolicy !== 'Ignore' && clientConfig.service !== undefined)
    .flatMap(({ rules }) => rules)
    .some(({ apiGroups, resources }) => has(apiGroups, '', '*') && has(resources, 'pods', '*', '*/*'));
}
