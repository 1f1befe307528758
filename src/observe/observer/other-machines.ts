/**
 * Finds machines that have this cluster's certificates but match no observed node. Missing them could mean installing a new machine beside the
 * old one, removing a running etcd member, or starting a second etcd.
 */
import { messageOf } from '../../base/errors.ts';
import { hostOfUrl } from '../../spec/ip.ts';
import { wantedIp } from '../../spec/model.ts';
import { TALOS_API_PORT, type TalosNodeSession } from '../../talos-api/port.ts';
import { connectToMachine, connectViaControlPlane, type ConnectResult } from '../discovery/connect.ts';
import type { NodeSessions, NodeSessionsOptions } from '../discovery/node-sessions.ts';
import { readEtcd } from '../facts/etcd.ts';
import { compareIdentity } from '../facts/identity.ts';
import { hasEtcd, isVoter } from '../facts/node-state.ts';
import {
  valueOf,
  type EtcdMember,
  type EtcdObservation,
  type NodeObservation,
  type Observation,
  type OtherMachine,
} from '../facts/observation.ts';
import { isFullObservation, type ObservationPass } from './passes.ts';
import type { EndpointDeps } from './existing-etcd.ts';
import { readActiveMachineConfig } from '../../talos-api/resources/machine-config.ts';
import { configValues } from '../../talos/config-values.ts';
import { textAt } from '../../talos/effective/accessors.ts';
import { withoutOtherCluster } from './other-cluster.ts';
import { readOne } from '../../talos-api/resources/kind.ts';
import { machineTypeKind } from '../../talos-api/resources/machine.ts';

interface Search extends NodeSessionsOptions, Pick<EndpointDeps, 'secretsMade'> {
  readonly reach: NodeSessions;
  readonly signal: AbortSignal;
}

export function otherMachinesPass(deps: Omit<Search, 'reach' | 'signal'>): ObservationPass {
  return async (seen, { observer, request, signal }) => {
    if (!isFullObservation(request)) return seen;

    const search = { ...deps, reach: observer.reach, signal };
    const others = [
      ...(await findUnobservedMembers(seen, search)),
      ...(await etcdHolders(seen, search)),
      ...(await controlPlanesBehindEndpoint(seen, search)),
      // While Kubernetes answers, such machines already show up as Nodes.
      ...(seen.kubernetes.kind === 'read' ? [] : await Promise.all(seen.nodes.map((one) => occupantOf(one, search)))),
    ].flat();
    if (others.length === 0) return seen;

    // Drop `vipTaken`, on the assumption that one of these machines holds the VIP.
    const { vipTaken: _, ...rest } = seen;
    return withoutOtherCluster({ ...rest, others }, deps.cluster);
  };
}

/** Finds etcd members that match no observed node. Connects through a voter, which can reach members that this computer cannot. */
async function findUnobservedMembers({ nodes }: Observation, search: Search): Promise<readonly OtherMachine[]> {
  const { connector, credentials, silences, signal } = search;
  const voter = nodes.find(isVoter);
  const etcd = voter && valueOf(voter.facts.etcd);
  if (voter?.reached.kind !== 'secure' || etcd?.kind !== 'member') return [];

  const via = { node: voter.node, host: voter.reached.address, port: TALOS_API_PORT };
  const find = async ({ id, hostname: name, peerUrls }: EtcdMember): Promise<readonly OtherMachine[]> => {
    for (const address of peerUrls.map(hostOfUrl)) {
      const attempt = await connectViaControlPlane({ connector, credentials, silences, name, address }, via, signal);
      const machine = attempt.kind === 'closed' ? undefined : await readOtherMachine(attempt, signal);
      // An etcd that does not report its id may be this member.
      if (machine?.etcd?.kind === 'silent' || (machine?.etcd?.kind === 'member' && machine.etcd.self.id === id))
        return [{ ...machine, memberId: id }];
    }
    return [];
  };
  const unasked = etcd.members.filter((member) => !nodes.some((node) => wasContactedAsNode(member, node)));

  return (await Promise.all(unasked.map(find))).flat();
}

function wasContactedAsNode({ id, peerUrls }: EtcdMember, { reached, facts }: NodeObservation): boolean {
  const hosts = peerUrls.map(hostOfUrl);
  if (reached.kind === 'unreachable') return hosts.every((host) => reached.tried.includes(host));
  const etcd = valueOf(facts.etcd);
  return etcd?.kind === 'member' ? etcd.self.id === id : etcd !== undefined && hosts.includes(reached.address);
}

/** Searches the subnet for etcd data if no working etcd was seen. A found machine that stops answering must count as a member. */
async function etcdHolders({ nodes, kubernetes }: Observation, search: Search): Promise<readonly OtherMachine[]> {
  const isWorking = kubernetes.kind === 'read' || nodes.some(({ facts }) => valueOf(facts.etcd)?.kind === 'member');
  // No machine can be using secrets that are still being generated.
  if (isWorking || search.secretsMade !== undefined) return [];

  const found = await Promise.all(
    (await search.reach.strangers(search.signal)).map(async (attempt) => {
      if (attempt.kind === 'met') return readOtherMachine(attempt, search.signal);
      const { reached } = attempt;
      const address = reached.kind === 'unreachable' ? reached.tried.join(', ') : reached.address;
      const why = `a machine with this cluster's certificates, found by a search, no longer answers: ${address}: ${reached.why}`;
      return { address, etcd: unresponsiveEtcd(why) };
    }),
  );

  return found.filter(({ etcd }) => etcd?.kind !== 'none');
}

/** The control planes of a cluster that answers at the endpoint, although no node of the file has etcd. */
async function controlPlanesBehindEndpoint(
  { nodes, kubernetes }: Observation,
  search: Search,
): Promise<readonly OtherMachine[]> {
  if (nodes.some(hasEtcd)) return [];

  const { connector, credentials, signal } = search;
  const asked = new Set(
    nodes.flatMap(({ reached }) =>
      reached.kind === 'unreachable' ? reached.tried : reached.kind === 'mistaken' ? [] : reached.address,
    ),
  );
  const found = (valueOf(kubernetes)?.nodes ?? []).map(async ({ name, isControlPlane, internalIps: [address] }) => {
    if (isControlPlane !== true || address === undefined || asked.has(address)) return [];

    const attempt = await connectToMachine({ connector, credentials, name, address }, signal);
    return attempt.kind === 'closed' ? [] : readOtherMachine(attempt, signal);
  });

  return (await Promise.all(found)).flat().filter(({ etcd }) => etcd?.kind === 'member');
}

/** Another machine of this cluster at the address of a node. */
async function occupantOf({ node: name, reached }: NodeObservation, search: Search): Promise<readonly OtherMachine[]> {
  const { connector, credentials, signal } = search;
  const spec = search.cluster.nodes.find((node) => node.name === name);
  const address = spec && wantedIp(spec);
  if (spec === undefined || address === undefined) return [];

  // Connect only if there is a reason: a new cluster's addresses are all unused, and each attempt would take seconds.
  const isSuspect = search.at?.has(name) === true || search.reach.hasSeenConfigAt(address);
  if (reached.kind !== 'mistaken' && !(reached.kind === 'maintenance' && isSuspect)) return [];

  const attempt = await connectToMachine({ connector, credentials, name, address }, signal);
  if (attempt.kind === 'closed') return [];
  if (attempt.mode === 'secure' && compareIdentity(spec, attempt.identity).kind === 'other')
    return [{ ...(await readOtherMachine(attempt, signal)), placeOf: name }];

  attempt.session.close();
  return [];
}

/** Reads the machine's etcd state, closes the session, and returns a description of the machine. */
async function readOtherMachine(
  connection: ConnectResult & { readonly kind: 'met' },
  signal: AbortSignal,
): Promise<OtherMachine> {
  const { session, address, identity } = connection;
  const [etcd, cluster] = await Promise.all([askForEtcd(session, signal), askForClusterName(session, signal)]).finally(
    () => session.close(),
  );

  return { address, hostname: identity.hostname, etcd, cluster };
}

async function askForClusterName(session: TalosNodeSession, signal: AbortSignal): Promise<string | undefined> {
  const config = await readActiveMachineConfig(session, { signal }).catch(() => void signal.throwIfAborted());
  const documents = (config && configValues(config.text)) ?? [];

  return documents.flatMap(
    (document) => textAt(document, 'cluster', 'clusterName') ?? textAt(document, 'clusterName') ?? [],
  )[0];
}

async function askForEtcd(session: TalosNodeSession, signal: AbortSignal): Promise<EtcdObservation> {
  const { host } = session.target;
  try {
    const type = await readOne(session, machineTypeKind, undefined, { signal });
    if (type === 'worker') return { kind: 'none', service: 'absent' };

    const etcd = await readEtcd(session, await session.serviceList({ signal }), { signal });
    return etcd.kind === 'read' ? etcd.value : unresponsiveEtcd(`${host}: ${etcd.why}`);
  } catch (reason) {
    signal.throwIfAborted();
    return unresponsiveEtcd(`${host}: ${messageOf(reason)}`);
  }
}

function unresponsiveEtcd(why: string): EtcdObservation {
  return { kind: 'silent', service: 'unknown', why };
}
