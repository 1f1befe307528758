/** The cluster-wide lists that the doctor reads, each at most once. */
import type { KubernetesCallOptions, LiveObject, ObjectServer } from '../../kubernetes/port.ts';
import { RECORDS } from '../../kubernetes/records.ts';

const API_VERSIONS = {
  pods: 'v1',
  events: 'v1',
  nodes: 'v1',
  namespaces: 'v1',
  services: 'v1',
  deployments: 'apps/v1',
  daemonsets: 'apps/v1',
  statefulsets: 'apps/v1',
  poddisruptionbudgets: 'policy/v1',
  leases: 'coordination.k8s.io/v1',
  endpointslices: 'discovery.k8s.io/v1',
  networkpolicies: 'networking.k8s.io/v1',
  apiservices: 'apiregistration.k8s.io/v1',
  validatingwebhookconfigurations: 'admissionregistration.k8s.io/v1',
  mutatingwebhookconfigurations: 'admissionregistration.k8s.io/v1',
} as const;

export type Plural = keyof typeof API_VERSIONS;

/** Lists the objects of these kinds, except objects that the doctor's own probes created. */
export type List = (...plurals: readonly Plural[]) => Promise<readonly LiveObject[]>;

export function createLists(objects: ObjectServer, options: KubernetesCallOptions): List {
  const known = new Map<Plural, Promise<readonly LiveObject[]>>();
  const listOne = (plural: Plural): Promise<readonly LiveObject[]> => {
    const list = known.get(plural) ?? objects.list({ apiVersion: API_VERSIONS[plural], plural }, options);
    known.set(plural, list);
    return list;
  };
  return async (...plurals) =>
    (await Promise.all(plurals.map(listOne))).flat().filter(({ metadata }) => !metadata.labels?.[RECORDS.probe.name]);
}
