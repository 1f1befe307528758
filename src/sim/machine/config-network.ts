/**
 * Reads the desired network from v1alpha1's `machine.network` and from the network documents of Talos 1.12 and later. Bonds, bridges and VLANs
 * become separate links, and member links lose their addresses.
 */
import { isRecord } from '../../base/record.ts';
import { desiredFirewall, type DesiredFirewall } from './firewall.ts';
import { at, flagAt, listAt, numberAt, textAt, textsAt, treeAt, type Tree } from './tree.ts';

export interface DesiredLink {
  /** Name or alias of the link; absent when a selector picks it. */
  readonly name?: string;
  readonly selector?: Tree;
  /** `selector` as a CEL expression. For a VLAN it selects the parent. */
  readonly match?: string;
  readonly kind: 'physical' | 'bond' | 'bridge' | 'vlan' | 'dummy' | 'other';
  readonly addresses: readonly string[];
  readonly dhcp?: boolean;
  readonly dhcp6?: boolean;
  readonly mtu?: number;
  readonly gateways: readonly string[];
  /** The metrics of those default routes that have one, by gateway. */
  readonly metrics?: Readonly<Record<string, number>>;
  /** All routes except default routes through a gateway. */
  readonly routes?: readonly DesiredRoute[];
  readonly members: readonly string[];
  /** A bond's `deviceSelectors` as CEL expressions. */
  readonly memberMatches?: readonly string[];
  /** The bridge that the link joins by `bridgePort`. */
  readonly bridge?: string;
  readonly parent?: string;
  readonly vlanId?: number;
  readonly vip?: string;
}

/** A route from the config. Its destination or its gateway may be empty. */
export interface DesiredRoute {
  readonly destination: string;
  readonly gateway: string;
}

export interface DesiredNetwork {
  readonly links: readonly DesiredLink[];
  /** Absent if the config has no firewall documents. */
  readonly firewall?: DesiredFirewall;
  readonly hostname?: string;
  /** `stable` derives the hostname from the machine's identity. */
  readonly autoHostname: 'stable' | 'off' | 'unset';
  readonly nameservers: readonly string[];
  readonly searchDomains: readonly string[];
  readonly timeservers: readonly string[];
  /** Time sync is off, or has a boot timeout. */
  readonly bootsWithoutTime?: boolean;
  readonly vip?: { readonly ip: string; readonly link?: string };
  /** All VIP documents. */
  readonly vipDocuments: readonly { readonly ip: string; readonly link: string }[];
  readonly aliases: readonly { readonly name: string; readonly match: string }[];
  /** True if any link or DHCP document exists, which turns off default DHCP on all links. */
  readonly turnsDefaultDhcpOff: boolean;
}

export function readDesiredNetwork(legacy: Tree | undefined, documents: readonly Tree[]): DesiredNetwork {
  const ofKind = (kind: string): readonly Tree[] => documents.filter((document) => at(document, 'kind') === kind);
  const interfaces = listAt(legacy, 'machine', 'network', 'interfaces').filter(isRecord);
  const documentLinks = LINK_KINDS.flatMap(([kind, is]) => ofKind(kind).map((document) => fromDocument(document, is)));
  const dhcpLinks = ofKind('DHCPv4Config').map((document) =>
    plainLink({ name: textAt(document, 'name') ?? '', dhcp: true }),
  );
  const dhcp6Links = ofKind('DHCPv6Config').map((document) =>
    plainLink({ name: textAt(document, 'name') ?? '', dhcp6: true }),
  );
  const hostnameDocument = ofKind('HostnameConfig')[0];
  const hostname = textAt(legacy, 'machine', 'network', 'hostname') ?? textAt(hostnameDocument, 'hostname');
  const vip = vipOf(interfaces, ofKind('Layer2VIPConfig')[0]);
  const firewall = desiredFirewall(ofKind('NetworkDefaultActionConfig')[0], ofKind('NetworkRuleConfig'));

  return {
    links: [...interfaces.flatMap(fromInterface), ...documentLinks, ...dhcpLinks, ...dhcp6Links],
    hostname,
    autoHostname: autoHostname(legacy, hostnameDocument),
    nameservers: [
      ...textsAt(legacy, 'machine', 'network', 'nameservers'),
      ...ofKind('ResolverConfig').flatMap((document) =>
        listAt(document, 'nameservers').map((item) => textAt(item, 'address') ?? ''),
      ),
    ],
    searchDomains: [
      ...textsAt(legacy, 'machine', 'network', 'searchDomains'),
      ...ofKind('ResolverConfig').flatMap((document) => textsAt(document, 'searchDomains', 'domains')),
    ],
    timeservers: [
      ...textsAt(legacy, 'machine', 'time', 'servers'),
      ...ofKind('TimeSyncConfig').flatMap((document) => textsAt(document, 'ntp', 'servers')),
    ],
    bootsWithoutTime: [at(legacy, 'machine', 'time'), ...ofKind('TimeSyncConfig')].some(
      (time) =>
        at(time, 'disabled') === true ||
        at(time, 'enabled') === false ||
        /[1-9]/.test(textAt(time, 'bootTimeout') ?? ''),
    ),
    vip,
    firewall,
    vipDocuments: ['Layer2VIPConfig', 'HCloudVIPConfig']
      .flatMap(ofKind)
      .map((document) => ({ ip: textAt(document, 'name') ?? '', link: textAt(document, 'link') ?? '' })),
    aliases: ofKind('LinkAliasConfig').map((document) => ({
      name: textAt(document, 'name') ?? '',
      match: textAt(document, 'selector', 'match') ?? '',
    })),
    turnsDefaultDhcpOff: documentLinks.length + dhcpLinks.length + dhcp6Links.length > 0,
  };
}

const LINK_KINDS: readonly (readonly [string, DesiredLink['kind']])[] = [
  ['LinkConfig', 'physical'],
  ['BondConfig', 'bond'],
  ['BridgeConfig', 'bridge'],
  ['VLANConfig', 'vlan'],
  ['DummyLinkConfig', 'dummy'],
  ['WireguardConfig', 'other'],
  ['VRFConfig', 'other'],
  ['VethConfig', 'other'],
  ['MacVLANConfig', 'other'],
  ['VXLANConfig', 'other'],
];

function plainLink(link: Partial<DesiredLink>): DesiredLink {
  return { kind: 'physical', addresses: [], gateways: [], members: [], ...link };
}

function fromDocument(document: Tree, kind: DesiredLink['kind']): DesiredLink {
  const mtu = numberAt(document, 'mtu');
  const parent = textAt(document, 'parent');
  const vlanId = numberAt(document, 'vlanID');

  return plainLink({
    name: textAt(document, 'name') ?? '',
    kind,
    addresses: listAt(document, 'addresses')
      .map((item) => textAt(item, 'address') ?? '')
      .filter((address) => address !== ''),
    ...routesOf(document, 'destination'),
    members: textsAt(document, 'links'),
    mtu,
    parent,
    vlanId,
  });
}

function fromInterface(item: Tree): readonly DesiredLink[] {
  const name = textAt(item, 'interface');
  const selector = at(item, 'deviceSelector');
  const selected = isRecord(selector) ? { selector, match: selectorExpression(selector) } : {};
  if (flagAt(item, 'ignore') === true) return [plainLink({ name, ...selected })];

  const dhcp = flagAt(item, 'dhcp');
  const mtu = numberAt(item, 'mtu');
  const bonds = at(item, 'bond') !== undefined;
  const bridges = at(item, 'bridge') !== undefined;
  const link = plainLink({
    name,
    ...selected,
    bridge: textAt(item, 'bridgePort', 'master'),
    memberMatches: listAt(item, 'bond', 'deviceSelectors').map(selectorExpression),
    dhcp,
    mtu,
    kind: bonds
      ? 'bond'
      : bridges
        ? 'bridge'
        : flagAt(item, 'dummy') === true
          ? 'dummy'
          : at(item, 'wireguard') === undefined
            ? 'physical'
            : 'other',
    addresses: addressesOf(item),
    vip: textAt(item, 'vip', 'ip'),
    ...routesOf(item, 'network'),
    members: [...textsAt(item, 'bond', 'interfaces'), ...textsAt(item, 'bridge', 'interfaces')],
  });
  const vlans = listAt(item, 'vlans').map((vlan) => {
    const id = numberAt(vlan, 'vlanId') ?? 0;
    const vlanDhcp = flagAt(vlan, 'dhcp');

    return plainLink({
      name: `${name ?? ''}.${id}`,
      kind: 'vlan',
      vlanId: id,
      ...selected,
      parent: name,
      dhcp: vlanDhcp,
      addresses: addressesOf(vlan),
      vip: textAt(vlan, 'vip', 'ip'),
      mtu: numberAt(vlan, 'mtu'),
      ...routesOf(vlan, 'network'),
    });
  });

  return [link, ...vlans];
}

function addressesOf(device: unknown): readonly string[] {
  return [textsAt(device, 'addresses'), textAt(device, 'cidr') ?? []].flat();
}

const SELECTOR_FIELDS = {
  hardwareAddr: 'mac(link.hardware_addr)',
  permanentAddr: 'mac(link.permanent_addr)',
  driver: 'link.driver',
  busPath: 'link.bus_path',
  pciID: 'link.pciid',
};

function selectorExpression(selector: unknown): string {
  const terms = Object.entries(SELECTOR_FIELDS).flatMap(([key, field]) => {
    const pattern = key.endsWith('Addr') ? textAt(selector, key)?.toLowerCase() : textAt(selector, key);
    return pattern === undefined ? [] : `glob(${JSON.stringify(pattern)}, ${field})`;
  });
  const isPhysical = flagAt(selector, 'physical');
  if (isPhysical !== undefined) terms.push(isPhysical ? 'link.kind == ""' : 'link.kind != ""');

  return terms.join(' && ') || 'false';
}

function routesOf(link: unknown, destinationKey: string): Pick<DesiredLink, 'gateways' | 'metrics' | 'routes'> {
  const all = listAt(link, 'routes').map((route) => ({
    destination: (textAt(route, destinationKey) ?? '').replace(/^(0\.0\.0\.0|::)\/0$/, ''),
    gateway: textAt(route, 'gateway') ?? '',
  }));
  const isDefault = ({ destination, gateway }: DesiredRoute): boolean => destination === '' && gateway !== '';

  return {
    gateways: all.filter(isDefault).map(({ gateway }) => gateway),
    metrics: Object.fromEntries(
      listAt(link, 'routes').flatMap((route, index) => {
        const metric = Number(at(route, 'metric'));
        const desiredRoute = all[index];
        return metric > 0 && desiredRoute !== undefined && isDefault(desiredRoute)
          ? [[desiredRoute.gateway, metric] as const]
          : [];
      }),
    ),
    routes: all.filter((route) => !isDefault(route)),
  };
}

function vipOf(
  interfaces: readonly Tree[],
  document: Tree | undefined,
): { readonly ip: string; readonly link?: string } | undefined {
  const ip = textAt(document, 'name');
  if (ip !== undefined) {
    const link = textAt(document, 'link');
    return { ip, link };
  }

  for (const item of interfaces) {
    const own =
      textAt(item, 'vip', 'ip') ??
      listAt(item, 'vlans')
        .map((vlan) => textAt(vlan, 'vip', 'ip'))
        .find((found) => found !== undefined);
    const link = textAt(item, 'interface');
    if (own !== undefined) return { ip: own, link };
  }

  return undefined;
}

function autoHostname(legacy: Tree | undefined, document: Tree | undefined): 'stable' | 'off' | 'unset' {
  const auto = textAt(document, 'auto') ?? (at(document, 'auto') === false ? 'off' : undefined);
  if (auto === 'stable' || auto === 'off') return auto;
  return flagAt(treeAt(legacy, 'machine', 'features'), 'stableHostname') === true ? 'stable' : 'unset';
}
