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

export function networkDraft(project: Project, node: ProjectNode, address: string, clusterVip?: string): NetworkDraft {
  const isIp = parseIp(address) !== undefined;
  const isDocumented = hasNetworkDocuments(parseContract(project.talos));
  const devices = isDocumented
    ? namedDevices(node.values['networkInterfaces'])
    : legacyDevices(node.values['networkInterfaces']);
  const primary = findPrimaryDevice(devices, address);
  const reserved = isIp ? { reserved: address } : 'dhcp';
  if (primary === undefined) {
    // The node has no physical link configured, but any WireGuard tunnels must still be imported.
    const tunnels = isDocumented ? devices.flatMap(devicePatches) : interfacesPatch(node, 'tunnels');
    // If a patch has a link document, default DHCP is off. Mark the address `unmanaged`, so that Ichor does not turn DHCP back on.
    const texts = [...tunnels, ...node.groupPatches, ...node.patches, ...project.patches].map(({ text }) => text);
    const isPatched = texts.some((text) =>
      [...text.matchAll(/\bkind"?: *"?(\w+)/g)].some(([, kind = '']) => disablesDefaultDhcp(kind)),
    );
    return {
      values: { address: !isPatched ? reserved : isIp ? { unmanaged: address } : 'unmanaged' },
      patches: tunnels,
    };
  }
  const ownVip = node.isControlPlane ? clusterVip : undefined;
  if (isDocumented && !configuresLink(primary))
    return unmanagedDraft(devices, isIp ? { unmanaged: address } : 'unmanaged', ownVip);
  const form: LinkContext = {
    isDocumented,
    address,
    primary,
    clusterVip: ownVip,
    isAlone: devices.length === 1,
  };
  const own = [primary.value, ...recordList(primary.value['vlans'])]
    .flatMap((holder) => textList(holder['addresses']))
    .map(withPrefix)
    .find((text) => text.split('/')[0] === address);
  const mac = exactMac(primary.selector);
  const isReachable = form.isDocumented || primary.name !== '' || own !== undefined || isMacOnly(primary);
  const vip = asText(valueAt(deviceOrVlanWithAddress(primary, address)['vip'], 'ip')) ?? '';
  if (!isReachable) return legacyAsPatch(node, reserved);
  const links = devices.flatMap((device) => linkOf(device, form));
  const isOnVlan = isOnVlanOf(primary, address);
  const gateway = own === undefined || isOnVlan ? undefined : plainGateway(primary);
  return {
    values: withoutUnsetKeys({
      address: own ?? reserved,
      mac,
      // Omit the `link` key if the primary link is selected only by MAC, because the MAC already identifies its entry.
      link: primary.name === '' || isOnVlan || (form.isDocumented && isMacOnly(primary)) ? undefined : primary.name,
      gateway,
      links: links.length > 0 ? links : undefined,
    }),
    patches: form.isDocumented ? devices.flatMap(devicePatches) : [],
    ...(vip !== '' && { vip }),
  };
}

/** False if talhelper renders at most an alias and a VIP. An entry under `links` would add a LinkConfig, which turns default DHCP off. */
function configuresLink(device: Device): boolean {
  return linkDocuments([device]).some(({ kind }) => disablesDefaultDhcp(String(kind)));
}

/** For a node that gets its address from default DHCP, the platform or a patch. Only the cluster's VIP becomes a key. */
function unmanagedDraft(devices: readonly Device[], address: unknown, clusterVip: string | undefined): NetworkDraft {
  const documents = linkDocuments(devices);
  const first = documents.find(({ kind }) => kind === 'Layer2VIPConfig');
  const vip = asText(first?.['name']);
  const shared = vip === clusterVip ? first : undefined;
  // Only the VIP shows that the node uses the card.
  const mac = devices.length === 1 && first !== undefined ? exactMac(devices[0]?.selector) : undefined;
  return {
    values: withoutUnsetKeys({ address, mac, link: shared?.['link'] }),
    patches: documents.filter((one) => one !== shared).map((one) => ({ text: patchYaml(one) })),
    ...(vip !== undefined && { vip }),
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
  readonly isDocumented: boolean;
  readonly address: string;
  readonly primary: Device;
  readonly clusterVip: string | undefined;
  readonly isAlone: boolean;
}

/** Picks, in order of preference: the device with the node's address, the parent of a VLAN with it, the first DHCP device, the first device. */
function findPrimaryDevice(devices: readonly Device[], address: string): Device | undefined {
  const real = devices.filter(({ value }) => value['wireguard'] === undefined);
  const carries = (value: PlainMap): boolean =>
    textList(value['addresses']).some((text) => text.split('/')[0] === address);
  return (
    real.find(({ value }) => carries(value)) ??
    real.find(({ value }) => recordList(value['vlans']).some(carries)) ??
    real.find(({ value }) => value['dhcp'] === true) ??
    real[0]
  );
}

/** Returns the device's VLAN if that has the address, and otherwise the device. */
function deviceOrVlanWithAddress({ value }: Device, address: string): PlainMap {
  const carries = (vlan: PlainMap): boolean =>
    textList(vlan['addresses']).some((text) => text.split('/')[0] === address);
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
function linkOf(device: Device, form: LinkContext): readonly PlainMap[] {
  const { value, name, selector } = device;
  if (form.isDocumented && staysPatch(device)) return [];
  const isPrimary = device === form.primary;
  const body = withoutUnsetKeys({
    ...linkBody(device, form),
    ...(form.isDocumented ? {} : legacyPassThroughKeys(value)),
  });
  const isAlias = form.isDocumented && selector !== undefined;
  const isSimple = isPrimary && form.isAlone && !isAlias && Object.keys(body).length === 0;
  const canBeImplied = name !== '' || isMacOnly(device);
  if (isSimple && canBeImplied) return [];
  const linkIdentity = name === '' ? (isMacOnly(device) ? { mac: exactMac(selector) } : { selector }) : { name };
  const found = form.isDocumented ? { selector: importedSelector(device, isPrimary) } : {};
  return [withoutUnsetKeys({ ...linkIdentity, ...found, ...body })];
}

/** The selector of talhelper's `LinkAliasConfig`. The primary card uses the `mac` placeholder, so that a class can share the entry. */
function importedSelector(device: Device, isPrimary: boolean): PlainMap | undefined {
  const [alias] = aliasDocuments(device);
  if (alias === undefined) return undefined;
  const match = asText(valueAt(alias, 'selector', 'match'));
  const mac = isMacOnly(device) ? exactMac(device.selector) : undefined;
  if (mac === undefined || match?.includes(`"${mac}"`) !== true) return { match };
  return { hardwareAddr: isPrimary ? 'mac' : mac };
}

function linkBody(device: Device, form: LinkContext): PlainMap {
  const { value, name, selector } = device;
  const isPrimary = device === form.primary && !isOnVlanOf(device, form.address);
  const addresses = textList(value['addresses']).map(withPrefix);
  const isStatic = addresses.some((text) => text.split('/')[0] === form.address);
  const isFirst = addresses[0]?.split('/')[0] === form.address;
  const needsAddress = !form.isDocumented && name === '' && !(isMacOnly(device) && selector !== undefined);
  const dhcp = dhcpOverride(value, { isPrimary, isStatic: isPrimary && isStatic });
  // If the link also uses DHCP, keep the static address in the entry to show that both are intended.
  const isImplied = isPrimary && isStatic && isFirst && !needsAddress && dhcp !== true;
  const listed = isImplied ? addresses.slice(1) : addresses;
  const routes = recordList(value['routes']);
  const gateway = isPrimary && isStatic ? plainGateway(device) : undefined;
  const vip = asText(valueAt(value['vip'], 'ip')) ?? '';
  const holder = deviceOrVlanWithAddress(device, form.address);
  const vlans = recordList(value['vlans']).map((vlan) =>
    vlan === holder && valueAt(vlan['vip'], 'ip') === form.clusterVip
      ? withoutUnsetKeys({ ...vlan, vip: undefined })
      : vlan,
  );
  return {
    dhcp,
    mtu: Number(value['mtu']) > 0 ? Number(value['mtu']) : undefined,
    addresses: nonEmpty(listed),
    routes: nonEmpty(
      (gateway === undefined ? routes : routes.slice(1)).map((route) =>
        form.isDocumented ? documentRoute(route) : route,
      ),
    ),
    vip: vip === '' || (isPrimary && vip === form.clusterVip) ? undefined : vip,
    bond: isRecord(value['bond']) ? (form.isDocumented ? bondBody(name, value['bond']) : value['bond']) : undefined,
    bridge: isRecord(value['bridge']) ? (form.isDocumented ? bridgeBody(value['bridge']) : value['bridge']) : undefined,
    vlans: nonEmpty(form.isDocumented ? vlans.map((vlan) => documentVlan(name, vlan)) : vlans),
  };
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

/** The gateway of the first route, if that is the only default route and has no other settings. */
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

/** v1alpha1 keys that are passed through unchanged before Talos 1.12. */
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
