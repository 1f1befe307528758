/** Finds running nodes whose address will change, or has changed while their pods still use the old one. */
import { wantedIp, type Cluster, type NodeSpec } from '../../spec/model.ts';
import { nodesInRolloutOrder } from './node-turns.ts';
import { nodeIn, valueOf, type ConfigObservation, type NodeObservation, type Observation } from './observation.ts';
import { anyOf, fieldsBelow } from '../../talos/settings/setting.ts';
import { NODE_IP } from '../../talos/settings/rows/kubelet.ts';
import { PRIMARY_LINK, LINK_ADDRESSES } from '../../talos/settings/rows/network.ts';
import { ETCD, ETCD_SUBNETS } from '../../talos/settings/rows/control-plane.ts';

export interface NodeMove {
  readonly node: NodeSpec;
  readonly observed: NodeObservation;
  readonly from: string;
  /** Absent if DHCP will assign the address. */
  readonly to?: string;
  /** True if the node has the new address, possibly in try mode, and has not rebooted since. */
  readonly isBegun: boolean;
}

/** Returns the moves in rollout order. */
export function movesOf(cluster: Cluster, observation: Observation): readonly NodeMove[] {
  return nodesInRolloutOrder(cluster, observation).flatMap((node): readonly NodeMove[] => {
    const observed = nodeIn(observation, node.name);
    const to = wantedIp(node);
    const addresses = observed === undefined ? undefined : addressesOf(observed);
    if (observed?.reached.kind !== 'secure' || addresses === undefined) return [];

    const handover = handoverOf(observed);
    if (handover !== undefined) {
      const { from, isKept, isOffline } = handover;
      // A trial for another address than the file's ends by itself.
      if (isOffline || (!isKept && handover.to !== (to ?? ''))) return [];
      return [{ node, observed, from, to: handover.to !== '' ? handover.to : undefined, isBegun: isKept }];
    }

    const former = formerAddress(observed, to);
    if (to === undefined) {
      const from = observed.reached.address;
      if (former !== undefined) return [{ node, observed, from: former, isBegun: true }];
      return removesAddress(observed, from) ? [{ node, observed, from, isBegun: false }] : [];
    }

    if (addresses.includes(to)) {
      const noted = valueOf(observed.facts.kubernetesNode)?.formerPlace?.address;
      const from =
        former ?? (noted !== undefined && noted !== to && platformAddressSource(observed, noted) ? noted : undefined);
      return from === undefined ? [] : [{ node, observed, from, to, isBegun: true }];
    }

    const config = valueOf(observed.facts.config);
    // If a node runs the wanted config but lacks its address, it is not moving: it is still booting, or DHCP gave it a different address.
    if (config === undefined || !config.differences.some(({ effect }) => effect?.kind === 'network')) return [];

    return [{ node, observed, from: observed.reached.address, to, isBegun: false }];
  });
}

/** Returns whether the cluster file removes this static address, alone or with Ichor's whole link document. */
function removesAddress({ facts }: NodeObservation, address: string): boolean {
  return (valueOf(facts.config)?.differences ?? []).some(
    (difference) =>
      difference.change === 'removed' &&
      difference.mayGo === true &&
      (PRIMARY_LINK.is(difference) ||
        (LINK_ADDRESSES.has(difference) && parseIps(difference.from ?? '').includes(address))),
  );
}

function parseIps(shown: string): readonly string[] {
  return shown.match(/[\da-f.:]+(?=\/)/g) ?? [];
}

/** Returns the node's addresses without prefix lengths. The result is undefined if they were not read. */
export function addressesOf({ facts }: NodeObservation): readonly string[] | undefined {
  return valueOf(facts.addresses)?.map((address) => address.replace(/\/\d+$/, ''));
}

export function handoverOf({ facts }: NodeObservation): ConfigObservation['handover'] {
  return valueOf(facts.config)?.handover;
}

/**
 * Returns the address that the node gave up during this boot, or gives up with the next. Processes that started earlier may still use it.
 * An address from the platform stays beside the new one, `to`, until the reboot.
 */
export function formerAddress(observed: NodeObservation, to?: string): string | undefined {
  const handover = handoverOf(observed);
  if (handover?.isKept === true) return handover.from;

  const former = valueOf(observed.facts.kubernetesNode)?.formerPlace;
  const bootId = valueOf(observed.facts.bootId);
  if (former === undefined || bootId === undefined || former.bootId !== bootId) return undefined;

  const addresses = addressesOf(observed);
  if (addresses === undefined) return undefined;

  const hasNew = to !== undefined && to !== former.address && addresses.includes(to);
  return hasNew || !addresses.includes(former.address) ? former.address : undefined;
}

/**
 * Returns whether META or cloud-init also gives the node this address. The result is undefined if neither does, or if Ichor cannot change
 * that source.
 */
export function platformAddressSource({ facts }: NodeObservation, address: string): 'META' | 'cloud-init' | undefined {
  if (valueOf(facts.metaNetwork)?.addresses.includes(address) === true) return 'META';
  const machine = valueOf(facts.virtualMachine);
  if (machine?.kind !== 'there' || !machine.isOurs || machine.isCopy === true) return undefined;
  return machine.differences.some(({ key, from }) => key === 'address' && from.includes(`=${address}/`))
    ? 'cloud-init'
    : undefined;
}

/** Returns another node that has the address at present. */
export function holderOf(address: string, { nodes }: Observation, asking: string): string | undefined {
  return nodes.find((other) => other.node !== asking && addressesOf(other)?.includes(address) === true)?.node;
}

/**
 * Settings that must change with the node's address. With the old subnets, etcd and the kubelet would have no
 * address to advertise.
 */
export const SUBNETS = anyOf(ETCD_SUBNETS, fieldsBelow(ETCD, 'subnet'), fieldsBelow(NODE_IP, 'validSubnets'));
