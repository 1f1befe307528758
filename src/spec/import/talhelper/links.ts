/**
 * Converts a talhelper node's network to cluster file keys: address, identity and links. For settings that have no key,
 * the documents that talhelper would write become patches.
 */
import { stringify } from 'yaml';
import { hasNetworkDocuments, parseContract } from '../../../talos/contract.ts';
import { disablesDefaultDhcp } from '../../../talos/effective/entries.ts';
import { parseIp } from '../../ip.ts';
import { isRecord, valueAt } from '../../patch-facts.ts';
import type { DraftPatch } from '../draft.ts';
import { asText, recordList, textList } from '../plain-yaml.ts';
import type { PlainMap } from '../plain-yaml.ts';
import {
  aliasDocuments,
  bondBody,
  bridgeBody,
  dhcpDocuments,
  documentRoute,
  exactMac,
  isDefaultRoute,
  memberAliases,
  namedDevices,
  linkDocuments,
  withPrefix,
  withoutUnsetKeys,
} from './devices.ts';
import type { Device } from './devices.ts';
import type { Project, ProjectNode } from './project.ts';

export interface NetworkDraft {
  /** The node's network keys for the cluster file: `address`, `mac`, `link`, `links` and `gateway`. */
  readonly values: PlainMap;
  readonly patches: readonly DraftPatch[];
  /** The VIP on the link that carries the address. */
  readonly vip?: string;
}

/** `address` is the IP address or the host name at which talhelper reaches the node. */
export function networkDraft(project: Project, node: ProjectNode, address: string, clusterVip?: string): NetworkDraft {
  const usesDocuments = hasNetworkDocuments(parseContract(project.talos));
  const devices = (usesDocuments ? namedDevices : legacyDevices)(node.values['networkInterfaces']);
  const primary = findPrimaryDevice(devices, address);

  // The node has no physical link configured, but any WireGuard tunnels must still be imported.
  if (primary === undefined) {
    const tunnels = usesDocuments ? devices.flatMap(devicePatches) : interfacesPatch(node, 'tunnels');
    const hasDefaultDhcp = ![...tunnels, ...node.groupPatches, ...node.patches, ...project.patches].some(turnsDhcpOff);

    return { values: { address: hasDefaultDhcp ? dhcpAddress(address) : unmanagedAddress(address) }, patches: tunnels };
  }

  const ownVip = node.isControlPlane ? clusterVip : undefined;
  if (usesDocuments && !configuresLink(primary)) return unmanagedDraft(devices, unmanagedAddress(address), ownVip);

  const isIdentifiable = primary.name !== '' || isMacOnly(primary) || staticAddress(primary, address) !== undefined;
  if (!usesDocuments && !isIdentifiable) return legacyAsPatch(node, dhcpAddress(address));

  return managedDraft(devices, { usesDocuments, address, primary, clusterVip: ownVip, isAlone: devices.length === 1 });
}

/** Returns the value of `address` for a node that gets it from DHCP. */
function dhcpAddress(address: string): unknown {
  return parseIp(address) === undefined ? 'dhcp' : { reserved: address };
}

/** Returns the value of `address` with which Ichor configures no link, and so does not turn DHCP back on. */
function unmanagedAddress(address: string): unknown {
  return parseIp(address) === undefined ? 'unmanaged' : { unmanaged: address };
}

/** A patch with a link document turns Talos' default DHCP off. */
function turnsDhcpOff({ text }: Pick<DraftPatch, 'text'>): boolean {
  return [...text.matchAll(/\bkind"?: *"?(\w+)/g)].some(([, kind = '']) => disablesDefaultDhcp(kind));
}

/** Returns the node's address with its prefix length, if the device or one of its VLANs has it as a static address. */
function staticAddress({ value }: Device, address: string): string | undefined {
  return [value, ...recordList(value['vlans'])]
    .flatMap((holder) => textList(holder['addresses']))
    .map(withPrefix)
    .find((cidr) => hasIp(cidr, address));
}

function hasIp(cidr: string, ip: string): boolean {
  return cidr.split('/')[0] === ip;
}

/** Converts a network that the cluster file's keys can describe. */
function managedDraft(devices: readonly Device[], context: LinkContext): NetworkDraft {
  const { usesDocuments, address, primary } = context;
  const cidr = staticAddress(primary, address);
  const isOnVlan = isOnVlanOf(primary, address);

  // A link that is selected only by its MAC needs no `link` key, because the MAC already identifies its entry.
  const namesLink = primary.name !== '' && !isOnVlan && !(usesDocuments && isMacOnly(primary));
  const vip = configuredVip(deviceOrVlanWithAddress(primary, address));

  return {
    values: withoutUnsetKeys({
      address: cidr ?? dhcpAddress(address),
      mac: exactMac(primary.selector),
      link: namesLink ? primary.name : undefined,
      gateway: cidr === undefined || isOnVlan ? undefined : plainGateway(primary),
      links: nonEmpty(devices.flatMap((device) => linkEntries(device, context))),
    }),
    patches: usesDocuments ? devices.flatMap(devicePatches) : [],
    vip,
  };
}

function configuredVip(deviceOrVlan: PlainMap): string | undefined {
  return asText(valueAt(deviceOrVlan['vip'], 'ip')) || undefined;
}

/** Returns false if talhelper renders at most an alias and a VIP. An entry under `links` would add a LinkConfig, which turns default DHCP off. */
function configuresLink(device: Device): boolean {
  return linkDocuments([device]).some(({ kind }) => disablesDefaultDhcp(String(kind)));
}

/** Converts the network of a node that gets its address from default DHCP, the platform or a patch. Only the cluster's VIP becomes a key. */
function unmanagedDraft(devices: readonly Device[], address: unknown, clusterVip: string | undefined): NetworkDraft {
  const documents = linkDocuments(devices);
  const first = documents.find(({ kind }) => kind === 'Layer2VIPConfig');
  const vip = asText(first?.['name']);
  const shared = vip === clusterVip ? first : undefined;

  // Only the VIP shows that the node uses the card.
  const mac = devices.length === 1 && first !== undefined ? exactMac(devices[0]?.selector) : undefined;
  return {
    values: withoutUnsetKeys({ address, mac, link: shared?.['link'] }),
    patches: documents.filter((document) => document !== shared).map((document) => ({ text: patchYaml(document) })),
    vip,
  };
}

/** The file has no key for a tunnel, or for a link that is only named. */
function staysPatch(device: Device): boolean {
  return device.value['wireguard'] !== undefined || !configuresLink(device);
}

/** Before Talos 1.12, a link chosen by selector needs no name. */
function legacyDevices(interfaces: unknown): readonly Device[] {
  return namedDevices(interfaces).map((device) => ({ ...device, name: asText(device.value['interface']) ?? '' }));
}

interface LinkContext {
  /** True from Talos 1.12 on, where each link is a config document of its own. */
  readonly usesDocuments: boolean;
  readonly address: string;
  /** The device that has the node's address, itself or on a VLAN. */
  readonly primary: Device;
  /** The cluster's VIP, if this node is a control plane. */
  readonly clusterVip: string | undefined;
  /** True if the node has no other device. */
  readonly isAlone: boolean;
}

/** Picks, in order of preference: the device with the node's address, the parent of a VLAN with it, the first DHCP device, the first device. */
function findPrimaryDevice(devices: readonly Device[], address: string): Device | undefined {
  const real = devices.filter(({ value }) => value['wireguard'] === undefined);
  const carries = (value: PlainMap): boolean => textList(value['addresses']).some((cidr) => hasIp(cidr, address));

  return (
    real.find(({ value }) => carries(value)) ??
    real.find(({ value }) => recordList(value['vlans']).some(carries)) ??
    real.find(({ value }) => value['dhcp'] === true) ??
    real[0]
  );
}

/** Returns the device's VLAN if that has the address, and otherwise the device. */
function deviceOrVlanWithAddress({ value }: Device, address: string): PlainMap {
  const carries = (vlan: PlainMap): boolean => textList(vlan['addresses']).some((cidr) => hasIp(cidr, address));
  return recordList(value['vlans']).find(carries) ?? value;
}

function isOnVlanOf(device: Device, address: string): boolean {
  return deviceOrVlanWithAddress(device, address) !== device.value;
}

function isMacOnly({ selector }: Device): boolean {
  return selector !== undefined && Object.keys(selector).join() === 'hardwareAddr' && exactMac(selector) !== undefined;
}

/** Falls back to a patch: without a MAC or static address, Ichor cannot tell which link gets the node's address. */
function legacyAsPatch(node: ProjectNode, address: unknown): NetworkDraft {
  const comment = 'only a patch can express this link selector';
  return { values: { address }, patches: interfacesPatch(node, comment) };
}

function interfacesPatch(node: ProjectNode, comment: string): readonly DraftPatch[] {
  const interfaces = recordList(node.values['networkInterfaces']);
  return interfaces.length === 0 ? [] : [{ text: patchYaml({ machine: { network: { interfaces } } }), comment }];
}

/** Returns no entry for a node's only link if address, gateway and VIP describe it fully. */
function linkEntries(device: Device, context: LinkContext): readonly PlainMap[] {
  const { value, name, selector } = device;
  if (context.usesDocuments && staysPatch(device)) return [];

  const isPrimary = device === context.primary;
  const body = withoutUnsetKeys({
    ...linkBody(device, context),
    ...(context.usesDocuments ? {} : legacyPassThroughKeys(value)),
  });
  const isAlias = context.usesDocuments && selector !== undefined;
  const isSimple = isPrimary && context.isAlone && !isAlias && Object.keys(body).length === 0;
  const canBeImplied = name !== '' || isMacOnly(device);
  if (isSimple && canBeImplied) return [];

  const linkIdentity = name === '' ? (isMacOnly(device) ? { mac: exactMac(selector) } : { selector }) : { name };
  const found = context.usesDocuments ? { selector: importedSelector(device, isPrimary) } : {};
  return [withoutUnsetKeys({ ...linkIdentity, ...found, ...body })];
}

/** Returns the selector of talhelper's `LinkAliasConfig`. The primary card uses the `mac` placeholder, so that a class can share the entry. */
function importedSelector(device: Device, isPrimary: boolean): PlainMap | undefined {
  const [alias] = aliasDocuments(device);
  if (alias === undefined) return undefined;
  const match = asText(valueAt(alias, 'selector', 'match'));
  const mac = isMacOnly(device) ? exactMac(device.selector) : undefined;
  if (mac === undefined || match?.includes(`"${mac}"`) !== true) return { match };
  return { hardwareAddr: isPrimary ? 'mac' : mac };
}

/** Returns the settings of a device's entry under `links`, without those that the keys `address`, `gateway` and `vip` imply. */
function linkBody(device: Device, context: LinkContext): PlainMap {
  const { value, name } = device;
  const { dhcp, addresses, routes, vip } = unimpliedSettings(device, context);
  const vlans = vlansWithoutClusterVip(device, context);
  const mtu = Number(value['mtu']);
  const bond = isRecord(value['bond']) ? value['bond'] : undefined;
  const bridge = isRecord(value['bridge']) ? value['bridge'] : undefined;

  const legacy = {
    dhcp,
    mtu: mtu > 0 ? mtu : undefined,
    addresses: nonEmpty(addresses),
    routes: nonEmpty(routes),
    vip,
    bond,
    bridge,
    vlans: nonEmpty(vlans),
  };
  if (!context.usesDocuments) return legacy;

  return {
    ...legacy,
    routes: nonEmpty(routes.map(documentRoute)),
    bond: bond && bondBody(name, bond),
    bridge: bridge && bridgeBody(bridge),
    vlans: nonEmpty(vlans.map((vlan) => documentVlan(name, vlan))),
  };
}

/** Only the device that itself has the node's address loses any settings: its first address, its plain gateway and the cluster's VIP. */
function unimpliedSettings(device: Device, { primary, address, clusterVip, usesDocuments }: LinkContext) {
  const { value } = device;
  const addresses = textList(value['addresses']).map(withPrefix);
  const routes = recordList(value['routes']);
  const vip = configuredVip(value);

  const isPrimary = device === primary && !isOnVlanOf(device, address);
  const addressIndex = isPrimary ? addresses.findIndex((cidr) => hasIp(cidr, address)) : -1;
  const isStatic = addressIndex >= 0;
  const dhcp = dhcpOverride(value, { isPrimary, isStatic });

  // The address stays in the entry if nothing else identifies the link, or to show that it is intended beside DHCP.
  const isFoundByAddress = !usesDocuments && device.name === '' && !isMacOnly(device);
  const impliesAddress = addressIndex === 0 && !isFoundByAddress && dhcp !== true;
  const impliesGateway = isStatic && plainGateway(device) !== undefined;

  return {
    dhcp,
    addresses: impliesAddress ? addresses.slice(1) : addresses,
    routes: impliesGateway ? routes.slice(1) : routes,
    vip: isPrimary && vip === clusterVip ? undefined : vip,
  };
}

/** The VLAN that has the node's address gets the cluster's VIP from `network.vip`. */
function vlansWithoutClusterVip(device: Device, { address, clusterVip }: LinkContext): readonly PlainMap[] {
  const holder = deviceOrVlanWithAddress(device, address);

  return recordList(device.value['vlans']).map((vlan) =>
    vlan === holder && valueAt(vlan['vip'], 'ip') === clusterVip ? withoutUnsetKeys({ ...vlan, vip: undefined }) : vlan,
  );
}

/** Sets `dhcp` only if it differs from Ichor's default, which is on for a primary link without a static address and otherwise off. */
function dhcpOverride(
  value: PlainMap,
  link: { readonly isPrimary: boolean; readonly isStatic: boolean },
): boolean | undefined {
  const wants = value['dhcp'] === true && valueAt(value['dhcpOptions'], 'ipv4') !== false;
  const isDefault = link.isPrimary && !link.isStatic;
  return wants === isDefault ? undefined : wants;
}

/** Returns the gateway of the first route, if that is the only default route and has no other settings. */
function plainGateway({ value }: Device): string | undefined {
  const [first, ...others] = recordList(value['routes']);
  if (first === undefined || !isDefaultRoute(first) || others.some(isDefaultRoute)) return undefined;
  const setFields = Object.entries(first).filter(([, item]) => item !== undefined && item !== 0 && item !== '');
  return setFields.every(([key]) => key === 'network' || key === 'gateway') ? asText(first['gateway']) : undefined;
}

/** talhelper always names a VLAN `parent.id`. Talos and Ichor shorten long names, so those are set explicitly. */
function documentVlan(parent: string, vlan: PlainMap): PlainMap {
  const name = parent.length > 10 ? `${parent}.${String(vlan['vlanId'])}` : undefined;
  const { dhcpOptions: _, addresses, routes, dhcp, ...rest } = vlan;

  return withoutUnsetKeys({
    name,
    ...rest,
    dhcp: dhcp === true ? true : undefined,
    addresses: nonEmpty(textList(addresses).map(withPrefix)),
    routes: nonEmpty(recordList(routes).map(documentRoute)),
  });
}

/** Returns the v1alpha1 keys that are passed through unchanged before Talos 1.12. */
function legacyPassThroughKeys(value: PlainMap): PlainMap {
  const { dhcpOptions, wireguard, dummy, ignore } = value;
  return { dhcpOptions, wireguard, dummy, ignore };
}

function devicePatches(device: Device): readonly DraftPatch[] {
  const { name, value } = device;
  if (staysPatch(device)) return linkDocuments([device]).map((document) => ({ text: patchYaml(document) }));

  const options = [
    ...(value['dhcp'] === true ? nonDefaultDhcpDocuments(name, value['dhcpOptions']) : []),
    ...recordList(value['vlans']).flatMap((vlan) =>
      vlan['dhcp'] === true ? nonDefaultDhcpDocuments(`${name}.${String(vlan['vlanId'])}`, vlan['dhcpOptions']) : [],
    ),
  ];

  return [...memberAliases(device), ...options].map((document) => ({ text: patchYaml(document) }));
}

/** Skips a DHCPv4Config without options, which Ichor generates itself. */
function nonDefaultDhcpDocuments(name: string, options: unknown): readonly PlainMap[] {
  return dhcpDocuments(name, options).filter(
    (document) => document['kind'] !== 'DHCPv4Config' || document['routeMetric'] !== undefined,
  );
}

/** Serialises a document or fragment as readable YAML. */
export function patchYaml(document: PlainMap): string {
  return stringify(document, { compat: 'yaml-1.1', lineWidth: 0 });
}

function nonEmpty(list: readonly unknown[]): readonly unknown[] | undefined {
  return list.length > 0 ? list : undefined;
}
