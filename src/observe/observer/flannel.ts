/** Observes what is left of Talos' flannel, but only if the file turns away from it or a migration has begun. */
import { messageOf } from '../../base/errors.ts';
import { rethrowIfNewerFormat } from '../../base/format-version.ts';
import { countFlannelPods, findFlannelObjects, FLANNEL_AGENT, readMigration } from '../../kubernetes/flannel.ts';
import { readNetworkUsers } from '../../kubernetes/network-users.ts';
import type { ObjectServer } from '../../kubernetes/port.ts';
import type { Cluster } from '../../spec/model.ts';
import type { TalosNodeSession } from '../../talos-api/port.ts';
import {
  read,
  unread,
  valueOf,
  type FlannelObservation,
  type FlannelOnNode,
  type Observation,
} from '../facts/observation.ts';
import { disablesFlannel } from '../machine-config/kubernetes-images.ts';
import { isFullObservation, type ObservationPass } from './passes.ts';

export function flannelPass(cluster: Cluster): ObservationPass {
  return async (seen, call) => {
    const server = call.observer.kubernetes.session()?.objects;
    if (seen.platform?.kind !== 'read' || server === undefined) return seen;

    const observe = async (): Promise<Observation> => {
      const begun = await readMigration(server, { signal: call.signal });
      if (begun === undefined && !leavesFlannel(cluster, seen)) return seen;
      const flannel = { ...(begun !== undefined && { begun }), ...(await readFlannel(server, seen, call)) };
      return { ...seen, flannel: read(flannel, 'Kubernetes API, /run/flannel, /sys/class/net/cni0') };
    };

    try {
      return await observe().catch(observe);
    } catch (reason) {
      call.signal.throwIfAborted();
      rethrowIfNewerFormat(reason);
      return { ...seen, flannel: unread(messageOf(reason)) };
    }
  };
}

/** True if a config or the cluster has Talos' flannel, and the file asks for its end. */
export function leavesFlannel(cluster: Cluster, { nodes, platform }: Observation): boolean {
  const runs = (platform && valueOf(platform))?.networkAgents.some(({ object }) => object === FLANNEL_AGENT) === true;
  return (
    (runs && wantsCilium(cluster)) ||
    nodes.some(({ facts }) => valueOf(facts.config)?.differences.some(disablesFlannel))
  );
}

export function wantsCilium({ network: { cni } }: Cluster): boolean {
  return cni.kind === 'none' && cni.install?.product === 'cilium';
}

async function readFlannel(
  server: ObjectServer,
  seen: Observation,
  { observer, request, signal }: Parameters<ObservationPass>[1],
): Promise<FlannelObservation> {
  const onNodes = seen.nodes.map(async ({ node, reached }) => {
    const session = reached.kind === 'secure' ? observer.reach.secureSessionOf(node) : undefined;
    const state = await (session && readFlannelOnNode(session, signal).catch(() => undefined));
    return state === undefined ? [] : [[node, state] as const];
  });
  const [objects, pods, users, nodes] = await Promise.all([
    findFlannelObjects(server, true, { signal }),
    countFlannelPods(server, { signal }),
    isFullObservation(request) ? readNetworkUsers(server, { signal }) : undefined,
    Promise.all(onNodes),
  ]);
  const names = objects.map(({ address }) => address.name);

  return {
    hasAgent: names.includes('kube-flannel'),
    hasObjects: pods > 0 || names.some((name) => name !== 'kube-proxy'),
    hasProxy: names.includes('kube-proxy'),
    nodes: Object.fromEntries(nodes.flat()),
    users,
  };
}

/** flanneld writes `subnet.env` into memory when it starts, and each of its pods is a port of the bridge `cni0`. */
async function readFlannelOnNode(session: TalosNodeSession, signal: AbortSignal): Promise<FlannelOnNode> {
  if ((await session.listFiles('/run/flannel/subnet.env', { signal })) === undefined) return 'nothing';
  const ports = (await session.listFiles('/sys/class/net/cni0/brif', { signal })) ?? [];
  return ports.length > 0 ? 'pods' : 'links';
}
