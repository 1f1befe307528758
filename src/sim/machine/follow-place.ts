/**
 * The effects of changing a running machine's address or hostname. The kubelet restarts (`--node-ip`, `--hostname-override`), and static pods
 * restart for each new name in their certificates. etcd announces its new peer address, but keeps its name until it restarts.
 */
import { canServeRequests, memberOf, peerUrlsOf, updateMember } from '../cluster/etcd.ts';
import { sharedAddressOf } from '../cluster/kube-vip.ts';
import { parseIp, filterBySubnets, passesSubnetFilter } from '../../spec/ip.ts';
import type { ConfigFacts } from './config.ts';
import { networkOf } from './network.ts';
import { overlayIps } from './overlays.ts';
import { isHealthy } from './services.ts';
import { at, textsAt } from './tree.ts';
import { clusterOf, machineOf, runOf, updateCluster, type Turn } from './turn.ts';
import type { MachineView } from './view.ts';
import { memoizeByObject } from '../../base/once.ts';

/** Pseudo-components whose changes make `follow-config.ts` trigger restarts. */
export const NODE_IP = 'node-ip';
export const CERTIFICATE_NAMES = 'certificate-names';

/** The node's hostname, IPs and certificate names. `before` lists the earlier certificate names, which are kept until a reboot. */
export function desiredNodeIdentity(turn: Turn, before: string | undefined): Readonly<Record<string, string>> {
  const { hostname } = networkOf(machineOf(turn), runOf(turn).config?.facts.network, turn.world.seed);
  const own = ownAddresses(turn);
  const first = [own.find((ip) => !ip.includes(':')), own.find((ip) => ip.includes(':'))];
  const names = new Set([...(before?.split(' ') ?? []), hostname, ...own]);

  return {
    [NODE_IP]: [hostname, ...first.filter((ip) => ip !== undefined)].join(' '),
    [CERTIFICATE_NAMES]: [...names].toSorted().join(' '),
  };
}

/**
 * The node addresses that Talos picks, by subnet and then lowest first. Talos' VIP is always excluded; kube-vip's address only if the
 * config excludes it.
 */
export function ownAddresses(turn: Turn): readonly string[] {
  const facts = runOf(turn).config?.facts;
  const { addresses } = networkOf(machineOf(turn), facts?.network, turn.world.seed);
  const own = addresses.filter(({ source }) => source !== 'vip').map(({ ip }) => ip);
  const kubernetes = clusterOf(turn)?.kubernetes;
  const shared = kubernetes === undefined ? undefined : sharedAddressOf(kubernetes, turn.name);
  const subnets = nodeSubnetsOf(facts);
  const all = sortAddresses(shared === undefined ? own : [...own, shared]);
  const valid = filterBySubnets(all, subnets);

  return valid.length === 0 ? sortAddresses(own) : valid;
}

function sortAddresses(addresses: readonly string[]): readonly string[] {
  return [...new Set(addresses)].toSorted((one, other) => compareBytes(bytesOf(one), bytesOf(other)));
}

function bytesOf(ip: string): readonly number[] {
  return parseIp(ip)?.toByteArray() ?? [];
}

function compareBytes(one: readonly number[], other: readonly number[]): number {
  if (one.length !== other.length) return one.length - other.length;
  const index = one.findIndex((byte, place) => byte !== other[place]);
  return index < 0 ? 0 : (one[index] ?? 0) - (other[index] ?? 0);
}

function nodeSubnetsOf(facts: Pick<ConfigFacts, 'documents'> | undefined): readonly string[] {
  return facts === undefined ? [] : nodeSubnetsIn(facts.documents);
}

/** Every call to a machine asks for them. */
const nodeSubnetsIn = memoizeByObject((documents: ConfigFacts['documents']) =>
  documents.flatMap((document) => [
    ...textsAt(document, 'machine', 'kubelet', 'nodeIP', 'validSubnets'),
    ...(at(document, 'kind') === 'KubeNodeConfig' ? textsAt(document, 'nodeIP', 'validSubnets') : []),
  ]),
);

/** Whether the config explicitly excludes this address from the node IPs. */
export function isExcludedFromNodeIps(facts: Pick<ConfigFacts, 'documents'>, ip: string): boolean {
  return nodeSubnetsOf(facts).some((subnet) => subnet.replace(/\/(?:32|128)$/, '') === `!${ip}`);
}

/** Updates the member's peer URL once etcd is healthy, which requires quorum (etcd/advertised_peer.go). */
export function reconcilePeerUrl(turn: Turn): void {
  const cluster = clusterOf(turn);
  const member = cluster === undefined ? undefined : memberOf(cluster.etcd, turn.name);
  const [url, ...more] = advertisedIps(turn).map(peerUrlAt);
  if (cluster === undefined || member === undefined || url === undefined) return;
  if (peerUrlsOf(member).join() === [url, ...more].join()) return;
  if (runOf(turn).etcd !== 'running' || member.isLearner || !isHealthy(turn, 'etcd')) return;

  const isTaken = cluster.etcd.members.some(({ id, peerUrl }) => id !== member.id && peerUrl === url);
  if (!canServeRequests(cluster.etcd, turn.name) || isTaken) return;

  updateCluster(turn, {
    ...cluster,
    etcd: updateMember(cluster.etcd, member.id, { peerUrl: url, morePeerUrls: more }),
  });
}

/** The etcd peer URL. Undefined if no address is in the advertised subnets; Talos then keeps the old URL (etcd/spec.go). */
export function peerUrlOf(turn: Turn): string | undefined {
  const ip = advertisedIp(turn);
  return ip === undefined ? undefined : peerUrlAt(ip);
}

function peerUrlAt(ip: string): string {
  return `https://${ip.includes(':') ? `[${ip}]` : ip}:2380`;
}

export function advertisedIp(turn: Turn): string | undefined {
  return advertisedIps(turn)[0];
}

/** Each address in the advertised subnets, or the lowest one if the config sets none. */
function advertisedIps(turn: Turn): readonly string[] {
  const facts = runOf(turn).config?.facts;
  const subnets = etcdSubnetsOf(facts, 'advertisedSubnets');
  const { addresses } = networkOf(machineOf(turn), facts?.network, turn.world.seed);
  const own = addresses.flatMap(({ ip, source }) => (source === 'vip' ? [] : [ip]));
  const kubernetes = clusterOf(turn)?.kubernetes;
  const shared = kubernetes === undefined ? undefined : sharedAddressOf(kubernetes, turn.name);
  const all = sortAddresses(shared === undefined ? own : [...own, shared]);
  if (subnets.length === 0) return all.slice(0, 1);

  return [...all, ...overlayIps(turn.world, turn.name)].filter((ip) => passesSubnetFilter(ip, subnets));
}

function etcdSubnetsOf(facts: Pick<ConfigFacts, 'documents'> | undefined, key: string): readonly string[] {
  return (facts?.documents ?? []).flatMap((document) => [
    ...textsAt(document, 'cluster', 'etcd', key),
    ...(at(document, 'kind') === 'EtcdMemberConfig' ? textsAt(document, key) : []),
  ]);
}

/** The subnets on which etcd listens for peers, fixed when it starts. Empty means all (v1alpha1_etcdconfig.go, `ListenSubnets`). */
export function listenSubnetsOf(turn: Turn): readonly string[] {
  return listenSubnetsIn(runOf(turn).config?.facts);
}

export function listenSubnetsIn(facts: Pick<ConfigFacts, 'documents'> | undefined): readonly string[] {
  const own = etcdSubnetsOf(facts, 'listenSubnets');
  return own.length > 0 ? own : etcdSubnetsOf(facts, 'advertisedSubnets');
}

/** A member that does not listen at its peer URL works only while its existing connections stay open. */
export function listensAtPeerUrl({ run, member }: MachineView): boolean {
  const subnets = run?.etcdListensOn ?? [];
  if (member === undefined || subnets.length === 0) return true;
  return passesSubnetFilter(new URL(member.peerUrl).hostname.replaceAll(/[[\]]/g, ''), subnets);
}
