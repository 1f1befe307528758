/** Hostname, links, address, VIP, name and time servers of a node. */
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { TalosMinor } from '../../catalog/versions.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { createPatchReader } from '../../spec/patch-facts.ts';
import { endsDefaultDhcp } from '../../talos/effective/entries.ts';
import { vipOfTalos } from '../../spec/vip.ts';
import { isTalosDefault, wantedLinks, type WantedLink } from '../../spec/network/wanted-links.ts';
import { legacyInterfaces } from '../network/legacy-interfaces.ts';
import { linkDocuments } from '../network/link-documents.ts';
import { compact, talosDocument, type Fragment, type Setting } from '../setting.ts';

export function hostnameSetting(node: NodeSpec, minor: TalosMinor): Setting {
  if (node.hasUnmanagedHostname === true) return { from: ['nodes', node.name], fragments: [] };
  const fragment = isAtLeastMinor(minor, '1.12')
    ? // `auto: off` for once and all: the generated document says `stable`, which excludes a name.
      talosDocument('HostnameConfig', { auto: 'off', hostname: node.name })
    : { machine: { network: { hostname: node.name } } };
  return { from: ['nodes', node.name], isOwn: true, fragments: [fragment] };
}

export function linkSetting(cluster: Cluster, node: NodeSpec, minor: TalosMinor): Setting {
  const vip = node.role === 'controlplane' ? vipOfTalos(cluster) : undefined;
  if (node.hasUnmanagedLinks === true) return vipSetting(node, vip, minor);
  const links = wantedLinks(node, vip);
  const setting = (fragments: readonly Fragment[]): Setting => ({
    from: ['nodes', node.name, 'address'],
    ...(node.address.kind === 'static' && { isOwn: true }),
    fragments,
  });
  // Talos runs DHCP on all links by itself until a document ends that.
  if (isTalosDefault(links) && !patchesEndDhcp(node)) return setting([]);
  if (!isAtLeastMinor(minor, '1.12')) return setting([interfacesFragment(links)]);
  const documents = linkDocuments(links.filter(({ isAnyPhysical }) => !isAnyPhysical));
  // For a VM that gets its MAC when it is made, no MAC or name is known: only the selector for physical links is right, and only the legacy
  // document has it on every minor. Where no document ends default DHCP, links to be ignored must be in the legacy document too.
  const legacy = links.filter(({ isAnyPhysical, isIgnored }) => isAnyPhysical || (isIgnored && documents.length === 0));
  return setting(legacy.length > 0 ? [interfacesFragment(legacy), ...documents] : documents);
}

/** The VIP alone, on a link that something else configures. */
function vipSetting({ link }: NodeSpec, ip: string | undefined, minor: TalosMinor): Setting {
  const from = ['network', 'vip'];
  if (ip === undefined || link === undefined) return { from, fragments: [] };
  const fragment = isAtLeastMinor(minor, '1.12')
    ? talosDocument('Layer2VIPConfig', { name: ip, link })
    : { machine: { network: { interfaces: [{ interface: link, vip: { ip } }] } } };
  return { from, fragments: [fragment] };
}

/** Whether a patch of the node brings a document that ends DHCP on links that have no document. */
function patchesEndDhcp(node: NodeSpec): boolean {
  if (node.patches.length === 0) return false;
  return createPatchReader()(node).documents.some(({ kind }) => endsDefaultDhcp(kind));
}

function interfacesFragment(links: readonly WantedLink[]): Fragment {
  return { machine: { network: { interfaces: legacyInterfaces(links) } } };
}

export function resolverSetting(cluster: Cluster, node: NodeSpec, minor: TalosMinor): Setting {
  const { searchDomains } = cluster.network;
  const { nameservers } = node;
  const from = ['network', 'nameservers'];
  if (nameservers.length === 0 && searchDomains.length === 0) return { from, fragments: [] };
  if (isAtLeastMinor(minor, '1.12')) {
    const body = compact({
      nameservers: nameservers.length > 0 ? nameservers.map((address) => ({ address })) : undefined,
      searchDomains: searchDomains.length > 0 ? { domains: searchDomains } : undefined,
    });
    return { from, fragments: [talosDocument('ResolverConfig', body)] };
  }
  const network = compact({
    nameservers: nameservers.length > 0 ? nameservers : undefined,
    searchDomains: searchDomains.length > 0 ? searchDomains : undefined,
  });
  return { from, fragments: [{ machine: { network } }] };
}

export function timeSetting(node: NodeSpec, minor: TalosMinor): Setting {
  const from = ['network', 'timeservers'];
  if (node.timeservers.length === 0) return { from, fragments: [] };
  const fragment = isAtLeastMinor(minor, '1.12')
    ? talosDocument('TimeSyncConfig', { ntp: { servers: node.timeservers } })
    : { machine: { time: { servers: node.timeservers } } };
  return { from, fragments: [fragment] };
}
