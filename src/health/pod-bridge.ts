/** A Node that registers anew gets another pod range, while flannel's bridge keeps its address until a reboot. The Node stays Ready. */
import { isInside } from '../spec/ip.ts';
import type { AddressStatus } from '../talos-api/resources/network.ts';

export function podBridgeAddress(addresses: readonly AddressStatus[]): string | undefined {
  return addresses.find(({ linkName, address }) => linkName === 'cni0' && address.includes('.'))?.address;
}

/** Undefined if the bridge is in the Node's IPv4 range, or if the node lacks one of the two. */
export function podBridgeMismatch(bridge: string | undefined, podRanges: readonly string[] = []): string | undefined {
  const range = podRanges.find((one) => one.includes('.'));
  if (range === undefined || bridge === undefined || isInside(bridge.replace(/\/\d+$/, ''), range)) return undefined;
  return `cni0 has ${bridge}, and the Node has ${range}`;
}
