/** META key 10 of a node: the network that Talos sets up on the platform `metal` before it has a config. */
import { parsePlatformNetwork, renderPlatformNetwork, type PlatformNetwork } from '../talos/meta/platform-network.ts';
import { staticNetwork } from '../talos/meta/static-network.ts';
import { META_KEYS } from '../talos/meta/transport.ts';
import type { ClusterNetwork, NodeSpec } from './model.ts';
import { MAX_LINK_NAME_LENGTH, vlanLinkName } from './network/link-forms.ts';

export const NETWORK_KEY = META_KEYS.metalNetworkPlatformConfig;

export function metaNetworkText({ meta }: Pick<NodeSpec, 'meta'>): string | undefined {
  return meta?.find(({ key }) => key === NETWORK_KEY)?.value;
}

/** Returns undefined if the text is missing or invalid. */
export function metaNetworkOf(text: string | undefined): PlatformNetwork | undefined {
  try {
    return text === undefined ? undefined : parsePlatformNetwork(text);
  } catch {
    return undefined;
  }
}

/** The network's addresses, without prefix lengths. */
export function metaAddresses(network: PlatformNetwork | undefined): readonly string[] {
  return (network?.addresses ?? []).map(({ address }) => address.replace(/\/\d+$/, ''));
}

/** Returns the network document for `image.staticAddress`, or the reason it cannot be built. The reason completes "the node …". */
export function staticAddressText(node: NodeSpec, network: ClusterNetwork): string | { readonly why: string } {
  const { address, identity, links } = node;
  if (address.kind !== 'static') return { why: 'has no static `address`' };

  // A META network config cannot select a link by MAC. Use udev's alternative link name, `enx` plus the MAC, which Talos resolves.
  const name = node.link ?? (identity.macs[0] && `enx${identity.macs[0].replaceAll(':', '')}`);
  if (name === undefined) return { why: 'has neither `mac` nor `link`' };

  const [, parent, vlan] = /^(.+)\.(\d+)$/.exec(name) ?? [];
  const own = links.find((link) => link.name === (parent ?? name));
  if ((own?.bond ?? own?.bridge ?? own?.selector) !== undefined)
    return { why: `has its address on ${name}, a link that only the machine config defines` };

  const gateway = node.gateway ?? network.gateway;
  const [hostname = '', ...domain] = node.name.split('.');

  return renderPlatformNetwork(
    staticNetwork({
      link: parent ?? name,
      addresses: [`${address.ip}/${address.prefix}`],
      gateways: gateway === undefined ? [] : [gateway],
      nameservers: node.nameservers.length > 0 ? node.nameservers : network.nameservers,
      timeservers: node.timeservers.length > 0 ? node.timeservers : network.timeservers,
      vlan: vlan === undefined ? undefined : Number(vlan),
      // Use the same VLAN link name as the machine config will.
      vlanName:
        parent !== undefined && (own !== undefined || name.length > MAX_LINK_NAME_LENGTH)
          ? vlanLinkName(parent, vlan)
          : undefined,
      hostname: node.hasUnmanagedHostname !== true ? hostname : undefined,
      domain: domain.length > 0 ? domain.join('.') : undefined,
    }),
  );
}
