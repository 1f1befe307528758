/** Lets the health checks judge the rest of a cluster, when some of its nodes are known to be absent. */
import { fieldsOf } from '../base/record.ts';
import { DAEMON_SETS } from '../kubernetes/kinds/workloads.ts';
import { selectorText } from '../kubernetes/label-selector.ts';
import {
  isTrue,
  type KubernetesCallOptions,
  type LiveObject,
  type KubernetesPod,
  type KubernetesSession,
  type Workload,
} from '../kubernetes/port.ts';

/** Hides these Nodes and their pods. Kubernetes counts such pods as ready for a while, and as missing afterwards. */
export function withoutNodes(session: KubernetesSession, absent: readonly string[]): KubernetesSession {
  if (absent.length === 0) return session;

  const isPresent = ({ nodeName = '' }: KubernetesPod): boolean => !absent.includes(nodeName);
  const recounted = (workloads: readonly Workload[], pods: readonly KubernetesPod[]): readonly Workload[] => {
    const present = pods.filter(isPresent);
    if (present.length === pods.length) return workloads;

    const ready = readyAmong(present);
    return workloads.map((workload) => {
      // A workload whose pods are all on absent nodes is down.
      const desired = Math.min(workload.desired, Math.max(1, present.length));
      return { ...workload, desired, ready: Math.min(ready, desired) };
    });
  };
  const recountedDaemonSet = async (live: LiveObject, options?: KubernetesCallOptions): Promise<LiveObject> => {
    const labelSelector = selectorText(DAEMON_SETS.parse(live).spec.selector.matchLabels);
    const pods = await session.pods({ namespace: live.metadata.namespace ?? 'default', labelSelector }, options);
    const present = pods.filter(isPresent);
    if (present.length === pods.length) return live;

    return {
      ...live,
      status: { ...fieldsOf(live['status']), desiredNumberScheduled: present.length, numberReady: readyAmong(present) },
    };
  };

  return {
    ...session,
    objects: {
      ...session.objects,
      async list(query, options) {
        const found = await session.objects.list(query, options);
        return query.plural === DAEMON_SETS.plural
          ? Promise.all(found.map((live) => recountedDaemonSet(live, options)))
          : found;
      },
    },
    nodes: async (options) => (await session.nodes(options)).filter(({ name }) => !absent.includes(name)),
    pods: async (...query) => (await session.pods(...query)).filter(isPresent),
    deployments: async (...query) => recounted(await session.deployments(...query), await session.pods(...query)),
    daemonSets: async (...query) => recounted(await session.daemonSets(...query), await session.pods(...query)),
  };
}

function readyAmong(pods: readonly KubernetesPod[]): number {
  return pods.filter(({ conditions }) => isTrue(conditions, 'Ready')).length;
}
