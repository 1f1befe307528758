/** The cluster-wide lists that the doctor reads, each at most once. */
import { once } from '../../base/once.ts';
import { NODES } from '../../kubernetes/kinds/cluster.ts';
import type { KubernetesObject } from '../../kubernetes/kinds/fields.ts';
import { listingOnce, type Kind, type ListOnce } from '../../kubernetes/kinds/kind.ts';
import { EVENTS, PODS, type ObjectEvent, type Pod } from '../../kubernetes/kinds/pods.ts';
import { CLAIMS } from '../../kubernetes/kinds/storage.ts';
import { DAEMON_SETS, JOBS, REPLICA_SETS, STATEFUL_SETS } from '../../kubernetes/kinds/workloads.ts';
import type { KubernetesCallOptions, ObjectServer } from '../../kubernetes/port.ts';
import { RECORDS } from '../../kubernetes/records.ts';
import { isOrphanedPod, isPastEvent, type EventSubject } from '../orphans.ts';

export interface Lists {
  /** Leaves out the objects of Ichor's own pod tests. */
  readonly list: ListOnce;
  /** Also leaves out the pods of deleted Nodes. */
  readonly listPods: () => Promise<readonly Pod[]>;
  /** The warning events whose object still exists, and still has the problem. */
  readonly listWarnings: () => Promise<readonly ObjectEvent[]>;
}

/** The kinds whose events the rules read. */
const EVENT_SUBJECTS: Readonly<Record<string, Kind<EventSubject>>> = {
  Pod: PODS,
  DaemonSet: DAEMON_SETS,
  StatefulSet: STATEFUL_SETS,
  ReplicaSet: REPLICA_SETS,
  Job: JOBS,
  PersistentVolumeClaim: CLAIMS,
};

export function createLists(objects: Pick<ObjectServer, 'list'>, options: KubernetesCallOptions): Lists {
  const list = listingOnce(withoutPodTests(objects), options);
  const listPods = once(async () => {
    const [pods, nodes] = await Promise.all([list(PODS), list(NODES)]);
    const names = nodes.map(({ metadata }: KubernetesObject) => metadata);

    return pods.filter(({ spec }) => !isOrphanedPod(spec.nodeName, names));
  });
  const listWarnings = once(async () => {
    const current: ObjectEvent[] = [];

    for (const event of (await list(EVENTS)).filter(({ type }) => type === 'Warning')) {
      const kind = EVENT_SUBJECTS[event.involvedObject.kind];
      if (kind === undefined || !isPastEvent(event, await (kind === PODS ? listPods() : list(kind))))
        current.push(event);
    }

    return current;
  });

  return { list, listPods, listWarnings };
}

function withoutPodTests(objects: Pick<ObjectServer, 'list'>): Pick<ObjectServer, 'list'> {
  return {
    list: async (...request) =>
      (await objects.list(...request)).filter(({ metadata }) => !metadata.labels?.[RECORDS.probe.name]),
  };
}
