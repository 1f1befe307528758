/** Hostname, links, address, VIP, name and time servers of a node. */
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { TalosMinor } from '../../catalog/versions.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { createPatchReader } from '../../spec/patch-facts.ts';
import { disablesDefaultDhcp } from '../../talos/effective/entries.ts';
import { vipOfTalos } from '../../spec/vip.ts';
import { isTalosDefault, desiredLinks, type DesiredLink } from '../../spec/network/wanted-links.ts';
import { legacyInterfaces } from '../network/legacy-interfaces.ts';
import { linkDocuments } from '../network/link-documents.ts';
import { compact, talosDocument, type Fragment, type Setting } from '../setting.ts';

export function hostnameSetting(node: NodeSpec, minor: TalosMinor): Setting {
  if (node.hasUnmanagedHostname === true) return { from: ['nodes', node.name], fragments: [] };
  const fragment = isAtLeastMinor(minor, '1.12')
    ? // The generated document has `auto: stable`, which conflicts with a hostname.
      talosDocument('HostnameConfig', { auto: 'off', hostname: node.name })
    : { machine: { network: { hostname: node.name } } };
  return { from: ['nodes', node.name], isOwn: true, fragments: [fragment] };
}

export function linkSetting(cluster: Cluster, node: NodeSpec, minor: TalosMinor): Setting {
  const vip = node.role === 'controlplane' ? vipOfTalos(cluster) : undefined;
  if (node.hasUnmanagedLinks === true) return vipSetting(node, vip, minor);

  const links = desiredLinks(node, vip);
  const setting = (fragments: readonly Fragment[]): Setting => ({
    from: ['nodes', node.name, 'address'],
    isOwn: node.address.kind === 'static' ? true : undefined,
    fragments,
  });

  // Talos runs DHCP on all links by default, unless a link document turns that off.
  if (isTalosDefault(links) && !patchesDisableDefaultDhcp(node)) return setting([]);
  if (!isAtLeastMinor(minor, '1.12')) return setting([interfacesFragment(links)]);

  const documents = linkDocuments(links.filter(({ isAnyPhysical }) => !isAnyPhysical));
  // A VM that gets its MAC at creation has no known MAC or link name. It needs the physical-link selector, which only v1alpha1 has on every
  // minor. Ignored links also go in v1alpha1 if no document turns off default DHCP.
  const legacy = links.filter(({ isAnyPhysical, isIgnored }) => isAnyPhysical || (isIgnored && documents.length === 0));

  return setting(legacy.length > 0 ? [interfacesFragment(legacy), ...documents] : documents);
}

/** Renders just the VIP, for a link that is configured elsewhere. */
function vipSetting({ link }: NodeSpec, ip: string | undefined, minor: TalosMinor): Setting {
  const from = ['network', 'vip'];
  if (ip === undefined || link === undefined) return { from, fragments: [] };
  const fragment = isAtLeastMinor(minor, '1.12')
    ? talosDocument('Layer2VIPConfig', { name: ip, link })
    : { machine: { network: { interfaces: [{ interface: link, vip: { ip } }] } } };
  return { from, fragments: [fragment] };
}

/** True if one of the node's patches adds a document that turns off default DHCP. */
function patchesDisableDefaultDhcp(node: NodeSpec): boolean {
  if (node.patches.length === 0) return false;
  return createPatchReader()(node).documents.some(({ kind }) => disablesDefaultDhcp(kind));
}

function interfacesFragment(links: readonly DesiredLink[]): Fragment {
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
