/**
 * Decides whether two configs give a machine the same links and hostname despite different notation: devices or documents, selection by name
 * or by MAC. Links are compared only if this module knows every link setting in both configs.
 */
import { fieldsOf, isRecord, listField, textField, type Fields } from '../../base/record.ts';
import { configValues } from '../../talos/config-values.ts';
import { effectiveConfig } from '../../talos/effective/effective-config.ts';
import type { EffectiveLink } from '../../talos/effective/links.ts';
import { canonicalAddress } from '../../talos/values/ip-text.ts';
import type { ConfigDifference } from './diff.ts';
import { canonicalJson } from './digest.ts';
import { parseSetting } from '../../talos/settings/setting.ts';
import { INTERFACES, HOSTNAME_SOURCES } from '../../talos/settings/rows/network.ts';

/** A link that the machine has. */
export interface MachineLink {
  readonly name: string;
  readonly mac: string;
  readonly permanentMac?: string;
  readonly physical: boolean;
  readonly up: boolean;
}

export interface NetworkComparison {
  readonly running: string;
  readonly wanted: string;
  readonly links: readonly MachineLink[];
}

type DifferencePath = Pick<ConfigDifference, 'document' | 'path'>;

/** Drops differences that only express the same network in another notation. */
export function withoutSameNetwork<T extends DifferencePath>(
  differences: readonly T[],
  compared: NetworkComparison,
): readonly T[] {
  const isOfNetwork = differences.some(isLinkChange);
  if (!isOfNetwork && !differences.some(isHostnameChange)) return differences;

  const running = configValues(compared.running);
  const wanted = configValues(compared.wanted);
  if (running === undefined || wanted === undefined) return differences;

  const name = hostnameOf(running);
  const hasSameName = name !== undefined && name === hostnameOf(wanted);
  const seen = isOfNetwork ? networkOf(running, compared.links) : undefined;
  const hasSameLinks = seen !== undefined && seen === networkOf(wanted, compared.links);

  return differences.filter(
    (difference) => !(hasSameName && isHostnameChange(difference)) && !(hasSameLinks && isLinkChange(difference)),
  );
}

export function isHostnameChange(difference: DifferencePath): boolean {
  // `stableHostname` counts too: it decides whether a default hostname derives from the MAC or from the address.
  return HOSTNAME_SOURCES.has(difference);
}

function isLinkChange(difference: DifferencePath): boolean {
  return KNOWN[parseSetting(difference).kind] !== undefined || INTERFACES.has(difference);
}

function hostnameOf(values: readonly unknown[]): string | undefined {
  const documents = values.map(fieldsOf);
  const own = documents.find(({ kind }) => kind === 'HostnameConfig');
  const legacy = documents.find(({ kind }) => kind === undefined);
  return textField(own ?? {}, 'hostname') ?? textField(fieldsOf(fieldsOf(legacy?.['machine'])['network']), 'hostname');
}

/** The keys of link documents that can be compared here. */
const KNOWN: Readonly<Record<string, readonly string[]>> = {
  LinkConfig: ['up', 'mtu', 'addresses', 'routes'],
  LinkAliasConfig: ['selector'],
  DHCPv4Config: [],
  Layer2VIPConfig: ['link'],
};
const HEADER = ['apiVersion', 'kind', 'name'];
const DEVICE = ['interface', 'deviceSelector', 'addresses', 'routes', 'mtu', 'dhcp', 'vip'];
const ROUTE = ['network', 'destination', 'gateway', 'metric'];

/** The config's links as canonical text. Undefined if it uses link settings that this module does not know. */
function networkOf(values: readonly unknown[], links: readonly MachineLink[]): string | undefined {
  const documents = values.map(fieldsOf);
  if (!documents.every(isKnown)) return undefined;

  const { links: wanted, defaultDhcp } = effectiveConfig(values);
  const found = new Map<string, unknown>();

  for (const link of wanted) {
    const machine = machineLinkOf(link, links);
    // Give up on two entries for one link, since only Talos knows which wins.
    if (machine === undefined || found.has(machine.mac)) return undefined;
    found.set(machine.mac, settingsOf(link));
  }

  for (const { mac, physical, up } of links)
    if (physical && up && !found.has(mac)) found.set(mac, defaultDhcp ? DEFAULT_DHCP : undefined);
  return canonicalJson([...found].toSorted(([one], [other]) => (one < other ? -1 : 1)));
}

function isKnown(document: Fields): boolean {
  const kind = textField(document, 'kind');
  if (kind === undefined)
    return listField(fieldsOf(fieldsOf(document['machine'])['network']), 'interfaces').every(isPlainDevice);
  const keys = KNOWN[kind];
  if (keys !== undefined) return hasOnly(document, [...HEADER, ...keys]) && hasPlainRoutes(document);
  return !OTHER_LINKS.test(kind);
}

const OTHER_LINKS =
  /^(Bond|VLAN|Bridge|DummyLink|Wireguard|VRF|Veth|MacVLAN|VXLAN|DHCPv6|HCloudVIP|Ethernet|StaticHost|BGP|Blackhole)\w*Config$/;

function isPlainDevice(device: unknown): boolean {
  if (!isRecord(device) || !hasOnly(device, DEVICE) || !hasPlainRoutes(device)) return false;
  return hasOnly(fieldsOf(device['vip']), ['ip']);
}

function hasPlainRoutes(holder: Fields): boolean {
  return listField(holder, 'routes').every((route) => hasOnly(fieldsOf(route), ROUTE));
}

function hasOnly(fields: Fields, keys: readonly string[]): boolean {
  return Object.keys(fields).every((key) => keys.includes(key));
}

function machineLinkOf({ selector }: EffectiveLink, links: readonly MachineLink[]): MachineLink | undefined {
  const physical = links.filter((link) => link.physical);
  switch (selector.kind) {
    case 'mac':
      return physical.find(({ mac, permanentMac }) => [mac, permanentMac].includes(selector.mac));
    case 'name':
      return physical.find(({ name, mac }) => [name, `enx${mac.replaceAll(':', '')}`].includes(selector.name));
    case 'physical':
      return physical.length === 1 ? physical[0] : undefined;
    case 'selector':
      return undefined;
  }
}

const DEFAULT_DHCP = { dhcp: true, leased: true, addresses: [], vips: [], routes: [] };

function settingsOf({ dhcp, isRouteLeased, addresses, vips, routes, mtu }: EffectiveLink): unknown {
  const sorted = (texts: readonly string[]): readonly string[] => [...new Set(texts)].toSorted();
  return {
    dhcp,
    leased: isRouteLeased,
    addresses: sorted(addresses.map(canonicalCidr)),
    vips: sorted(vips.map((ip) => canonicalAddress(ip) ?? ip)),
    routes: sorted(routes.map(canonicalJson)),
    ...(mtu !== undefined && { mtu }),
  };
}

/** An address without a prefix length is a /32 or /128. */
function canonicalCidr(text: string): string {
  const [ip = '', prefix = ip.includes(':') ? '128' : '32'] = text.split('/');
  return `${canonicalAddress(ip) ?? ip}/${prefix}`;
}
