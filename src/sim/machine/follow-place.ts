/**
 * What follows when a running machine gets another address or another name. The kubelet starts anew (`--node-ip`, `--hostname-override`), static pods
 * do for each name that is new in their certificates, and etcd tells the others its new peer address, but keeps its name until it starts again.
 */
import { isServed, memberOf, updateMember } from '../cluster/etcd.ts';
import { sharedAddressOf } from '../cluster/kube-vip.ts';
import { parseIp, passes } from '../../spec/ip.ts';
import type { ConfigFacts } from './config.ts';
import { networkOf } from './network.ts';
import { isHealthy } from './services.ts';
import { at, textsAt } from './tree.ts';
import { clusterOf, machineOf, runOf, updateCluster, type Turn } from './turn.ts';
import type { MachineView } from './view.ts';

/** Parts that `follow-config.ts` restarts when what is wanted of them is another one. */
export const NODE_IP = 'node-ip';
export const CERTIFICATE_NAMES = 'certificate-names';

/** `before`: what the certificates were to be good for until now. They never lose a name while the machine runs. */
export function wantedOfPlace(turn: Turn, before: string | undefined): Readonly<Record<string, string>> {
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
 * Those that Talos takes for the machine's own, the lowest first (NodeAddressController). It leaves out its own VIP, and
 * the address that kube-vip shares only where the config says so.
 */
export function ownAddresses(turn: Turn): readonly string[] {
  const facts = runOf(turn).config?.facts;
  const { addresses } = networkOf(machineOf(turn), facts?.network, turn.world.seed);
  const own = addresses.filter(({ source }) => source !== 'vip').map(({ ip }) => ip);
  const kubernetes = clusterOf(turn)?.kubernetes;
  const shared = kubernetes === undefined ? undefined : sharedAddressOf(kubernetes, turn.name);
  const subnets = nodeSubnetsOf(facts);
  const all = inOrder(shared === undefined ? own : [...own, shared]);
  const valid = all.filter((ip) => subnets.length === 0 || passes(ip, subnets));
  return valid.length === 0 ? inOrder(own) : valid;
}

function inOrder(addresses: readonly string[]): readonly string[] {
  return addresses.toSorted((one, other) => compareBytes(bytesOf(one), bytesOf(other)));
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
  return (facts?.documents ?? []).flatMap((document) => [
    ...textsAt(document, 'machine', 'kubelet', 'nodeIP', 'validSubnets'),
    ...(at(document, 'kind') === 'KubeNodeConfig' ? textsAt(document, 'nodeIP', 'validSubnets') : []),
  ]);
}

/** Whether the config names this very address as one that is never the node's own. */
export function isLeftOut(facts: Pick<ConfigFacts, 'documents'>, ip: string): boolean {
  return nodeSubnetsOf(facts).some((subnet) => subnet.replace(/\/(?:32|128)$/, '') === `!${ip}`);
}

/** etcd/advertised_peer.go: as soon as etcd is healthy, by a change of its own entry, which needs the majority. */
export function followPeerAddress(turn: Turn): void {
  const cluster = clusterOf(turn);
  const member = cluster === undefined ? undefined : memberOf(cluster.etcd, turn.name);
  const url = peerUrlOf(turn);
  if (cluster === undefined || member === undefined || url === undefined || member.peerUrl === url) return;
  if (runOf(turn).etcd !== 'running' || member.isLearner || !isHealthy(turn, 'etcd')) return;
  const isTaken = cluster.etcd.members.some(({ peerUrl }) => peerUrl === url);
  if (!isServed(cluster.etcd, turn.name) || isTaken) return;
  updateCluster(turn, { ...cluster, etcd: updateMember(cluster.etcd, member.id, { peerUrl: url }) });
}

/** Undefined where none of its addresses is in the subnets that it may advertise: then all stays as it was (etcd/spec.go). */
export function peerUrlOf(turn: Turn): string | undefined {
  const ip = advertisedIp(turn);
  return ip === undefined ? undefined : `https://${ip.includes(':') ? `[${ip}]` : ip}:2380`;
}

export function advertisedIp(turn: Turn): string | undefined {
  const facts = runOf(turn).config?.facts;
  const subnets = etcdSubnetsOf(facts, 'advertisedSubnets');
  const { addresses } = networkOf(machineOf(turn), facts?.network, turn.world.seed);
  const own = addresses.flatMap(({ ip, source }) => (source === 'vip' ? [] : [ip]));
  const kubernetes = clusterOf(turn)?.kubernetes;
  const shared = kubernetes === undefined ? undefined : sharedAddressOf(kubernetes, turn.name);
  const all = inOrder(shared === undefined ? own : [...own, shared]);
  return all.find((ip) => subnets.length === 0 || passes(ip, subnets));
}

function etcdSubnetsOf(facts: Pick<ConfigFacts, 'documents'> | undefined, key: string): readonly string[] {
  return (facts?.documents ?? []).flatMap((document) => [
    ...textsAt(document, 'cluster', 'etcd', key),
    ...(at(document, 'kind') === 'EtcdMemberConfig' ? textsAt(document, key) : []),
  ]);
}

/** Where an etcd that starts now listens for its peers, until it starts again; empty: everywhere (v1alpha1_etcdconfig.go, `ListenSubnets`). */
export function listenSubnetsOf(turn: Turn): readonly string[] {
  const facts = runOf(turn).config?.facts;
  const own = etcdSubnetsOf(facts, 'listenSubnets');
  return own.length > 0 ? own : etcdSubnetsOf(facts, 'advertisedSubnets');
}

/** A member that does not listen at its peer URL works only for as long as the connections of before stay open. */
export function listensAtPeerUrl({ run, member }: MachineView): boolean {
  const subnets = run?.etcdListensOn ?? [];
  if (member === undefined || subnets.length === 0) return true;
  return passes(new URL(member.peerUrl).hostname.replaceAll(/[[\]]/g, ''), subnets);
}
