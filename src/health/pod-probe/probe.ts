/** The pod probe: a server pod and a client pod on each node test the pod network, Services and DNS. */
import { textAt } from '../../talos/effective/accessors.ts';
import type { ProbeResult } from '../object-evidence.ts';
import { forgetPassedTests } from './failure-record.ts';
import { clientPod, serverPod, serverService } from './manifests.ts';
import type { ProbeObjects } from './objects.ts';
import {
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

export interface Probe extends ProbeSetting {
  /** The names of the Nodes to test from. */
  readonly nodes: readonly string[];
  /** Leaves out Services and DNS, which a new cluster may get only after its CNI. */
  readonly isOnlyForPods?: boolean;
}

/** Returns a result for each node, and forgets the recorded failures that have ended. Rejects only when aborted. */
export async function runProbe(probe: Probe): Promise<readonly ProbeResult[]> {
  const { server, signal } = probe;
  const results = await withProbeObjects(probe, probe.nodes, (objects) => runNetworkTests(probe, objects));

  // A record that stays only makes `status` ask for another test.
  if (probe.isOnlyForPods !== true)
    await forgetPassedTests(server, results, signal).catch(() => signal.throwIfAborted());

  return results;
}

async function runNetworkTests(probe: Probe, objects: ProbeObjects): Promise<readonly ProbeResult[]> {
  const service = probe.isOnlyForPods === true ? undefined : await objects.create(serverService(probe));
  const serviceIp = service && (textAt(service, 'spec', 'clusterIP') ?? '');
  const servers = await runPods(
    probe,
    objects,
    probe.nodes.map((node, index) => serverPod(probe, node, index)),
    isServing,
  );
  const serving = servers.filter(isServing).map((pod) => ({ node: nodeOf(pod), ip: ipOf(pod) }));
  const clients = await runPods(
    probe,
    objects,
    serving.map(({ node }, index) => clientPod(probe, node, index, { peers: peersOf(serving, index), serviceIp })),
    hasVerdict,
  );
  const events = await objects.events();

  return [
    ...servers.filter((pod) => !isServing(pod)).map((pod) => notRunResult(pod, events)),
    ...clients.map((pod, index): ProbeResult =>
      hasVerdict(pod)
        ? {
            kind: 'tested',
            node: nodeOf(pod),
            peers: peersOf(serving, index).map(({ node }) => node),
            failed: failuresOf(pod),
          }
        : notRunResult(pod, events),
    ),
  ];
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
