/** Renders links as `machine.network.interfaces`. Talos 1.11 has no other format, and later versions still need it for "any physical link". */
import { IchorError } from '../../base/errors.ts';
import type { Addressing, LinkChoice, DesiredRoute } from '../../spec/network/link-forms.ts';
import type { DesiredLink, DesiredPort, DesiredVlan } from '../../spec/network/wanted-links.ts';
import { isRecord } from '../../spec/patch-facts.ts';
import { compact, type Fragment } from '../setting.ts';
import { RENAMED_BOND_KEYS, requireLinkName, renameKeys } from './link-documents.ts';
import { deviceSelector } from './selector.ts';

export function legacyInterfaces(links: readonly DesiredLink[]): readonly Fragment[] {
  return links.flatMap((link) => [legacyInterface(link), ...portInterfaces(link)]);
}

function legacyInterface(link: DesiredLink): Fragment {
  const { type, choice } = link;
  const isShared = link.vlans.length > 0 || link.masterName !== undefined;
  const found = deviceSelector(choice, isShared);
  const linkIdentity =
    found === undefined
      ? { interface: type === 'physical' ? link.name : requireLinkName(link) }
      : { deviceSelector: found };
  if (link.isIgnored) return { ...linkIdentity, ignore: true };

  return compact({
    ...linkIdentity,
    ...addressingFields(link),
    bond: type === 'bond' ? bondFields(link) : undefined,
    bridge: type === 'bridge' ? bridgeFields(link) : undefined,
    bridgePort: bridgePortFields(link, found !== undefined),
    vlans: link.vlans.length > 0 ? link.vlans.map(legacyVlan) : undefined,
    dummy: type === 'dummy' ? true : undefined,
    wireguard: type === 'wireguard' ? link.options : undefined,
    ...link.rest,
  });
}

function addressingFields(holder: Addressing): Fragment {
  const { addresses, routes, mtu, dhcp, dhcpOptions, vips } = holder;
  const [vip, second] = vips;
  if (second !== undefined)
    throw new IchorError(
      'invalid-input',
      `a link has two VIPs, ${vip?.ip} and ${second.ip}: Talos before 1.12 supports only one`,
      {
        hint: 'Leave `vip` out of `links`.',
      },
    );

  return {
    addresses: addresses.length > 0 ? addresses : undefined,
    routes: routes.length > 0 ? routes.map(legacyRoute) : undefined,
    mtu,
    // Always write `dhcp` explicitly, or DHCP would stay on alongside the static address.
    dhcp: dhcp ?? false,
    dhcpOptions: Object.keys(dhcpOptions).length > 0 ? dhcpOptions : undefined,
    vip: vip === undefined ? undefined : { ip: vip.ip, ...vip.rest },
  };
}

function legacyVlan(vlan: DesiredVlan): Fragment {
  return compact({ vlanId: vlan.id, ...addressingFields(vlan), ...vlan.rest });
}

function legacyRoute({ destination, gateway, rest }: DesiredRoute): Fragment {
  const everywhere = gateway?.includes(':') === true ? '::/0' : '0.0.0.0/0';
  return compact({ network: destination ?? everywhere, gateway, ...rest });
}

function bondFields(link: DesiredLink): Fragment {
  const legacyKeys = Object.fromEntries(
    Object.entries(RENAMED_BOND_KEYS).map(([legacy, document]) => [document, legacy]),
  );
  const options = renameKeys(link.options, legacyKeys);
  const names = link.ports.filter(({ choice }) => choice.kind === 'name').map(({ name }) => name);
  const selectors = link.ports.flatMap(({ choice }) => deviceSelector(choice, true) ?? []);
  if (names.length > 0 && selectors.length > 0)
    throw new IchorError(
      'invalid-input',
      `bond ${link.name} selects some links by name and others by MAC or selector: Talos before 1.12 cannot mix the two`,
      {
        hint: 'Select all of the bond’s links by MAC.',
      },
    );

  return selectors.length > 0 ? { deviceSelectors: selectors, ...options } : { interfaces: names, ...options };
}

function bridgeFields(link: DesiredLink): Fragment {
  const { vlan } = link.options;
  const names = link.ports.filter(({ choice }) => choice.kind === 'name').map(({ name }) => name);

  return {
    ...(names.length > 0 && { interfaces: names }),
    ...link.options,
    ...(isRecord(vlan) && { vlan: renameKeys(vlan, { filtering: 'vlanFiltering' }) }),
  };
}

/** A bridge can list ports only by name, so a link selected by MAC must name its bridge itself. */
function bridgePortFields(link: DesiredLink, isFound: boolean): Fragment | undefined {
  const parentBridge =
    link.master ?? (isFound && link.masterName !== undefined && link.isBridgePort ? link.masterName : undefined);
  return parentBridge === undefined ? undefined : { master: parentBridge };
}

function portInterfaces(link: DesiredLink): readonly Fragment[] {
  if (link.type !== 'bridge') return [];
  const found = link.ports.filter(({ link: own, choice }: DesiredPort) => own === undefined && choice.kind !== 'name');
  return found.map(({ choice }) => portInterface(choice, link.name));
}

function portInterface(choice: LinkChoice, bridgeName: string): Fragment {
  return { deviceSelector: deviceSelector(choice, true), bridgePort: { master: bridgeName }, dhcp: false };
}
