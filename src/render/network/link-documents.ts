/**
 * Renders links as documents (Talos 1.12 and later). Any link document turns off default DHCP on all links, so each DHCP link needs its own
 * DHCP document.
 */
import { IchorError } from '../../base/errors.ts';
import type { Addressing, DesiredRoute } from '../../spec/network/link-forms.ts';
import type { DesiredLink, DesiredVlan } from '../../spec/network/wanted-links.ts';
import { isRecord } from '../../spec/patch-facts.ts';
import { compact, talosDocument, type Fragment } from '../setting.ts';
import { linkExpression } from './selector.ts';

/** Ignored links get no document, which makes Talos leave them alone. */
export function linkDocuments(links: readonly DesiredLink[]): readonly Fragment[] {
  return links.filter(({ isIgnored }) => !isIgnored).flatMap(documentsOfLink);
}

function documentsOfLink(link: DesiredLink): readonly Fragment[] {
  const { name } = link;
  return [
    ...aliasDocuments(link),
    mainDocument(link),
    ...dhcpDocuments(name, link),
    ...vipDocuments(name, link),
    ...link.vlans.flatMap((vlan) => vlanDocuments(name, vlan)),
  ];
}

/** Aliases for the link, and for its ports that are chosen by MAC or selector and have no entry of their own. */
function aliasDocuments(link: DesiredLink): readonly Fragment[] {
  const ports = link.ports.filter((port) => port.link === undefined);
  return [link, ...ports].flatMap(({ name, choice }) => {
    const match = linkExpression(choice);
    return match === undefined ? [] : [talosDocument('LinkAliasConfig', { name, selector: { match } })];
  });
}

function mainDocument(link: DesiredLink): Fragment {
  const { name, type } = link;
  const body = { up: true, ...addressingFields(link) };
  const ports = link.ports.map((port) => port.name);

  switch (type) {
    case 'physical':
      return talosDocument('LinkConfig', { name, ...body });
    case 'dummy':
      return talosDocument('DummyLinkConfig', { name: requireLinkName(link), ...body });
    case 'wireguard':
      return talosDocument('WireguardConfig', { name: requireLinkName(link), ...link.options, ...body });
    case 'bridge':
      return talosDocument('BridgeConfig', {
        name: requireLinkName(link),
        links: ports,
        ...bridgeOptions(link.options),
        ...body,
      });
    case 'bond':
      return talosDocument('BondConfig', { name: requireLinkName(link), links: ports, ...bondOptions(link), ...body });
  }
}

/** Returns the name of a virtual link, and throws if it has none. */
export function requireLinkName({ name, type }: DesiredLink): string {
  if (name !== '') return name;
  throw new IchorError('invalid-input', `a ${type} under \`links\` has no name`, {
    hint: type === 'bond' ? 'For example, write `name: bond0`.' : 'Write its `name`.',
  });
}

function addressingFields({ addresses, routes, mtu, rest }: Addressing): Fragment {
  return compact({
    mtu,
    addresses: addresses.length > 0 ? addresses.map((address) => ({ address })) : undefined,
    routes: routes.length > 0 ? routes.map(routeFields) : undefined,
    ...rest,
  });
}

function routeFields({ destination, gateway, rest }: DesiredRoute): Fragment {
  return compact({ destination, gateway, ...rest });
}

function dhcpDocuments(name: string, { dhcp, dhcpOptions }: Addressing): readonly Fragment[] {
  if (dhcp !== true) return [];

  const { ipv4, ipv6, duidv6, routeMetric: metric, ...others } = dhcpOptions;
  const routeMetric = typeof metric === 'number' && metric > 0 ? metric : undefined;
  const duid = typeof duidv6 === 'string' && duidv6 !== '' ? { clientIdentifier: 'duid', duidRaw: duidv6 } : {};

  return [
    ...(ipv4 === false ? [] : [talosDocument('DHCPv4Config', compact({ name, routeMetric, ...others }))]),
    ...(ipv6 === true ? [talosDocument('DHCPv6Config', compact({ name, routeMetric, ...others, ...duid }))] : []),
  ];
}

function vipDocuments(link: string, { vips }: Addressing): readonly Fragment[] {
  return vips.map(({ ip, rest }) => {
    const { hcloud } = rest;
    if (rest['equinixMetal'] !== undefined)
      throw new IchorError('invalid-input', `the VIP ${ip} uses Equinix Metal, for which Talos has no document`, {
        hint: 'Talos 1.11 was the last version to support Equinix Metal VIPs.',
      });

    return isRecord(hcloud)
      ? talosDocument('HCloudVIPConfig', compact({ name: ip, link, apiToken: hcloud['apiToken'] }))
      : talosDocument('Layer2VIPConfig', { name: ip, link });
  });
}

function vlanDocuments(parent: string, vlan: DesiredVlan): readonly Fragment[] {
  const { name, id } = vlan;
  return [
    talosDocument('VLANConfig', { name, vlanID: id, parent, ...addressingFields(vlan) }),
    ...dhcpDocuments(name, vlan),
    ...vipDocuments(name, vlan),
  ];
}

/** Maps v1alpha1 bond keys to BondConfig keys. All other keys are unchanged. */
export const RENAMED_BOND_KEYS = {
  mode: 'bondMode',
  resendIgmp: 'resendIGMP',
  arpIPTarget: 'arpIpTargets',
  tlbDynamicLb: 'tlbLogicalLb',
  peerNotifyDelay: 'peerNotifDelay',
} as const;

function bondOptions({ name, options }: DesiredLink): Fragment {
  for (const optionKey of ['primary', 'adActorSystem']) {
    if (options[optionKey] === undefined) continue;
    throw new IchorError(
      'invalid-input',
      `bond ${name}: \`${optionKey}\` is not supported by BondConfig, which Talos 1.12 and later use`,
      {
        hint: 'Remove that key from the bond.',
      },
    );
  }
  // v1alpha1 defaults to balance-rr, but BondConfig needs an explicit mode.
  return { bondMode: 'balance-rr', ...renameKeys(options, RENAMED_BOND_KEYS) };
}

function bridgeOptions(options: Fragment): Fragment {
  const { vlan } = options;
  return isRecord(vlan) ? { ...options, vlan: renameKeys(vlan, { vlanFiltering: 'filtering' }) } : options;
}

export function renameKeys(fragment: Fragment, keyMap: Readonly<Record<string, string>>): Fragment {
  return Object.fromEntries(Object.entries(fragment).map(([key, value]) => [keyMap[key] ?? key, value]));
}
