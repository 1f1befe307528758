/** Whether an etcd member and its peers find each other at their peer URLs. */
import { hostOfUrl, isInside } from '../../spec/ip.ts';
import { memberOf, peerUrlsOf, type EtcdMember } from '../cluster/etcd.ts';
import { sharedAddressOf } from '../cluster/kube-vip.ts';
import { NO_KUBERNETES } from '../cluster/kubernetes.ts';
import { networkOf, type EffectiveAddress } from './network.ts';
import { overlayIps } from './overlays.ts';
import { clusterOf, runOf, type Turn } from './turn.ts';

/**
 * A running member that loses the address of its peer URL is cut off. One that starts without it can still work through the connections that it
 * opens itself, if another member is at its own URL.
 */
export function isLostToPeers(turn: Turn): boolean {
  const etcd = clusterOf(turn)?.etcd;
  const member = etcd && memberOf(etcd, turn.name);
  const { etcd: state, etcdStartedWith = [] } = runOf(turn);
  if (etcd === undefined || member === undefined || etcd.members.length === 1 || state !== 'running') return false;

  const peers = etcd.members.filter(({ id }) => id !== member.id);
  if (peers.some((peer) => canDial(turn, peer, member))) return false;

  const hadAddress = peerUrlsOf(member).some((url) => etcdStartedWith.includes(hostOfUrl(url)));
  return hadAddress || !peers.some((peer) => canDial(turn, member, peer));
}

/** An address that the network does not route is still reached by a neighbour with an address in the same subnet. */
function canDial(turn: Turn, caller: EtcdMember, called: EtcdMember): boolean {
  const hosts = peerUrlsOf(called).map(hostOfUrl);
  const isOnLink = (ip: string): boolean =>
    addressesOf(turn, caller.machine).some((own) => isInside(ip, `${own.ip}/${own.prefix}`));
  const shared = sharedAddressOf(clusterOf(turn)?.kubernetes ?? NO_KUBERNETES, called.machine);
  if (shared !== undefined && hosts.includes(shared)) return true;
  if (overlayIps(turn.world, called.machine).some((ip) => hosts.includes(ip))) return true;

  return addressesOf(turn, called.machine).some(({ ip, isLost }) => hosts.includes(ip) && (!isLost || isOnLink(ip)));
}

export function addressesOf({ world }: Turn, name: string): readonly EffectiveAddress[] {
  const machine = world.machines[name];
  return machine?.run === undefined ? [] : networkOf(machine, machine.run.config?.facts.network, world.seed).addresses;
}
