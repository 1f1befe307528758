/** The settings of a machine's links, names, resolvers and firewall. */
import { LIVE, NETWORK, NEVER_NAME } from '../effect.ts';
import type { Row } from '../row.ts';
import { anyOf, fieldsBelow, matchSettings } from '../setting.ts';

export const INTERFACES = matchSettings('machine.network.interfaces');
export const HOSTNAME = matchSettings('machine.network.hostname', 'HostnameConfig.hostname');
/** Everything that decides a node's hostname, also where Talos generates it. */
export const HOSTNAME_SOURCES = matchSettings(
  'machine.network.hostname',
  'machine.features.stableHostname',
  'HostnameConfig',
);
export const NAME_SERVERS = matchSettings('machine.network.nameservers', 'ResolverConfig.nameservers');
export const HOST_DNS = matchSettings('machine.features.hostDNS', 'ResolverConfig.hostDNS');
export const HOST_ENTRIES = matchSettings('machine.network.extraHostEntries', 'StaticHostConfig');
export const FIREWALL_RULES = matchSettings('NetworkRuleConfig');
export const FIREWALL_DEFAULT = matchSettings('NetworkDefaultActionConfig');
export const FIREWALL = anyOf(FIREWALL_RULES, FIREWALL_DEFAULT);
export const KUBESPAN = matchSettings('machine.network.kubespan', 'KubeSpanConfig');
export const LINK_DOCUMENT = matchSettings('LinkConfig');
export const DHCP_DOCUMENT = matchSettings('DHCPv4Config');
export const VIP_DOCUMENT = matchSettings('Layer2VIPConfig');

/** The links that carry addresses and routes, in the old form and as documents. */
export const LINKS = matchSettings(
  'machine.network.interfaces',
  'machine.network.interfaces.vlans',
  'LinkConfig',
  'BondConfig',
  'BridgeConfig',
  'VLANConfig',
  'DummyLinkConfig',
  'WireguardConfig',
  'VRFConfig',
  'VethConfig',
  'MacVLANConfig',
  'VXLANConfig',
);
/** The document in which Ichor configures the link that has the node's address. */
export const PRIMARY_LINK = matchSettings('LinkConfig/primary');
export const LINK_ADDRESSES = fieldsBelow(LINKS, 'addresses');
export const LINK_ROUTES = fieldsBelow(LINKS, 'routes');
export const LINK_MTU = fieldsBelow(LINKS, 'mtu');

const LEGACY_LINKS = matchSettings('machine.network.interfaces', 'machine.network.interfaces.vlans');

export const VIP_FIELD = fieldsBelow(LEGACY_LINKS, 'vip');
export const VIP_ADDRESS = fieldsBelow(VIP_FIELD, 'ip');
export const DHCP_FIELD = fieldsBelow(LEGACY_LINKS, 'dhcp');
export const VIP = anyOf(VIP_FIELD, VIP_DOCUMENT);

export const NETWORK_ROWS: readonly Row[] = [
  { setting: matchSettings('machine.network'), effect: NETWORK, visibility: 'public' },
  { setting: HOSTNAME_SOURCES, effect: NEVER_NAME, readBack: 'hostname', visibility: 'public' },
  // A different sort order may change the node's primary address.
  { setting: matchSettings('machine.features.nodeAddressSortAlgorithm'), effect: NETWORK },

  { setting: INTERFACES, memory: 'link', readBack: 'link' },
  {
    setting: matchSettings('LinkConfig', 'BondConfig', 'BridgeConfig', 'VLANConfig', 'WireguardConfig'),
    effect: NETWORK,
    memory: 'link',
    readBack: 'link',
    visibility: 'public',
  },
  {
    setting: matchSettings(
      'DummyLinkConfig',
      'VRFConfig',
      'VethConfig',
      'MacVLANConfig',
      'VXLANConfig',
      'LinkAliasConfig',
    ),
    effect: NETWORK,
    visibility: 'public',
  },
  { setting: LINK_ADDRESSES, readBack: 'address' },
  { setting: LINK_ROUTES, readBack: 'route' },
  { setting: matchSettings('DHCPv4Config', 'DHCPv6Config'), effect: NETWORK, readBack: 'dhcp', visibility: 'public' },
  { setting: DHCP_FIELD, readBack: 'dhcp' },
  { setting: matchSettings('EthernetConfig'), effect: NETWORK, memory: 'card', visibility: 'public' },
  {
    setting: matchSettings('BlackholeRouteConfig', 'RoutingRuleConfig', 'BGPInstanceConfig'),
    effect: NETWORK,
    visibility: 'public',
  },
  {
    setting: matchSettings(
      'machine.network.interfaces.wireguard.privateKey',
      'WireguardConfig.privateKey',
      'WireguardConfig.peers.presharedKey',
      'BGPInstanceConfig.neighbors.authPassword',
    ),
    visibility: 'secret',
  },

  { setting: matchSettings('Layer2VIPConfig', 'HCloudVIPConfig'), effect: NETWORK, visibility: 'public' },
  { setting: VIP, readBack: 'vip' },
  {
    setting: anyOf(
      fieldsBelow(VIP_FIELD, 'equinixMetal.apiToken', 'hcloud.apiToken'),
      matchSettings('HCloudVIPConfig.apiToken'),
    ),
    visibility: 'secret',
  },

  { setting: matchSettings('ResolverConfig'), effect: NETWORK, memory: 'podResolver', visibility: 'public' },
  { setting: NAME_SERVERS, memory: 'podResolver', readBack: 'resolvers' },
  { setting: matchSettings('machine.network.searchDomains'), memory: 'podResolver' },
  { setting: matchSettings('machine.features.hostDNS'), effect: LIVE, memory: 'podResolver' },
  { setting: HOST_ENTRIES, effect: LIVE, memory: 'hostsFile', visibility: 'public' },

  { setting: FIREWALL, effect: NETWORK, visibility: 'public' },
  { setting: matchSettings('NetworkLinkIngressConfig'), effect: NETWORK, visibility: 'public' },
  { setting: matchSettings('StaticEndpointsConfig'), effect: LIVE, visibility: 'public' },
  { setting: matchSettings('KubeSpanConfig', 'KubeSpanEndpointsConfig'), effect: NETWORK, visibility: 'public' },
  { setting: KUBESPAN, readBack: 'kubeSpan' },

  // The URL of SideroLink has the join token in its query, and that of a probe may have one.
  { setting: matchSettings('SideroLinkConfig'), effect: NETWORK, visibility: 'text' },
  { setting: matchSettings('SideroLinkConfig.uniqueToken'), visibility: 'secret' },
  { setting: matchSettings('TCPProbeConfig', 'HTTPProbeConfig'), effect: LIVE, visibility: 'public' },
  { setting: matchSettings('HTTPProbeConfig.url'), visibility: 'text' },
];
