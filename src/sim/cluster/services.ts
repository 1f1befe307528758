/** State that Kubernetes derives from Services: their endpoints, and APIService availability. */
import { textAt, textMapAt } from '../machine/tree.ts';
import { storedObjects } from './manifests.ts';
import type { ClusterSnapshot, KubernetesObject } from './objects.ts';
import { workloadPods } from './workloads.ts';

export function endpointSlices(snapshot: ClusterSnapshot): readonly KubernetesObject[] {
  const running = workloadPods(snapshot).filter((pod) => textAt(pod, 'status', 'phase') === 'Running');
  const derived = storedObjects(snapshot, 'Service').flatMap((service) => {
    const { name, namespace = 'default' } = service.metadata;
    const selector = Object.entries(textMapAt(service, 'spec', 'selector'));
    if (selector.length === 0) return [];

    return {
      apiVersion: 'discovery.k8s.io/v1',
      kind: 'EndpointSlice',
      metadata: { name, namespace, labels: { 'kubernetes.io/service-name': name } },
      addressType: 'IPv4',
      endpoints: running
        .filter(
          ({ metadata }) =>
            metadata.namespace === namespace && selector.every(([key, value]) => metadata.labels?.[key] === value),
        )
        .map((pod) => ({ addresses: [textAt(pod, 'status', 'podIP')], conditions: { ready: true } })),
    };
  });

  return [...derived, ...storedObjects(snapshot, 'EndpointSlice')];
}

export function apiServices(snapshot: ClusterSnapshot): readonly KubernetesObject[] {
  return storedObjects(snapshot, 'APIService').map((api) => {
    const { name, namespace } = textMapAt(api, 'spec', 'service');
    const isServed =
      name === undefined ||
      storedObjects(snapshot, 'Service').some(
        ({ metadata }) => metadata.name === name && metadata.namespace === namespace,
      );
    const state = isServed
      ? { status: 'True' }
      : { status: 'False', reason: 'ServiceNotFound', message: `service/${name} in "${namespace}" is not present` };

    return { ...api, status: { conditions: [{ type: 'Available', ...state }] } };
  });
}
