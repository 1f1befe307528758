/**
 * Finds machines of this cluster that run at the address of a node, and are not the machine of the file. While Kubernetes answers, their Nodes
 * show them. Without it, a new machine would be installed beside the old one, with the same name and address.
 */
import { wantedIp } from '../../spec/model.ts';
import { meet } from '../discovery/connect.ts';
import type { Reach, ReachParts } from '../discovery/node-sessions.ts';
import { compareIdentity } from '../facts/identity.ts';
import type { NodeObservation } from '../facts/observation.ts';
import type { LiveObserver } from './cluster-observer.ts';
import { isWhole } from './existing-etcd.ts';

/** The same observer, whose whole looks also tell of these machines. */
export function withOccupiedAddresses(observer: LiveObserver, parts: ReachParts): LiveObserver {
  return {
    ...observer,
    async observe(request, signal) {
      const seen = await observer.observe(request, signal);
      if (!isWhole(request) || seen.kubernetes.kind === 'read') return seen;
      const nodes = await Promise.all(seen.nodes.map((node) => withOccupant(node, observer.reach, parts, signal)));
      return { ...seen, nodes };
    },
  };
}

async function withOccupant(
  seen: NodeObservation,
  reach: Reach,
  parts: ReachParts,
  signal: AbortSignal,
): Promise<NodeObservation> {
  const { node: name, reached } = seen;
  if (reached.kind !== 'mistaken' && reached.kind !== 'maintenance') return seen;
  const spec = parts.cluster.nodes.find((node) => node.name === name);
  const address = spec && wantedIp(spec);
  if (spec === undefined || address === undefined) return seen;
  // The addresses of a new cluster are all silent, and each try would take seconds.
  const mayBeTaken = reached.kind === 'mistaken' || parts.at?.has(name) === true || reach.hasSeenConfigAt(address);
  if (!mayBeTaken) return seen;
  const meeting = await meet({ connector: parts.connector, credentials: parts.credentials, name, address }, signal);
  if (meeting.kind === 'closed') return seen;
  meeting.session.close();
  const isOther = meeting.mode === 'secure' && compareIdentity(spec, meeting.identity).kind === 'other';
  return isOther ? { ...seen, occupant: { address, hostname: meeting.identity.hostname ?? name } } : seen;
}
