/** Opens new connections from other nodes to one node's ports, and to a pod on it. Talos has no call for that. */
import type { ProbeResult } from '../object-evidence.ts';
import { podPort, portClientPod, serverPod, type Port } from './manifests.ts';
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

export interface PeerProbe extends ProbeSetting {
  /** The name of the Node that is called. */
  readonly target: string;
  /** The target itself stands for its own pods, and calls from the pod network. */
  readonly peers: readonly { readonly node: string; readonly ports: readonly Port[] }[];
}

/** Returns a result for each peer. It lists the names of the ports that failed, and `pod`. Rejects only when aborted. */
export function runPeerProbe(probe: PeerProbe): Promise<readonly ProbeResult[]> {
  const { target, peers } = probe;
  const nodes = peers.map(({ node }) => node);

  return withProbeObjects(probe, nodes, async (objects) => {
    const [server] = await runPods(probe, objects, [serverPod(probe, target, 0)], isServing);
    if (server === undefined) return [];
    if (!isServing(server)) {
      const result = notRunResult(server, await objects.events());
      return nodes.map((node) => ({ ...result, node }));
    }

    const manifests = peers.map(({ node, ports }, index) =>
      node === target
        ? portClientPod(probe, { nodeName: node, hostNetwork: false }, index, ports)
        : portClientPod(probe, { nodeName: node, hostNetwork: true }, index, [...ports, podPort(ipOf(server))]),
    );
    const clients = await runPods(probe, objects, manifests, hasVerdict);
    const events = clients.every(hasVerdict) ? [] : await objects.events();

    return clients.map((pod) =>
      hasVerdict(pod)
        ? { kind: 'tested', node: nodeOf(pod), peers: [target], failed: failuresOf(pod) }
        : notRunResult(pod, events),
    );
  });
}
