/** The cluster-wide lists that the doctor reads, each at most once. */
import type { KubernetesCallOptions, LiveObject, ObjectServer } from '../../kubernetes/port.ts';
import { RECORDS } from '../../kubernetes/records.ts';
import { textAt } from '../../talos/effective/accessors.ts';
import { isOrphanedPod, isPastEvent } from '../orphans.ts';

const API_VERSIONS = {
  pods: 'v1',
  events: 'v1',
  nodes: 'v1',
  namespaces: 'v1',
  services: 'v1',
  persistentvolumeclaims: 'v1',
  deployments: 'apps/v1',
  daemonsets: 'apps/v1',
  statefulsets: 'apps/v1',
  replicasets: 'apps/v1',
  jobs: 'batch/v1',
  poddisruptionbudgets: 'policy/v1',
  leases: 'coordination.k8s.io/v1',
  endpointslices: 'discovery.k8s.io/v1',
  networkpolicies: 'networking.k8s.io/v1',
  apiservices: 'apiregistration.k8s.io/v1',
  validatingwebhookconfigurations: 'admissionregistration.k8s.io/v1',
  mutatingwebhookconfigurations: 'admissionregistration.k8s.io/v1',
} as const;

export type Plural = keyof typeof API_VERSIONS;

/** Lists the objects of these kinds, except orphans and the objects of the doctor's own probes. Events are only warnings. */
export type List = (...plurals: readonly Plural[]) => Promise<readonly LiveObject[]>;

/** The kinds whose events the rules read. */
const EVENT_SUBJECTS: ReadonlyMap<string | undefined, Plural> = new Map([
  ['Pod', 'pods'],
  ['DaemonSet', 'daemonsets'],
  ['StatefulSet', 'statefulsets'],
  ['ReplicaSet', 'replicasets'],
  ['Job', 'jobs'],
  ['PersistentVolumeClaim', 'persistentvolumeclaims'],
]);

export function createLists(objects: ObjectServer, options: KubernetesCallOptions): List {
  const known = new Map<Plural, Promise<readonly LiveObject[]>>();
  const read = async (plural: Plural): Promise<readonly LiveObject[]> => {
    const all = await objects.list({ apiVersion: API_VERSIONS[plural], plural }, options);
    if (plural === 'events') return currentWarnings(all, listOne);
    if (plural !== 'pods') return all;
    const nodes = (await listOne('nodes')).map(({ metadata }) => metadata);
    return all.filter((pod) => !isOrphanedPod(textAt(pod, 'spec', 'nodeName'), nodes));
  };
  const listOne = (plural: Plural): Promise<readonly LiveObject[]> => {
    const list = known.get(plural) ?? read(plural);
    known.set(plural, list);
    return list;
  };

  return async (...plurals) =>
    (await Promise.all(plurals.map(listOne))).flat().filter(({ metadata }) => !metadata.labels?.[RECORDS.probe.name]);
}

async function currentWarnings(
  events: readonly LiveObject[],
  list: (plural: Plural) => Promise<readonly LiveObject[]>,
): Promise<readonly LiveObject[]> {
  const current: LiveObject[] = [];
  for (const event of events.filter((one) => textAt(one, 'type') === 'Warning')) {
    const plural = EVENT_SUBJECTS.get(textAt(event, 'involvedObject', 'kind'));
    if (plural === undefined || !isPastEvent(event, await list(plural))) current.push(event);
  }
  return current;
}
