/** Looks for a node that does not answer at the file's address where Kubernetes and etcd know it. */
import { hostOfUrl } from '../../spec/ip.ts';
import { wantedIp, type Cluster } from '../../spec/model.ts';
import { nodeIn, valueOf, type Observation } from '../facts/observation.ts';
import { isFullObservation, type ObservationPass } from './passes.ts';

/** Observes again if it finds a node, so it must run before the passes that add to an observation. */
export function registeredAddressesPass(cluster: Cluster): ObservationPass {
  return async (seen, { observer, request, signal }) => {
    if (!isFullObservation(request)) return seen;

    const found = await Promise.all(
      cluster.nodes.map(async (node) => {
        const wanted = wantedIp(node);
        if (wanted === undefined || nodeIn(seen, node.name)?.reached.kind !== 'unreachable') return false;
        const known = registeredAddresses(node.name, seen);
        return !known.includes(wanted) && observer.reach.findAt(node.name, known, signal);
      }),
    );

    return found.includes(true) ? observer.observe(request, signal) : seen;
  };
}

function registeredAddresses(name: string, seen: Observation): readonly string[] {
  const node = valueOf(seen.kubernetes)?.nodes.find((one) => one.name === name);
  const members = seen.nodes.flatMap(({ facts }) => {
    const etcd = valueOf(facts.etcd);
    return etcd?.kind === 'member' ? etcd.members : [];
  });
  const member = members.find(({ hostname }) => hostname === name);

  return node?.internalIps ?? member?.peerUrls.map(hostOfUrl) ?? [];
}
