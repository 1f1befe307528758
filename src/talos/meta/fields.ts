/**
 * The shape of the META 0xa document (COSI `PlatformConfigs` spec) as tables: keys in the order of writing, types, what is left out
 * when empty. Read from Talos `pkg/machinery/resources/network` and nethelpers, 1.12 to 1.14.
 */

export type FieldType =
  | { readonly kind: 'text' | 'bool' | 'int' | 'ip' | 'prefix' | 'duration' }
  /** An enumeration. `isOpen` also allows numbers (route tables), and `isFlags` allows comma-separated values. */
  | {
      readonly kind: 'word';
      readonly words: readonly string[];
      readonly zero: string;
      readonly isOpen?: boolean;
      readonly isFlags?: boolean;
    }
  | { readonly kind: 'list'; readonly of: FieldType }
  | { readonly kind: 'record'; readonly fields: readonly Field[] }
  | { readonly kind: 'tags' };

export interface Field {
  readonly key: string;
  readonly type: FieldType;
  /** Left out when empty. */
  readonly isOptional?: boolean;
}

const text: FieldType = { kind: 'text' };
const bool: FieldType = { kind: 'bool' };
const int: FieldType = { kind: 'int' };
const ip: FieldType = { kind: 'ip' };
const prefix: FieldType = { kind: 'prefix' };
const duration: FieldType = { kind: 'duration' };

function enumType(zero: string, words: readonly string[]): FieldType {
  return { kind: 'word', words, zero };
}

function listOf(of: FieldType): FieldType {
  return { kind: 'list', of };
}

function record(...fields: readonly Field[]): FieldType {
  return { kind: 'record', fields };
}

function alwaysWrittenField(key: string, type: FieldType): Field {
  return { key, type };
}

function optional(key: string, type: FieldType): Field {
  return { key, type, isOptional: true };
}

const family = enumType('', ['inet4', 'inet6']);
const scope = enumType('global', ['global', 'site', 'link', 'host', 'nowhere']);
const layer = alwaysWrittenField(
  'layer',
  enumType('default', ['default', 'cmdline', 'platform', 'operator', 'configuration']),
);

const address = record(
  alwaysWrittenField('address', prefix),
  alwaysWrittenField('linkName', text),
  alwaysWrittenField('family', family),
  alwaysWrittenField('scope', scope),
  alwaysWrittenField('flags', {
    kind: 'word',
    words: [
      'temporary',
      'nodad',
      'optimistic',
      'dadfailed',
      'homeaddress',
      'deprecated',
      'tentative',
      'permanent',
      'mngmtmpaddr',
      'noprefixroute',
      'mcautojoin',
      'stableprivacy',
    ],
    zero: '',
    isFlags: true,
  }),
  optional('announceWithARP', bool),
  optional('priority', int),
  layer,
);

const vlan = record(
  alwaysWrittenField('vlanID', int),
  alwaysWrittenField('vlanProtocol', enumType('', ['802.1q', '802.1ad'])),
);

const bondMaster = record(
  alwaysWrittenField(
    'mode',
    enumType('balance-rr', [
      'balance-rr',
      'active-backup',
      'balance-xor',
      'broadcast',
      '802.3ad',
      'balance-tlb',
      'balance-alb',
    ]),
  ),
  alwaysWrittenField(
    'xmitHashPolicy',
    enumType('layer2', ['layer2', 'layer3+4', 'layer2+3', 'encap2+3', 'encap3+4', 'vlan+srcmac']),
  ),
  alwaysWrittenField('lacpRate', enumType('slow', ['slow', 'fast'])),
  alwaysWrittenField(
    'arpValidate',
    enumType('none', ['none', 'active', 'backup', 'all', 'filter', 'filter-active', 'filter-backup']),
  ),
  alwaysWrittenField('arpAllTargets', enumType('any', ['any', 'all'])),
  optional('primary', int),
  alwaysWrittenField('primaryReselect', enumType('always', ['always', 'better', 'failure'])),
  alwaysWrittenField('failOverMac', enumType('none', ['none', 'active', 'follow'])),
  optional('adSelect', enumType('stable', ['stable', 'bandwidth', 'count'])),
  ...[
    'miimon',
    'updelay',
    'downdelay',
    'arpInterval',
    'resendIgmp',
    'minLinks',
    'lpInterval',
    'packetsPerSlave',
    'numPeerNotif',
    'tlbLogicalLb',
    'allSlavesActive',
  ].map((key) => optional(key, int)),
  optional('useCarrier', bool),
  ...['adActorSysPrio', 'adUserPortKey', 'peerNotifyDelay'].map((key) => optional(key, int)),
);

const bridgeMaster = record(
  optional('stp', record(alwaysWrittenField('enabled', bool))),
  optional('vlan', record(alwaysWrittenField('filteringEnabled', bool))),
);

const wireguard = record(
  alwaysWrittenField('privateKey', text),
  alwaysWrittenField('listenPort', int),
  alwaysWrittenField('firewallMark', int),
  alwaysWrittenField(
    'peers',
    listOf(
      record(
        alwaysWrittenField('publicKey', text),
        alwaysWrittenField('presharedKey', text),
        alwaysWrittenField('endpoint', text),
        alwaysWrittenField('persistentKeepaliveInterval', duration),
        alwaysWrittenField('allowedIPs', listOf(prefix)),
      ),
    ),
  ),
);

const LINK_TYPES =
  `netrom ether eether ax25 pronet chaos ieee802 arcnet atalk dlci atm metricom ieee1394 eui64 infiniband slip
cslip slip6 cslip6 rsrvd adapt rose x25 hwx25 can ppp cisco hdlc lapb ddcmp rawhdlc ipip tunnel6 frad skip
loopback localtlk fddi bif sit ip/ddp gre pimreg hippi ash econet irda fcpp fcal fcpl fcfb_0 fcfb_1 fcfb_2
fcfb_3 fcfb_4 fcfb_5 fcfb_6 fcfb_7 fcfb_8 fcfb_9 fcfb_10 fcfb_11 fcfb_12 tr ieee802.11 ieee802.11_prism
ieee802.11_radiotap ieee802.15.4 ieee802.15.4_monitor phonet phonet_pipe caif ip6gre netlink 6lowpan void
nohdr`.split(/\s/);

const link = record(
  alwaysWrittenField('name', text),
  alwaysWrittenField('logical', bool),
  alwaysWrittenField('up', bool),
  alwaysWrittenField('mtu', int),
  alwaysWrittenField('kind', text),
  alwaysWrittenField('type', enumType('netrom', LINK_TYPES)),
  optional('hardwareAddr', text),
  optional('parentName', text),
  optional('masterName', text),
  optional('slaveIndex', int),
  optional('bridgeSlave', record(optional('masterName', text))),
  optional('vlan', vlan),
  optional('bondMaster', bondMaster),
  optional('bridgeMaster', bridgeMaster),
  optional('wireguard', wireguard),
  layer,
  optional('multicast', bool),
);

const route = record(
  alwaysWrittenField('family', family),
  alwaysWrittenField('dst', prefix),
  alwaysWrittenField('src', ip),
  alwaysWrittenField('gateway', ip),
  optional('outLinkName', text),
  alwaysWrittenField('table', {
    kind: 'word',
    words: ['unspec', 'default', 'main', 'local'],
    zero: 'unspec',
    isOpen: true,
  }),
  optional('priority', int),
  alwaysWrittenField('scope', scope),
  alwaysWrittenField(
    'type',
    enumType('unspec', [
      'unspec',
      'unicast',
      'local',
      'broadcast',
      'anycast',
      'multicast',
      'blackhole',
      'unreachable',
      'prohibit',
      'throw',
      'nat',
      'xresolve',
    ]),
  ),
  alwaysWrittenField('flags', {
    kind: 'word',
    words: ['', 'notify', 'cloned', 'equalize', 'prefix', 'lookup_table', 'fib_match', 'offload', 'trap'],
    zero: '',
    isFlags: true,
  }),
  alwaysWrittenField(
    'protocol',
    enumType('unspec', [
      'unspec',
      'redirect',
      'kernel',
      'boot',
      'static',
      'ra',
      'mrt',
      'zebra',
      'bird',
      'dnrouted',
      'xorp',
      'ntk',
      'dhcp',
      'mrtd',
      'keepalived',
      'babel',
      'openr',
      'bgp',
      'isis',
      'ospf',
      'rip',
      'eigrp',
    ]),
  ),
  optional('mtu', int),
  layer,
);

const operator = record(
  alwaysWrittenField('operator', enumType('', ['dhcp4', 'dhcp6', 'vip'])),
  alwaysWrittenField('linkName', text),
  alwaysWrittenField('requireUp', bool),
  optional('dhcp4', record(alwaysWrittenField('routeMetric', int), optional('skipHostnameRequest', bool))),
  optional(
    'dhcp6',
    record(optional('DUID', text), alwaysWrittenField('routeMetric', int), optional('skipHostnameRequest', bool)),
  ),
  optional('vip', record(alwaysWrittenField('ip', ip), alwaysWrittenField('gratuitousARP', bool))),
  layer,
);

const probe = record(
  alwaysWrittenField('interval', duration),
  alwaysWrittenField('failureThreshold', int),
  optional('tcp', record(alwaysWrittenField('endpoint', text), alwaysWrittenField('timeout', duration))),
  layer,
);

const metadata = record(
  ...['platform', 'hostname', 'region', 'zone', 'instanceType', 'instanceId', 'providerId'].map((key) =>
    optional(key, text),
  ),
  optional('spot', bool),
  optional('internalDNS', text),
  optional('externalDNS', text),
  optional('tags', { kind: 'tags' }),
);

export const PLATFORM_NETWORK: readonly Field[] = [
  alwaysWrittenField('addresses', listOf(address)),
  alwaysWrittenField('links', listOf(link)),
  alwaysWrittenField('routes', listOf(route)),
  alwaysWrittenField(
    'hostnames',
    listOf(record(alwaysWrittenField('hostname', text), alwaysWrittenField('domainname', text), layer)),
  ),
  alwaysWrittenField(
    'resolvers',
    listOf(record(alwaysWrittenField('dnsServers', listOf(ip)), layer, optional('searchDomains', listOf(text)))),
  ),
  alwaysWrittenField('timeServers', listOf(record(alwaysWrittenField('timeServers', listOf(text)), layer))),
  alwaysWrittenField('operators', listOf(operator)),
  alwaysWrittenField('externalIPs', listOf(ip)),
  optional('probes', listOf(probe)),
  optional('metadata', metadata),
];
