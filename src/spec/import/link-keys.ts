/**
 * Converts a machine config's network to cluster file keys: `address`, `mac`, `link`, `gateway` and `links`. If these keys cannot reproduce
 * the config, the address is `unmanaged` and the links remain patches.
 */
import { ipOf } from '../../talos/effective/links.ts';
import { canonicalIp, parseCidr, parseIp } from '../ip.ts';
import { exactMac } from '../network/link-forms.ts';
import { PRIMARY_ALIAS } from '../network/wanted-links.ts';
import { isRecord, valueAt } from '../patch-facts.ts';
import { documentsOfKind, effectiveConfigOf, legacyDocumentOf } from './config-keys.ts';
import { sameJson } from './draft.ts';
import { linkEntries } from './link-entries.ts';
import type { MachineConfig } from './machine-configs.ts';
import { asText, recordList, textList, type PlainMap } from './plain-yaml.ts';
import { withoutUnsetKeys } from './talhelper/devices.ts';

/** A machine's address, prefix and gateway, as far as its config and facts reveal them. */
export interface MachineAddressing {
  readonly ip: string | undefined;
  readonly prefix: number | undefined;
  readonly gateway: string | undefined;
}

export function machineAddressing(config: Pick<MachineConfig, 'documents' | 'address' | 'facts'>): MachineAddressing {
  const { links } = effectiveConfigOf(config);
  const gatewayOf = ({ routes }: (typeof links)[number]): string | undefined =>
    routes.find(({ network, gateway }) => network === undefined && gateway !== undefined)?.gateway;
  const known = config.address !== undefined && parseIp(config.address) !== undefined ? config.address : undefined;
  const isKnown = (cidr: string): boolean => known !== undefined && canonicalIp(ipOf(cidr)) === canonicalIp(known);

  // Prefer the link with a gateway, because another card may be on an unreachable storage network.
  const link =
    known !== undefined
      ? links.find(({ addresses }) => addresses.some(isKnown))
      : (links.find((one) => one.addresses.length > 0 && gatewayOf(one) !== undefined) ??
        (links.some(({ dhcp }) => dhcp) ? undefined : links.find(({ addresses }) => addresses.length > 0)));
  const cidr = link?.addresses.find(isKnown) ?? link?.addresses[0];

  return {
    ip: cidr === undefined ? known : ipOf(cidr),
    prefix: parseCidr(cidr ?? '')?.prefix ?? config.facts?.prefix,
    gateway: (link && gatewayOf(link)) ?? config.facts?.gateway,
  };
}

/** The keys for a node whose links Ichor does not manage. The cluster's `vip` still needs a link name. */
export function unmanagedLinkKeys(config: MachineConfig, vip: string | undefined): PlainMap {
  const { ip } = machineAddressing(config);
  return withoutUnsetKeys({
    address: ip === undefined ? 'unmanaged' : { unmanaged: ip },
    mac: importedMacs(config, undefined),
    link: vip === undefined ? undefined : linkOfVip(config, vip),
  });
}

export function linkOfVip(config: MachineConfig, vip: string): string | undefined {
  const document = documentsOfKind(config, 'Layer2VIPConfig').find(({ name }) => name === vip);
  const devices = recordList(valueAt(legacyDocumentOf(config), 'machine', 'network', 'interfaces'));
  return asText(document?.['link'] ?? devices.find((device) => valueAt(device, 'vip', 'ip') === vip)?.['interface']);
}

export interface ImportedLinkKeys {
  readonly values: PlainMap;
  /** The VIP on the link that has the node's address, which is the link that `network.vip` uses. */
  readonly vip: string | undefined;
  /** The network card that the cluster file selects, if the original config selects "any physical link". */
  readonly card?: string;
}

/** Returns undefined if no link gives the machine its address. The cluster's `vip` is omitted from the entries. */
export function importedLinkKeys(config: MachineConfig, vip: string | undefined): ImportedLinkKeys | undefined {
  const entries = linkEntries(config);
  const { ip } = machineAddressing(config);
  if (entries === undefined) return undefined;
  if (entries.length === 0) return defaultDhcpKeys(config, ip);

  const found = findPrimaryLink(entries, ip);
  if (found === undefined) return undefined;

  const { entry, holder, cidr } = found;
  const { rest, gateway } = withoutAddress(holder, cidr, vip);
  const own =
    holder === entry
      ? rest
      : { ...entry, vlans: recordList(entry['vlans']).map((one) => (one === holder ? rest : one)) };
  const { mac, link, card, listed } = primaryLinkKeys(config, own, {
    isAlone: entries.length === 1,
    vlan: holder === entry ? undefined : holder,
  });
  const port = own['mac'] === undefined && own['selector'] === undefined ? firstPortOf(entry, entries) : undefined;
  const links = entries
    .map((one) => (one === entry ? listed : one === port?.entry ? withOwnMac(one) : one))
    .filter((one) => one !== undefined);

  // Keep the address in the entry if nothing else identifies the primary link.
  const isFoundByAddress =
    link === undefined &&
    listed !== undefined &&
    cidr !== undefined &&
    (holder !== entry || listed['mac'] === undefined);

  return {
    values: withoutUnsetKeys({
      address: cidr ?? (ip === undefined ? 'dhcp' : { reserved: ip }),
      mac: port === undefined ? mac : importedMacs(config, port.mac),
      link,
      gateway,
      links: links.length === 0 ? undefined : isFoundByAddress ? withAddress(links, listed, found) : links,
    }),
    vip: asText(holder['vip']),
    card,
  };
}

/** A config without links runs DHCP on all cards, and so does a cluster file node that names no card. */
function defaultDhcpKeys(config: MachineConfig, ip: string | undefined): ImportedLinkKeys | undefined {
  const { links, defaultDhcp } = effectiveConfigOf(config);
  const isPlain = links.length === 0 && defaultDhcp && (config.facts?.platform ?? 'metal') === 'metal';
  if (!isPlain || importedMacs(config, undefined) !== undefined) return undefined;
  return { values: { address: ip === undefined ? 'dhcp' : { reserved: ip } }, vip: undefined };
}

interface PrimaryLink {
  readonly entry: PlainMap;
  /** The link that has the node's address: `entry` itself, or one of its VLANs. */
  readonly holder: PlainMap;
  /** The node's static address with its prefix. Undefined if the link uses DHCP. */
  readonly cidr: string | undefined;
}

function findPrimaryLink(entries: readonly PlainMap[], ip: string | undefined): PrimaryLink | undefined {
  const all = entries.flatMap((entry) =>
    [entry, ...recordList(entry['vlans'])].map((holder) => ({
      entry,
      holder,
      cidr: textList(holder['addresses']).find(
        (cidr) => ip !== undefined && canonicalIp(ipOf(cidr)) === canonicalIp(ip),
      ),
    })),
  );
  const leased = all.filter(({ holder }) => holder['dhcp'] === true);

  return (
    all.find(({ cidr }) => cidr !== undefined) ?? leased.find(({ holder }) => holder['vip'] !== undefined) ?? leased[0]
  );
}

/** Removes the values that `address`, `gateway` and `network.vip` will add back at the front of their lists. */
function withoutAddress(
  holder: PlainMap,
  cidr: string | undefined,
  vip: string | undefined,
): { readonly rest: PlainMap; readonly gateway?: string } {
  const addresses = textList(holder['addresses']);
  const [route = {}, ...routes] = recordList(holder['routes']);
  const isLeased = holder['dhcp'] === true;
  const gateway =
    cidr !== undefined && isPlainDefaultRoute(route) && !routes.some(isDefaultRoute)
      ? asText(route['gateway'])
      : undefined;
  const others = addresses[0] === cidr && !isLeased ? addresses.slice(1) : addresses;
  const rest = withoutUnsetKeys({
    ...holder,
    addresses: others.length > 0 ? others : undefined,
    dhcp: cidr !== undefined && isLeased ? true : undefined,
    routes: gateway === undefined ? holder['routes'] : routes.length > 0 ? routes : undefined,
    vip: holder['vip'] === vip ? undefined : holder['vip'],
  });

  return { rest, gateway };
}

function isDefaultRoute(route: PlainMap): boolean {
  return [undefined, '', '0.0.0.0/0', '::/0'].includes(asText(route['network'] ?? route['destination']));
}

function isPlainDefaultRoute(route: PlainMap): boolean {
  return (
    isDefaultRoute(route) && Object.keys(route).every((key) => ['network', 'destination', 'gateway'].includes(key))
  );
}

interface PrimaryLinkKeys {
  readonly mac: unknown;
  readonly link?: string;
  readonly card?: string;
  /** The link's entry under `links`. Absent if the other keys describe the link fully. */
  readonly listed?: PlainMap;
}

/** Chooses how the file identifies the primary link: by `mac`, by `link`, or as any physical link. */
function primaryLinkKeys(
  config: MachineConfig,
  entry: PlainMap,
  { isAlone, vlan }: { readonly isAlone: boolean; readonly vlan: PlainMap | undefined },
): PrimaryLinkKeys {
  const { name: written, mac: own, selector, ...rest } = entry;
  const name = asText(written);
  const isBare = Object.keys(rest).length === 0;
  const selected = isRecord(selector) ? exactMac(selector) : undefined;
  const mac = importedMacs(config, asText(own) ?? selected);
  if (name === undefined && sameJson(selector, { physical: true })) {
    // Setting `mac` restricts the config to that one card.
    const card = config.facts?.hasSeveralCards === true ? undefined : config.facts?.macs?.[0];
    return {
      mac: card === undefined ? undefined : mac,
      card,
      listed: !(isBare && isAlone) ? entry : undefined,
    };
  }

  if (own !== undefined && isBare && (name ?? PRIMARY_ALIAS) === PRIMARY_ALIAS) return { mac };
  if (name === undefined) return { mac, listed: entry };

  const link = vlan === undefined ? name : (asText(vlan['name']) ?? `${name}.${asText(vlan['vlanId'])}`);
  if (isBare && own === undefined && selector === undefined && isAlone) return { mac, link };

  return { mac, link, listed: selected === undefined ? entry : withOwnMac(entry) };
}

/** Replaces the selector's MAC address with the placeholder `mac`, so that nodes can share the entry through a class. */
function withOwnMac(entry: PlainMap): PlainMap {
  const keys = Object.keys(isRecord(entry['selector']) ? entry['selector'] : {});
  return { ...entry, selector: Object.fromEntries(keys.map((key) => [key, 'mac'])) };
}

/** The first port of a bond or bridge, if a selector identifies it by MAC. */
function firstPortOf(
  group: PlainMap,
  entries: readonly PlainMap[],
): { readonly entry: PlainMap; readonly mac: string } | undefined {
  const [name] = textList(valueAt(group['bond'] ?? group['bridge'], 'links'));
  const entry = entries.find((one) => name !== undefined && one['name'] === name);
  const mac = isRecord(entry?.['selector']) ? exactMac(entry['selector']) : undefined;
  return entry === undefined || mac === undefined ? undefined : { entry, mac };
}

function withAddress(
  links: readonly PlainMap[],
  listed: PlainMap,
  { entry, holder }: PrimaryLink,
): readonly PlainMap[] {
  const addresses = { addresses: holder['addresses'] };
  const vlans = recordList(listed['vlans']).map((vlan) =>
    vlan['vlanId'] === holder['vlanId'] ? { ...vlan, ...addresses } : vlan,
  );
  return links.map((one) => (one !== listed ? one : holder === entry ? { ...one, ...addresses } : { ...one, vlans }));
}

/** Lists the config's own MAC first, because the address is assigned to the first MAC. */
function importedMacs({ facts }: MachineConfig, own: string | undefined): unknown {
  const macs = [...new Set([...(own === undefined ? [] : [own]), ...(facts?.macs ?? [])])];
  return macs.length > 1 ? macs : macs[0];
}
