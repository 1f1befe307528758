/** Which running nodes are to get another address, and which have one already that their pods do not know yet. */
import { wantedIp, type Cluster, type NodeSpec } from '../../spec/model.ts';
import { nodesInTurn } from './node-turns.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from './observation.ts';

export interface NodeMove {
  readonly node: NodeSpec;
  readonly observed: NodeObservation;
  readonly from: string;
  /** Absent where a DHCP server will choose it. */
  readonly to?: string;
  /** It has the new address, or tries it, and has not rebooted since. */
  readonly isBegun: boolean;
}

/** In the order in which the nodes have their turns. */
export function movesOf(cluster: Cluster, observation: Observation): readonly NodeMove[] {
  return nodesInTurn(cluster, observation).flatMap((node): readonly NodeMove[] => {
    const observed = nodeIn(observation, node.name);
    const to = wantedIp(node);
    const addresses = observed === undefined ? undefined : addressesOf(observed);
    if (observed?.reached.kind !== 'secure' || addresses === undefined) return [];
    const former = formerAddress(observed);
    if (to === undefined) {
      const from = observed.reached.address;
      if (former !== undefined) return [{ node, observed, from: former, isBegun: true }];
      return givesUp(observed, from) ? [{ node, observed, from, isBegun: false }] : [];
    }
    if (addresses.includes(to)) {
      const noted = valueOf(observed.facts.kubernetesNode)?.formerPlace?.address;
      const from =
        former ?? (noted !== undefined && noted !== to && platformHolding(observed, noted) ? noted : undefined);
      return from === undefined ? [] : [{ node, observed, from, to, isBegun: true }];
    }
    const config = valueOf(observed.facts.config);
    // A node that runs the wanted config and lacks its address is only booting, or its DHCP server gives it another one.
    if (config === undefined || !config.differences.some(({ effect }) => effect?.kind === 'network')) return [];
    return [{ node, observed, from: observed.reached.address, to, isBegun: false }];
  });
}

/** Whether the file takes this static address away: alone, or with the whole document of the link that Ichor gave it. */
function givesUp({ facts }: NodeObservation, address: string): boolean {
  return (valueOf(facts.config)?.differences ?? []).some(
    ({ document, path, from = '', change, mayGo }) =>
      change === 'removed' &&
      mayGo === true &&
      (path === '' ? document === 'LinkConfig/primary' : /\baddresses\b/.test(path) && ipsIn(from).includes(address)),
  );
}

function ipsIn(shown: string): readonly string[] {
  return shown.match(/[\da-f.:]+(?=\/)/g) ?? [];
}

/** Without prefix lengths; undefined where they were not read. */
export function addressesOf({ facts }: NodeObservation): readonly string[] | undefined {
  return valueOf(facts.addresses)?.map((address) => address.replace(/\/\d+$/, ''));
}

/** The one that it has lost in this boot: what runs there was started with it. */
export function formerAddress(observed: NodeObservation): string | undefined {
  const former = valueOf(observed.facts.kubernetesNode)?.formerPlace;
  const bootId = valueOf(observed.facts.bootId);
  if (former === undefined || bootId === undefined || former.bootId !== bootId) return undefined;
  return addressesOf(observed)?.includes(former.address) === false ? former.address : undefined;
}

/** What gives the node this address apart from its config, where Ichor can change that. */
export function platformHolding({ facts }: NodeObservation, address: string): 'META' | 'cloud-init' | undefined {
  if (valueOf(facts.metaNetwork)?.addresses.includes(address) === true) return 'META';
  const machine = valueOf(facts.virtualMachine);
  if (machine?.kind !== 'there' || !machine.isOurs || machine.isCopy === true) return undefined;
  return machine.differences.some(({ key, from }) => key === 'address' && from.includes(`=${address}/`))
    ? 'cloud-init'
    : undefined;
}

/** Another node that has the address at present. */
export function holderOf(address: string, { nodes }: Observation, asking: string): string | undefined {
  return nodes.find((other) => other.node !== asking && addressesOf(other)?.includes(address) === true)?.node;
}

/** Settings that move with the node. With the old ones, etcd and the kubelet would find none of the node's addresses fit to be told to others. */
export const SUBNETS = /\b(?:advertisedSubnets|listenSubnets|etcd\.subnet|nodeIP\.validSubnets)\b/;
