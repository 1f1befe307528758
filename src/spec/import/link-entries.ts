/** Converts a machine config's links, whether fields or documents, to `links` entries of the cluster file. */
import { isRecord, valueAt } from '../patch-facts.ts';
import { exactMac } from '../network/link-forms.ts';
import { documentsOfKind, legacyDocumentOf } from './config-keys.ts';
import type { MachineConfig } from './machine-configs.ts';
import { asText, recordList, textList, type PlainMap } from './plain-yaml.ts';
import { withPrefix, withoutUnsetKeys } from './talhelper/devices.ts';

/** Returns undefined if the config mixes fields and documents, or if a link contains a secret, because `links` cannot reference secrets. */
export function linkEntries(config: MachineConfig): readonly PlainMap[] | undefined {
  const devices = recordList(valueAt(legacyDocumentOf(config), 'machine', 'network', 'interfaces'));
  const documented = documentedLinks(config);
  if (devices.length === 0) return documented;

  const hasSecret = (device: PlainMap): boolean =>
    device['wireguard'] !== undefined ||
    [device, ...recordList(device['vlans'])].some(({ vip }) => isRecord(vip) && Object.keys(vip).length > 1);
  return documented.length > 0 || devices.some(hasSecret) ? undefined : devices.map(entryOfDevice);
}

function entryOfDevice({ interface: name, deviceSelector, ...rest }: PlainMap): PlainMap {
  const selector = isRecord(deviceSelector) ? deviceSelector : undefined;
  const mac = selector === undefined ? undefined : exactMac(selector);
  const vlans = recordList(rest['vlans']).map(withPlainAddressing);

  return withoutUnsetKeys({
    name: asText(name) || undefined,
    mac,
    selector: mac === undefined ? selector : undefined,
    ...withPlainAddressing(rest),
    vlans: nonEmpty(vlans),
  });
}

function withPlainAddressing({ cidr, ...holder }: PlainMap): PlainMap {
  return withoutUnsetKeys({
    ...holder,
    addresses: nonEmpty([...textList(holder['addresses']), ...textList([cidr])].map(withPrefix)),
    routes: nonEmpty(recordList(holder['routes'])),
    vip: asText(valueAt(holder['vip'], 'ip')),
  });
}

const GROUPS: Readonly<Record<string, string>> = { BondConfig: 'bond', BridgeConfig: 'bridge' };
const MAIN_KINDS = ['LinkConfig', 'DummyLinkConfig', ...Object.keys(GROUPS)];

/** Converts link documents to entries. Tunnels, DHCP options and other supplementary documents remain patches. */
function documentedLinks(config: MachineConfig): readonly PlainMap[] {
  const nameOf = (document: PlainMap): string => asText(document['name']) ?? '';
  const mains = MAIN_KINDS.flatMap((kind) => documentsOfKind(config, kind));
  const vlans = documentsOfKind(config, 'VLANConfig');
  const aliases = new Map(documentsOfKind(config, 'LinkAliasConfig').map((alias) => [nameOf(alias), alias]));
  const names = new Set([
    ...mains.map(nameOf),
    ...documentsOfKind(config, 'DHCPv4Config').map(nameOf),
    ...vlans.map(({ parent }) => asText(parent) ?? ''),
    ...mains.flatMap(({ links }) => textList(links)).filter((port) => aliases.has(port)),
  ]);
  for (const vlan of vlans) names.delete(nameOf(vlan));

  return [...names].map((name) => {
    const main = mains.find((document) => nameOf(document) === name) ?? {};
    const {
      apiVersion: _version,
      kind,
      name: _name,
      up: _up,
      mtu: _mtu,
      addresses: _addresses,
      routes: _routes,
      ...options
    } = main;
    const group = GROUPS[String(kind)];
    const own = vlans.filter(({ parent }) => parent === name);

    return withoutUnsetKeys({
      name,
      ...choiceOf(aliases.get(name)),
      ...(group === undefined ? {} : { [group]: options }),
      dummy: kind === 'DummyLinkConfig' || undefined,
      ...addressingOf(config, name, main),
      vlans: nonEmpty(
        own.map((vlan) =>
          withoutUnsetKeys({
            vlanId: vlan['vlanID'],
            name: nameOf(vlan) === `${name}.${asText(vlan['vlanID'])}` ? undefined : nameOf(vlan),
            ...addressingOf(config, nameOf(vlan), vlan),
          }),
        ),
      ),
    });
  });
}

function addressingOf(config: MachineConfig, name: string, { mtu, addresses, routes }: PlainMap): PlainMap {
  return {
    addresses: nonEmpty(recordList(addresses).flatMap(({ address }) => asText(address) ?? [])),
    dhcp: documentsOfKind(config, 'DHCPv4Config').some((dhcp) => dhcp['name'] === name) || undefined,
    mtu,
    routes: nonEmpty(recordList(routes)),
    vip: documentsOfKind(config, 'Layer2VIPConfig').find(({ link }) => link === name)?.['name'],
  };
}

const MAC = '([0-9a-f]{2}(?::[0-9a-f]{2}){5})';
const EXACT = new RegExp(`^mac\\(link\\.permanent_addr\\) == "${MAC}"$`);
const GLOBBED = new RegExp(`^glob\\("${MAC}", mac\\(link\\.(hardware|permanent)_addr\\)\\)$`);

/** Converts an alias to the `mac` or `selector` that renders to the same expression. */
function choiceOf(alias: PlainMap | undefined): PlainMap {
  const match = asText(valueAt(alias, 'selector', 'match'));
  if (match === undefined) return {};
  const [, mac] = EXACT.exec(match) ?? [];
  if (mac !== undefined) return { mac };
  const [, globbed, which] = GLOBBED.exec(match) ?? [];
  return { selector: globbed === undefined ? { match } : { [`${which}Addr`]: globbed } };
}

function nonEmpty(list: readonly unknown[]): readonly unknown[] | undefined {
  return list.length > 0 ? list : undefined;
}
