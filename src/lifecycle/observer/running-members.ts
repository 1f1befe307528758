/**
 * Asks the members of etcd that no node of the file answered for. One that still runs must not be taken off the list for a new machine,
 * and its Node cannot tell: Kubernetes may be down, or know another machine under that name.
 */
import { hostOfUrl } from '../../spec/ip.ts';
import { TALOS_API_PORT, type TalosTarget } from '../../talos-api/port.ts';
import { meetThrough } from '../discovery/connect.ts';
import type { ReachParts } from '../discovery/node-sessions.ts';
import { isVoter } from '../facts/node-state.ts';
import { valueOf, type EtcdMember, type NodeObservation } from '../facts/observation.ts';
import type { LiveObserver } from './cluster-observer.ts';
import { askForEtcd, isWhole } from './existing-etcd.ts';

/** The same observer, whose whole looks also tell which of these members run. */
export function withRunningMembers(observer: LiveObserver, parts: ReachParts): LiveObserver {
  return {
    ...observer,
    async observe(request, signal) {
      const seen = await observer.observe(request, signal);
      const voter = isWhole(request) ? seen.nodes.find(isVoter) : undefined;
      const etcd = voter && valueOf(voter.facts.etcd);
      if (voter?.reached.kind !== 'secure' || etcd?.kind !== 'member') return seen;
      // Members reach each other, also where this computer does not reach them.
      const via = { node: voter.node, host: voter.reached.address, port: TALOS_API_PORT };
      const unasked = etcd.members.filter((member) => !seen.nodes.some((node) => wasAskedAs(member, node)));
      const answers = await Promise.all(unasked.map((member) => runs(member, via, parts, signal)));
      const runningMembers = unasked.filter((_, index) => answers[index]).map(({ id }) => id);
      return runningMembers.length === 0 ? seen : { ...seen, runningMembers };
    },
  };
}

function wasAskedAs({ id, peerUrls }: EtcdMember, { reached, facts }: NodeObservation): boolean {
  const hosts = peerUrls.map(hostOfUrl);
  if (reached.kind === 'unreachable') return hosts.every((host) => reached.tried.includes(host));
  const etcd = valueOf(facts.etcd);
  return etcd?.kind === 'member' ? etcd.self.id === id : etcd !== undefined && hosts.includes(reached.address);
}

async function runs(member: EtcdMember, via: TalosTarget, parts: ReachParts, signal: AbortSignal): Promise<boolean> {
  const { connector, credentials } = parts;
  for (const address of member.peerUrls.map(hostOfUrl)) {
    const meeting = await meetThrough({ connector, credentials, name: member.hostname, address }, via, signal);
    if (meeting.kind === 'closed') continue;
    const etcd = await askForEtcd(meeting.session, signal);
    // An etcd that does not tell who it is may be this member.
    if (etcd.kind === 'silent' || (etcd.kind === 'member' && etcd.self.id === member.id)) return true;
  }
  return false;
}
