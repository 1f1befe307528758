/**
 * The pod probe does what an application does. On each node a server pod starts, and the scheduler places a client, which calls its peers and
 * a new Service, and looks that Service up by name. The server's log is read through the API server.
 */
import type { Pod } from '../../kubernetes/kinds/pods.ts';
import { SERVICES } from '../../kubernetes/kinds/services.ts';
import type { ProbeResult } from '../object-evidence.ts';
import { forgetPassedTests } from './failure-record.ts';
import { clientPod, serverPod, serverService } from './manifests.ts';
import type { ProbeObjects } from './objects.ts';
import {
  awaitPods,
  createPods,
  failuresOf,
  hasVerdict,
  ipOf,
  isServing,
  nodeOf,
  notRunResult,
  runPods,
  withProbeObjects,
  type ProbeSetting,
} from './pods.ts';
import { messageOf } from '../../base/errors.ts';
import type { KubernetesSession, Manifest } from '../../kubernetes/port.ts';
import { runPulls, type PullTest } from './pulls.ts';

export interface Probe extends ProbeSetting {
  /** The names of the Nodes to test from. */
  readonly nodes: readonly string[];
  /** Leaves out the scheduler, logs, Services and DNS, which a new cluster may get only after its CNI. */
  readonly isOnlyForPods?: boolean;
  /** Reads a pod's log through the API server. Without it, that is not tested. */
  readonly podLog?: KubernetesSession['podLog'];
  readonly pulls?: readonly PullTest[];
  /** Hosts outside the cluster that are known to answer the nodes. Without any, traffic that leaves the cluster is not tested. */
  readonly nameServers?: readonly string[];
}

/** Returns a result for each node, and forgets the recorded failures that have ended. Rejects only when aborted. */
export async function runProbe(probe: Probe): Promise<readonly ProbeResult[]> {
  const { server, signal } = probe;
  const results = await withProbeObjects(probe, probe.nodes, (objects) => runNetworkTests(probe, objects));

  // A record that stays only makes `status` ask for another test.
  await forgetPassedTests(server, results, signal, probe.isOnlyForPods).catch(() => signal.throwIfAborted());

  return results;
}

const MAX_NAME_SERVERS = 2;

async function runNetworkTests(probe: Probe, objects: ProbeObjects): Promise<readonly ProbeResult[]> {
  const service = probe.isOnlyForPods === true ? undefined : await objects.create(serverService(probe));
  const serviceIp = service && SERVICES.parse(service).spec.clusterIP;
  const servers = await runPods(
    probe,
    objects,
    probe.nodes.map((node, index) => serverPod(probe, node, index)),
    isServing,
  );
  const serving = servers.filter(isServing).map((pod) => ({ node: nodeOf(pod), ip: ipOf(pod) }));
  const pullTests = (probe.pulls ?? []).filter(({ node }) => serving.some((server) => server.node === node));
  const nameServers = probe.isOnlyForPods === true ? [] : (probe.nameServers ?? []).slice(0, MAX_NAME_SERVERS);
  const clientOf = (index: number, isScheduled: boolean): Manifest =>
    clientPod(probe, serving[index]?.node ?? '', index, {
      peers: peersOf(serving, index),
      serviceIp,
      nameServers,
      isScheduled,
    });

  const running = [
    runClients(probe, objects, serving.length, clientOf),
    runPulls(probe, objects, pullTests),
    logErrors(probe, servers.filter(isServing)),
  ] as const;

  // No request may be in flight when a failure starts the cleanup.
  await Promise.allSettled(running);
  const [clients, pulls, logs] = await Promise.all(running);
  const events = await objects.events();

  return [
    ...servers.filter((pod) => !isServing(pod)).map((pod) => notRunResult(pod, events)),
    ...clients.map(({ pod, isIgnored }, index): ProbeResult => {
      if (!hasVerdict(pod)) return notRunResult(pod, events);

      const node = nodeOf(pod);
      const own = pulls.filter((pull) => pull.node === node);
      const pulled = own.flatMap(({ registry, error }) => (error === undefined ? registry : []));
      const errors = Object.fromEntries(
        [['log', logs[index]], ...own.map(({ registry, error }) => [`pull:${registry}`, error])].filter(
          ([, error]) => error !== undefined,
        ),
      );

      return {
        kind: 'tested',
        node,
        peers: peersOf(serving, index).map((peer) => peer.node),
        failed: [...failuresOf(pod), ...(isIgnored ? ['schedule'] : []), ...Object.keys(errors)],
        errors: Object.keys(errors).length > 0 ? errors : undefined,
        pulled: pulled.length > 0 ? pulled : undefined,
        nameServers: nameServers.length > 0 ? nameServers : undefined,
      };
    }),
  ];
}

/** A scheduler answers within a second. One that has just been restarted gets further tries. */
const SCHEDULING_MS = 10_000;

/** A client that the scheduler ignores, or finds no room for, is replaced by one that is bound to its node, so that the other tests still run. */
async function runClients(
  probe: Probe,
  objects: ProbeObjects,
  count: number,
  clientOf: (index: number, isScheduled: boolean) => Manifest,
): Promise<readonly { readonly pod: Pod; readonly isIgnored: boolean }[]> {
  const manifests = Array.from({ length: count }, (_, index) => clientOf(index, probe.isOnlyForPods !== true));
  const isAnswered = (pod: Pod): boolean =>
    nodeOf(pod) !== '' || pod.status.conditions.some(({ reason }) => reason === 'Unschedulable');
  const offered = await awaitPods({ ...probe, stuckMs: undefined }, objects, await createPods(objects, manifests), {
    isDone: isAnswered,
    withinMs: SCHEDULING_MS,
  });

  const bound: Pod[] = [];
  for (const [index, pod] of offered.entries())
    bound.push(nodeOf(pod) === '' ? await objects.createPod(clientOf(index, false)) : pod);

  const pods = await awaitPods(probe, objects, bound, { isDone: hasVerdict });
  return pods.map((pod, index) => ({ pod, isIgnored: !isAnswered(offered[index] ?? pod) }));
}

const LOG_TIMEOUT_MS = 10_000;

/** Returns the error of each pod whose log cannot be read in two tries. Go quotes the URL before the cause, and that has the pod's random name. */
function logErrors(
  { podLog, isOnlyForPods, signal }: Probe,
  pods: readonly Pod[],
): Promise<readonly (string | undefined)[]> {
  if (podLog === undefined || isOnlyForPods === true) return Promise.resolve([]);

  const errors = pods.map(({ metadata: { name, namespace = '' } }) => {
    const read = (): Promise<string> => podLog({ name, namespace }, { signal, timeoutMs: LOG_TIMEOUT_MS });
    return read()
      .catch(read)
      .then(
        () => undefined,
        (reason: unknown) => messageOf(reason).split('": ').at(-1),
      );
  });

  return Promise.all(errors);
}

const MAX_PEERS = 6;

/**
 * The nodes that one node tests: itself, and a few others spread evenly over the list. Every node gets the same load, and the total work grows
 * linearly.
 */
export function peersOf<T>(all: readonly T[], index: number): readonly T[] {
  const length = Math.min(all.length, MAX_PEERS);
  const offsets = Array.from({ length }, (_, step) => (step < 2 ? step : Math.floor((step * all.length) / length)));
  return offsets.flatMap((offset) => all[(index + offset) % all.length] ?? []);
}
