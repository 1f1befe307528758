/**
 * Normalises link settings from v1alpha1 devices, their VLANs, and the link documents of Talos 1.12 and later. `links.ts` merges entries for
 * the same link.
 */
import type { ConfigRecord } from './accessors.ts';
import { aliasFor } from './link-alias.ts';
import { isRecord, listAt, mapAt, textAt, valueAt } from './accessors.ts';
import { requiredMac } from './required-mac.ts';

export type LinkSelector =
  | { readonly kind: 'mac'; readonly mac: string }
  | { readonly kind: 'name'; readonly name: string }
  | { readonly kind: 'selector'; readonly selector: ConfigRecord }
  /** Any physical link. */
  | { readonly kind: 'physical' };

export interface EffectiveRoute {
  /** Absent for the default route. */
  readonly network?: string;
  readonly gateway?: string;
  readonly metric?: number;
}

export interface LinkEntry {
  readonly selector: LinkSelector;
  /** The device, document or alias name in the config. */
  readonly name?: string;
  readonly dhcp: boolean;
  /** The address families that DHCP supplies. */
  readonly leases: readonly ('ipv4' | 'ipv6')[];
  /** DHCPv4 supplies the default route. */
  readonly isRouteLeased: boolean;
  /** The link's addresses, in CIDR notation. */
  readonly addresses: readonly string[];
  readonly vips: readonly string[];
  readonly mtu?: number;
  readonly routes: readonly EffectiveRoute[];
  /** True for links that the config creates, such as bonds, bridges and VLANs. */
  readonly isVirtual: boolean;
  /** Talos runs default DHCP only on unconfigured links. A VIP document does not count as configuration. */
  readonly isConfigured: boolean;
  /** The name of a VLAN's parent link. Empty if a selector chooses the parent. */
  readonly parent?: string;
  readonly bond?: EffectiveBond;
  /** The device's selector also matches the VLANs on it. */
  readonly selectsOwnVlans?: boolean;
  /** The MAC addresses by which a bond or bridge selects ports. They may be globs. */
  readonly portMacs?: readonly string[];
  /** The ports of a bond or bridge that selects all of them by name. */
  readonly portNames?: readonly string[];
}

export interface EffectiveBond {
  readonly mode: string;
  /** False if the config names exactly one port. A selector may match several. */
  readonly mayHaveSeveralPorts: boolean;
  /** True if the kernel watches the ports, by their carrier or by ARP. */
  readonly isMonitored: boolean;
}

const LINK_KINDS = [
  'LinkConfig',
  'BondConfig',
  'VLANConfig',
  'BridgeConfig',
  'DummyLinkConfig',
  'WireguardConfig',
  'VRFConfig',
  'VethConfig',
  'MacVLANConfig',
  'VXLANConfig',
];
const DHCP_KINDS = ['DHCPv4Config', 'DHCPv6Config'];
const VIP_KINDS = ['Layer2VIPConfig', 'HCloudVIPConfig'];
const VIRTUAL_DEVICES = ['bond', 'bridge', 'dummy', 'wireguard'];

/** True if a document of this kind disables default DHCP on all links. */
export function disablesDefaultDhcp(kind: string): boolean {
  return LINK_KINDS.includes(kind) || DHCP_KINDS.includes(kind);
}

/** Entries for the v1alpha1 devices, except those with `ignore`. */
export function deviceEntries(legacy: ConfigRecord, aliases: ReadonlyMap<string, LinkSelector>): readonly LinkEntry[] {
  return listAt(legacy, 'machine', 'network', 'interfaces').flatMap((device) => {
    if (!isRecord(device) || device['ignore'] === true) return [];

    const name = textAt(device, 'interface');
    const selector: LinkSelector = isRecord(device['deviceSelector'])
      ? selectorOf(device['deviceSelector'])
      : selectorOfName(name ?? '', aliases);
    const isVirtual = VIRTUAL_DEVICES.some((key) => device[key] !== undefined && device[key] !== false);
    const vlans = listAt(device, 'vlans').map((vlan): LinkEntry => {
      const vlanName = `${name ?? 'vlan'}.${String(valueAt(vlan, 'vlanId'))}`;
      const own = { selector: { kind: 'name', name: vlanName }, name: vlanName, parent: name ?? '' } as const;
      return { ...deviceSettings(vlan), ...own, isVirtual: true, isConfigured: true };
    });
    const bond = isRecord(device['bond']) && { bond: bondOf(device['bond']) };
    const own = {
      ...deviceSettings(device),
      selector,
      isVirtual,
      isConfigured: true,
      ...bond,
      ...(vlans.length > 0 && matchesVlans(device['deviceSelector']) && { selectsOwnVlans: true }),
      ...portsOf(device['bond'] ?? device['bridge'], aliases),
    };

    return [{ ...own, ...(name !== undefined && { name }) }, ...vlans];
  });
}

/** Converts a network document to a link entry. `aliases` maps each `LinkAliasConfig` name to its selector. */
export function documentEntry(
  { kind, name, value }: { readonly kind: string; readonly name: string; readonly value: ConfigRecord },
  aliases: ReadonlyMap<string, LinkSelector>,
): LinkEntry | undefined {
  const link = VIP_KINDS.includes(kind) ? (textAt(value, 'link') ?? '') : name;
  const entry: LinkEntry = {
    selector: selectorOfName(link, aliases),
    name: link,
    dhcp: false,
    leases: [],
    isRouteLeased: false,
    addresses: [],
    vips: [],
    routes: [],
    isVirtual: false,
    isConfigured: true,
  };
  if (VIP_KINDS.includes(kind)) return { ...entry, vips: [name], isConfigured: false };
  if (DHCP_KINDS.includes(kind))
    return {
      ...entry,
      dhcp: true,
      leases: [kind === 'DHCPv4Config' ? 'ipv4' : 'ipv6'],
      isRouteLeased: kind === 'DHCPv4Config' && value['ignoreRoutes'] !== true,
    };

  if (!LINK_KINDS.includes(kind)) return undefined;

  const mtu = value['mtu'];
  return {
    ...entry,
    addresses: addressesOf(value),
    ...(typeof mtu === 'number' && mtu > 0 && { mtu }),
    routes: listAt(value, 'routes').map(routeOf),
    isVirtual: kind !== 'LinkConfig',
    ...(kind === 'VLANConfig' && { parent: textAt(value, 'parent') ?? '' }),
    ...(kind === 'BondConfig' && { bond: bondOf(value) }),
    ...((kind === 'BondConfig' || kind === 'BridgeConfig') && portsOf(value, aliases)),
  };
}

/** Reads a BondConfig, or the `bond` of a v1alpha1 device. */
function bondOf(value: ConfigRecord): EffectiveBond {
  const selectors = listAt(value, 'deviceSelectors').filter(isRecord).map(selectorOf);
  const count = listAt(value, 'links').length + listAt(value, 'interfaces').length + selectors.length;

  return {
    mode: textAt(value, 'bondMode') ?? textAt(value, 'mode') ?? 'balance-rr',
    mayHaveSeveralPorts: count > 1 || selectors.some((one) => one.kind !== 'mac' || one.mac.includes('*')),
    isMonitored: Number(value['miimon']) > 0 || Number(value['arpInterval']) > 0,
  };
}

function portsOf(
  group: unknown,
  aliases: ReadonlyMap<string, LinkSelector>,
): Pick<LinkEntry, 'portMacs' | 'portNames'> {
  const names = [...listAt(group, 'links'), ...listAt(group, 'interfaces')];
  const ports = [
    ...names.map((name) => selectorOfName(String(name), aliases)),
    ...listAt(group, 'deviceSelectors').filter(isRecord).map(selectorOf),
  ];
  const portMacs = ports.flatMap((port) => (port.kind === 'mac' ? port.mac : []));
  const portNames = ports.flatMap((port) => (port.kind === 'name' ? port.name : []));
  if (portNames.length > 0 && portNames.length === ports.length) return { portNames };

  return portMacs.length === 0 ? {} : { portMacs };
}

function selectorOfName(name: string, aliases: ReadonlyMap<string, LinkSelector>): LinkSelector {
  const fixed = aliases.get(name);
  if (fixed !== undefined) return fixed;
  return aliasFor(name, [...aliases.keys()]) === undefined
    ? { kind: 'name', name }
    : { kind: 'selector', selector: { alias: name } };
}

export function aliasSelector(value: ConfigRecord): LinkSelector {
  const match = textAt(value, 'selector', 'match') ?? '';

  // With alternatives or a negation, the selected link need not have the first MAC that is mentioned.
  const isOpen = /\|\||[!?]|["']\s*,\s*["']/.test(match);
  const mac = isOpen ? requiredMac(match) : /["']((?:[0-9a-f]{2}:){5}[0-9a-f]{2})["']/i.exec(match)?.[1];

  return mac === undefined ? { kind: 'selector', selector: { match } } : { kind: 'mac', mac: mac.toLowerCase() };
}

/** A VLAN has its parent's `hardwareAddr`, but not its permanent address, bus, PCI id or driver. */
function matchesVlans(selector: unknown): boolean {
  return isRecord(selector) && Object.keys(selector).join() === 'hardwareAddr';
}

function selectorOf(selector: ConfigRecord): LinkSelector {
  const mac = selector['hardwareAddr'] ?? selector['permanentAddr'];
  if (typeof mac === 'string') return { kind: 'mac', mac: mac.toLowerCase() };
  return Object.keys(selector).join() === 'physical' && selector['physical'] === true
    ? { kind: 'physical' }
    : { kind: 'selector', selector };
}

/** Settings that devices and their VLANs have in common. */
function deviceSettings(value: unknown): Omit<LinkEntry, 'selector' | 'isVirtual' | 'isConfigured'> {
  const options = mapAt(value, 'dhcpOptions');
  const isDhcpEnabled = valueAt(value, 'dhcp') === true;
  const mtu = valueAt(value, 'mtu');
  const vip = textAt(value, 'vip', 'ip');
  const leases = (['ipv4', 'ipv6'] as const).filter(
    (family) => isDhcpEnabled && (options[family] ?? family === 'ipv4') === true,
  );

  return {
    dhcp: leases.length > 0,
    leases,
    isRouteLeased: isDhcpEnabled && options['ipv4'] !== false,
    addresses: [...addressesOf(value), ...(textAt(value, 'cidr') === undefined ? [] : [textAt(value, 'cidr') ?? ''])],
    vips: vip === undefined || vip === '' ? [] : [vip],
    mtu: typeof mtu === 'number' && mtu > 0 ? mtu : undefined,
    routes: listAt(value, 'routes').map(routeOf),
  };
}

/** Addresses are strings in v1alpha1 devices, and `{address: …}` in documents. */
function addressesOf(value: unknown): readonly string[] {
  return listAt(value, 'addresses').flatMap((entry) => {
    const text = isRecord(entry) ? entry['address'] : entry;
    return typeof text === 'string' ? [text] : [];
  });
}

/** The route's target is `network` in v1alpha1 devices, and `destination` in documents. */
function routeOf(value: unknown): EffectiveRoute {
  const network = textAt(value, 'network') ?? textAt(value, 'destination') ?? '';
  const gateway = textAt(value, 'gateway');
  const metric = valueAt(value, 'metric');

  return {
    network: !['', '0.0.0.0/0', '::/0'].includes(network) ? network : undefined,
    gateway,
    metric: typeof metric === 'number' ? metric : undefined,
  };
}
