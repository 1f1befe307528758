/** The sources of evidence. Each rule lists the sources that it needs, and runs only if all of them were read. */

/** The sources that `status`, `watch`, the web view and the end of a run read. They add only a few calls to an observation. */
export const CHEAP_SOURCES = ['observation', 'symptoms', 'node-state', 'system-workloads', 'upkeep'] as const;

/** The sources that `ichor doctor` reads. The additional ones take seconds to read, or grow with the number of pods. */
export const DOCTOR_SOURCES = [...CHEAP_SOURCES, 'logs', 'connections', 'pods', 'objects'] as const;

/** `status`, `watch` and the doctor read the vitals too, and a run never does. */
export type Source = (typeof DOCTOR_SOURCES)[number] | 'vitals' | 'probe';

export const SOURCE_TITLES: Readonly<Record<Source, string>> = {
  observation: 'the facts of the nodes, the plan and the health checks',
  symptoms: 'the failures that Talos itself reports',
  'node-state': "the nodes' links, addresses, config, memory and failing controllers, and the size of etcd",
  'system-workloads': 'the workloads of kube-system, APIServices, certificate requests and replicated storage',
  upkeep: 'backups and certificates',
  vitals: 'dead or full volumes, pressure, kills, flapping links, restarts, SMART and applications that are down',
  logs: 'the logs of the nodes',
  connections: "the nodes' routes, name servers, TCP connections and free disk space",
  pods: 'pods, events and PodDisruptionBudgets',
  objects: 'system Services, webhooks, admission, permissions and the work of the controllers',
  probe: 'pod-to-pod traffic, Services and DNS from inside pods (`ichor doctor --probe` tests them)',
};

export const ONLY_WITH_FILE =
  'power, backups, and whether nodes, versions, images and settings are as intended (these checks need a cluster file)';
