/** Reads the vitals that Kubernetes has. Each fact has one reader, which rejects if a request fails. */
import { namespacedName } from '../../kubernetes/kinds/fields.ts';
import { listingOnce, listKind, type ListOnce, type Selector } from '../../kubernetes/kinds/kind.ts';
import { claimNamesOf, isActive, PODS, type Pod } from '../../kubernetes/kinds/pods.ts';
import { SERVICES } from '../../kubernetes/kinds/services.ts';
import { claimOfVolume, VOLUMES } from '../../kubernetes/kinds/storage.ts';
import { DEPLOYMENTS, STATEFUL_SETS } from '../../kubernetes/kinds/workloads.ts';
import type { ObjectServer } from '../../kubernetes/port.ts';
import type { NodeEvidence } from '../evidence.ts';
import type { UnreadLog } from '../gather/unread-log.ts';
import { nodeObjectOf } from '../search.ts';
import { deadMountsOf } from './dead-volumes.ts';
import { findBrieflyReady, findDownWorkloads, nextIdleWorkloads } from './down-workloads.ts';
import type { History } from './history.ts';
import { recentKillsOf } from './kernel-events.ts';
import {
  nextLoadBalancers,
  nextServiceStates,
  serviceTargets,
  silentServices,
  troubledLoadBalancers,
  type ServiceTarget,
} from './service-addresses.ts';
import type { VitalFacts } from './vitals.ts';

export interface ClusterSource {
  readonly server: Pick<ObjectServer, 'list'>;
  readonly nodes: readonly NodeEvidence[];
  readonly now: number;
  readonly signal: AbortSignal;
  readonly log: UnreadLog;
  /** Absent if no Service is to be contacted now. */
  readonly accepts?: (target: ServiceTarget) => Promise<boolean>;
}

type ClusterHistory = Pick<History, 'workloads' | 'loadBalancers' | 'services'>;

/** A part of the history stays as it was if its objects cannot be read. */
export async function readClusterVitals(
  source: ClusterSource,
  before: ClusterHistory,
): Promise<{ readonly facts: Partial<VitalFacts>; readonly history: ClusterHistory }> {
  const { server, nodes, now, signal, log, accepts } = source;
  const list = listingOnce(server, { signal });
  const podLists = new Map<string, Promise<readonly Pod[]>>();
  const listPods = (selector: Selector): Promise<readonly Pod[]> =>
    podLists.getOrInsertComputed(JSON.stringify(selector), () => listKind(server, PODS, { signal }, selector));

  const workloads = Promise.all([list(DEPLOYMENTS), list(STATEFUL_SETS)]).then((lists) => lists.flat());
  const podsIn = (namespace: string) => listPods({ namespace });
  const idle = workloads.then(async (all) =>
    nextIdleWorkloads(before.workloads, all, now, await findBrieflyReady(before.workloads, all, now, podsIn)),
  );
  const balancers = list(SERVICES).then((all) => nextLoadBalancers(before.loadBalancers, all, now));
  const services =
    accepts === undefined
      ? Promise.resolve(before.services)
      : Promise.all([list(SERVICES), workloads]).then(([all, behind]) =>
          nextServiceStates(before.services, serviceTargets(all, behind, readyAddressIn(nodes)), {
            services: all,
            accepts,
            now,
          }),
        );

  const facts = await log.read({
    claimedVolumes: readClaimedVolumes(nodes, list),
    affectedPods: readAffectedPods(source, listPods),
    downWorkloads: Promise.all([workloads, idle]).then(([all, known]) => findDownWorkloads(all, known, podsIn)),
    loadBalancers: balancers.then((known) => troubledLoadBalancers(known, now)),
    silentServices: services.then(silentServices),
  });

  return {
    facts,
    history: {
      workloads: await idle.catch(() => before.workloads),
      loadBalancers: await balancers.catch(() => before.loadBalancers),
      services: await services.catch(() => before.services),
    },
  };
}

function readyAddressIn(nodes: readonly NodeEvidence[]): string | undefined {
  return nodes.find(({ facts }) => facts.kubernetesNode?.ready)?.facts.kubernetesNode?.internalIps[0];
}

async function readClaimedVolumes(
  nodes: readonly NodeEvidence[],
  list: ListOnce,
): Promise<VitalFacts['claimedVolumes']> {
  if (!nodes.some(({ vitals }) => vitals?.hasHungMount ?? vitals?.mounts?.some(({ of }) => of !== undefined)))
    return {};

  const entries = (await list(VOLUMES)).flatMap((volume) => {
    const { nfs, csi } = volume.spec;
    const claim = claimOfVolume(volume);

    return claim
      ? [[volume.metadata.name, { claim, nfsServer: nfs?.server ?? csi?.volumeAttributes.server }] as const]
      : [];
  });

  return Object.fromEntries(entries);
}

async function readAffectedPods(
  { nodes, now }: ClusterSource,
  listPods: (selector: Selector) => Promise<readonly Pod[]>,
): Promise<VitalFacts['affectedPods']> {
  const affected = nodes.filter(
    (node) => node.vitals?.hasHungMount ?? deadMountsOf(node, now).length + recentKillsOf(node, now).length > 0,
  );
  const found = affected.map(async (node) => {
    const pods = await listPods({ fieldSelector: `spec.nodeName=${nodeObjectOf(node)}` });

    return pods.map((pod) => ({
      name: namespacedName(pod),
      uid: pod.metadata.annotations['kubernetes.io/config.hash'] ?? pod.metadata.uid,
      node: node.name,
      isActive: isActive(pod),
      claims: claimNamesOf(pod).map((name) => `${pod.metadata.namespace}/${name}`),
    }));
  });

  return (await Promise.all(found)).flat();
}
