/** Lists the nodes that Talos discovery, etcd and Kubernetes know. Any of the three may be disabled or down. */
import { IchorError } from '../../base/errors.ts';
import type { KubernetesSession } from '../../kubernetes/port.ts';
import { isLeaderless } from '../../observe/symptoms/etcd.ts';
import { effectiveConfigOf } from '../../spec/import/config-keys.ts';
import type { MachineConfig } from '../../spec/import/machine-configs.ts';
import { hostOfUrl, parseIp } from '../../spec/ip.ts';
import type { Role } from '../../spec/model.ts';
import { isTalosError } from '../../talos-api/errors.ts';
import type { CallOptions, TalosNodeSession, TalosTarget } from '../../talos-api/port.ts';
import { readAll } from '../../talos-api/resources/kind.ts';
import { memberKind } from '../../talos-api/resources/members.ts';
import { parseTalosTarget, withKubernetes, withTalosSession, type ClusterAccess } from './cluster-access.ts';
import type { RunningNode } from './read-node.ts';

/** A node as listed by discovery, etcd, Kubernetes or the user. */
export interface ListedNode {
  readonly name: string;
  readonly addresses: readonly string[];
  /** Absent if only the user names it. */
  readonly role?: Role;
}

export interface UnreadList {
  readonly place: 'Kubernetes' | 'etcd';
  readonly why: string;
}

export interface Registered {
  readonly nodes: readonly ListedNode[];
  readonly unread: readonly UnreadList[];
}

/** A node that was read, and the way on which it answered. */
export interface ReachedNode extends RunningNode {
  readonly target: TalosTarget;
  readonly via: TalosTarget | undefined;
}

/** Empty if discovery is disabled. */
export async function listDiscoveryMembers(
  access: ClusterAccess,
  { target }: ReachedNode,
): Promise<readonly ListedNode[]> {
  const all = await withTalosSession(access, target, undefined, (session) => readAll(session, memberKind, access));
  return all.map(({ hostname, addresses, machineType }) => ({
    name: hostname.split('.')[0] ?? hostname,
    addresses,
    role: machineType === 'worker' ? 'worker' : 'controlplane',
  }));
}

/** Lists Kubernetes' Nodes and etcd's members. The other control planes are asked if the first one fails. */
export async function listRegisteredNodes(access: ClusterAccess, planes: readonly ReachedNode[]): Promise<Registered> {
  const ask = async (place: UnreadList['place'], list: (plane: ReachedNode) => Promise<readonly ListedNode[]>) => {
    const reasons: string[] = [];
    for (const group of [planes.slice(0, 1), planes.slice(1)]) {
      const answers = await Promise.all(
        group.map((plane) =>
          list(plane).catch((reason: unknown) => void reasons.push(messageIfExpected(reason, access))),
        ),
      );
      const nodes = answers.find((answer) => answer !== undefined);
      if (nodes !== undefined) return { nodes, unread: [] };
    }

    return { nodes: [], unread: [{ place, why: reasons[0] ?? 'no control plane is reachable' }] };
  };
  const [registered, members] = await Promise.all([
    ask('Kubernetes', ({ config }) => kubernetesNodes(access, config)),
    ask('etcd', (plane) => etcdMembers(access, plane)),
  ]);

  return { nodes: [...registered.nodes, ...members.nodes], unread: [...registered.unread, ...members.unread] };
}

function messageIfExpected(reason: unknown, { signal }: ClusterAccess): string {
  if (!(reason instanceof IchorError) || signal.aborted) throw reason;
  return reason.message;
}

function optionsOf({ signal, diagnosis }: ClusterAccess): CallOptions {
  return { signal, ...(diagnosis && { timeoutMs: diagnosis.timeoutMs }) };
}

function etcdMembers(access: ClusterAccess, plane: ReachedNode): Promise<readonly ListedNode[]> {
  return withTalosSession(access, plane.target, plane.via, async (session) => {
    const peers = access.diagnosis && (await peersWithoutQuorum(access, plane, session));
    if (peers !== undefined) return peers.map((ip) => ({ name: ip, addresses: [ip], role: 'controlplane' }));

    return (await session.etcdMemberList({}, optionsOf(access))).map(({ hostname, peerUrls }) => ({
      name: hostname || hostOfUrl(peerUrls[0] ?? ''),
      addresses: peerUrls.map(hostOfUrl),
      role: 'controlplane',
    }));
  });
}

const LOG_LINES = 200;

/**
 * Without a leader, Talos lists no member of etcd. The member's log then names the peers that it dials in vain, or else the talosconfig's
 * endpoints stand for them. Undefined if etcd has a leader, or nothing names a peer.
 */
async function peersWithoutQuorum(
  access: ClusterAccess,
  { config, hostname }: RunningNode,
  session: TalosNodeSession,
): Promise<readonly string[] | undefined> {
  const options = optionsOf(access);
  const state = (await session.serviceList(options)).find(({ id }) => id === 'etcd')?.state;
  if (state !== 'Running') throw new IchorError('failed', `it does not run on ${hostname}`);

  // A member that has started without a quorum answers no client.
  if (!(await session.etcdStatus(options).then(isLeaderless, (reason: unknown) => isTalosError(reason, 'deadline'))))
    return undefined;

  const dialled = new Set<string>();
  for await (const line of session.logs({ id: 'etcd', tailLines: LOG_LINES }, options)) {
    const peer = /dial tcp \[?([\da-f.:]+?)\]?:2380/.exec(line)?.[1];
    if (peer !== undefined) dialled.add(peer);
  }

  if (dialled.size > 0) return [...dialled];

  const { endpoint = '', apiPort } = effectiveConfigOf(config).kubernetes;
  const balancer = apiTargetOf(endpoint, apiPort).host;
  const hosts = access.endpoints.map((text) => parseTalosTarget(text).host);
  const peers = hosts.filter((host) => parseIp(host) !== undefined && ![balancer, config.address].includes(host));
  if (peers.length > 0) return peers;

  throw new IchorError('failed', 'it has no leader');
}

function apiTargetOf(endpoint: string, otherwise: number): KubernetesSession['target'] {
  return URL.canParse(endpoint)
    ? { host: hostOfUrl(endpoint), port: Number(new URL(endpoint).port || 443) }
    : { host: endpoint, port: otherwise };
}

async function kubernetesNodes(access: ClusterAccess, plane: MachineConfig): Promise<readonly ListedNode[]> {
  const { endpoint = '', apiPort } = effectiveConfigOf(plane).kubernetes;
  // A control plane behind NAT or a load balancer is reached only at the cluster's endpoint.
  const isHidden =
    typeof (await access.diagnosis?.firstAnswering([parseTalosTarget(plane.address ?? '')])) === 'string';
  const target = isHidden ? apiTargetOf(endpoint, apiPort) : undefined;
  const all = await withKubernetes(access, plane, (session) => session.nodes(optionsOf(access)), target);

  return all
    .filter(({ osImage = 'Talos' }) => osImage.startsWith('Talos'))
    .map(({ name, internalIps, labels }) => ({
      name,
      addresses: internalIps,
      role: 'node-role.kubernetes.io/control-plane' in labels ? 'controlplane' : 'worker',
    }));
}
