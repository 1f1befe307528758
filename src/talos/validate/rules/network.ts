/** Rules of the other network documents: names, resolvers, time, DHCP, VIPs, firewall, probes (Talos' `config/types/network`). */
import { celProblem } from '../../cel/check.ts';
import { byteLength, hasDnsCharacters, isSubnetFilter, quote } from '../checks.ts';
import { hostnameOf } from '../../values/go-url.ts';
import { canonicalAddress, canonicalPrefix } from '../../values/ip-text.ts';
import { at, integer, isSet, isTrue, isZero, items, text, url } from '../field.ts';
import type { Field } from '../field.ts';
import { all, since, sincePatch } from '../rule.ts';
import type { DocumentRules, RuleContext } from '../rule.ts';
import { isMasked, prefixOf } from '../subnet.ts';
import { requireName, routeDestination } from './links.ts';
import { timeSync } from './time.ts';

export const networkRules: DocumentRules = {
  BlackholeRouteConfig: blackhole,
  DHCPv4Config: all(requireName, dhcp),
  DHCPv6Config: all(requireName, dhcp),
  EthernetConfig: all(requireName, ethernet),
  Layer2VIPConfig: virtualIp,
  HCloudVIPConfig: all(virtualIp, hcloud),
  HostnameConfig: hostname,
  KubeSpanConfig: kubeSpan,
  LinkAliasConfig: linkAlias,
  ResolverConfig: resolver,
  RoutingRuleConfig: routingRule,
  NetworkRuleConfig: firewallRule,
  NetworkLinkIngressConfig: all(requireName, linkIngress),
  StaticEndpointsConfig: staticEndpoints,
  StaticHostConfig: staticHost,
  TCPProbeConfig: all(requireName, tcpProbe, probe),
  HTTPProbeConfig: all(requireName, httpProbe, probe),
  TimeSyncConfig: timeSync,
};

function blackhole(document: Field, context: RuleContext): void {
  const name = at(document, 'name');
  if (canonicalPrefix(text(name)) === undefined)
    context.error(name, `the name must be the network of the route, such as 10.0.0.0/8, not ${quote(text(name))}`);
  routeDestination(name, context);
}

function dhcp(document: Field, context: RuleContext): void {
  const raw = at(document, 'duidRaw');
  const isDuid = text(at(document, 'clientIdentifier')) === 'duid';
  if (text(raw) !== '' && !isDuid) context.error(raw, 'duidRaw needs clientIdentifier: duid');
  if (text(raw) === '' && isDuid) context.error(raw, 'clientIdentifier: duid needs duidRaw');
}

function virtualIp(document: Field, context: RuleContext): void {
  const name = at(document, 'name');
  if (canonicalAddress(text(name)) === undefined)
    context.error(name, `the name must be the address itself, not ${quote(text(name))}`);
  if (text(at(document, 'link')) === '')
    context.error(at(document, 'link'), 'the link that carries the address is required');
}

function hcloud(document: Field, context: RuleContext): void {
  if (text(at(document, 'apiToken')) === '') context.error(at(document, 'apiToken'), 'an API token is required');
}

/** The first patch releases that accept `auto: off` without a hostname, which leaves the name to DHCP or the platform. */
const AUTO_OFF_SINCE_PATCH: Readonly<Record<string, number>> = { '1.12': 9, '1.13': 3 };

function hostname(document: Field, context: RuleContext): void {
  const auto = at(document, 'auto');
  const name = at(document, 'hostname');
  const mode = text(auto) || 'off';
  const acceptsOffAlone = context.patch >= (AUTO_OFF_SINCE_PATCH[context.minor] ?? 0);
  const isAutoUnset = acceptsOffAlone ? !isSet(auto) : mode === 'off';

  if (text(name) === '' && isAutoUnset) {
    const hint = isSet(auto)
      ? ` (auto: off alone is refused by Talos ${context.minor}.${context.patch}, accepted from ${context.minor}.${AUTO_OFF_SINCE_PATCH[context.minor]} on)`
      : '';
    context.error(document, `auto or hostname must be set${hint}`);
  }

  if (mode !== 'off' && text(name) !== '') context.error(name, `hostname needs auto: off, not auto: ${mode}`);
  if (mode !== 'off' && mode !== 'stable') context.error(auto, `auto must be stable or off, not ${quote(mode)}`);
  if (text(name) !== '') hostnameText(name, context);
}

function hostnameText(name: Field, context: RuleContext): void {
  if (byteLength(text(name)) > 253) context.error(name, 'a host name must be at most 253 characters long');
  const first = text(name).split('.')[0] ?? '';
  if (first === '' || byteLength(first) > 63)
    context.error(name, 'the first part of a host name must be 1 to 63 characters long');
  dnsNames([name], context);
}

const MIN_KUBESPAN_MTU = 1280;

function kubeSpan(document: Field, context: RuleContext): void {
  const mtu = at(document, 'mtu');
  if (isSet(mtu) && integer(mtu) < MIN_KUBESPAN_MTU)
    context.error(mtu, `the MTU of KubeSpan must be at least ${MIN_KUBESPAN_MTU}`);
  for (const filter of ['endpoints', 'peerEndpoints'].flatMap((key) => items(at(document, 'filters', key)))) {
    if (!isSubnetFilter(text(filter))) context.error(filter, `${quote(text(filter))} is not a subnet or address`);
  }
}

function linkAlias(document: Field, context: RuleContext): void {
  const name = at(document, 'name');
  const percent = text(name).indexOf('%');

  if (text(name) === '') context.error(name, 'a name is required');
  else if (since(context, '1.13') && percent >= 0 && (percent === 0 || text(name).slice(percent + 1) !== 'd')) {
    context.error(name, 'a name for several links must be a prefix followed by %d');
  }

  const match = at(document, 'selector', 'match');
  if (text(match) === '') {
    context.error(match, 'a link selector is required');
    return;
  }

  const problem = celProblem(text(match), 'link', context.minor);
  if (problem !== undefined) context.error(match, `the selector is not valid: ${problem}`);
}

function resolver(document: Field, context: RuleContext): void {
  dnsNames(items(at(document, 'searchDomains', 'domains')), context);
  if (!since(context, '1.14')) return;

  const hostDns = at(document, 'hostDNS');
  for (const key of ['forwardKubeDNSToHost', 'resolveMemberNames']) {
    if (isTrue(at(hostDns, key)) && !isTrue(at(hostDns, 'enabled')))
      context.error(at(hostDns, key), `${key} needs hostDNS.enabled`);
  }

  const level = at(hostDns, 'logLevel');
  if (text(level) !== '' && !isTrue(at(hostDns, 'enabled'))) context.error(level, 'logLevel needs hostDNS.enabled');
  if (!['', 'debug', 'info', 'warn', 'error'].includes(text(level)))
    context.error(level, `logLevel must be debug, info, warn or error, not ${quote(text(level))}`);

  const servers = items(at(document, 'nameservers'));
  for (const server of servers) nameserver(server, context);

  if (servers.length > 0 && servers.every((server) => protocolOf(server) !== 'Do53')) {
    context.warning(
      at(document, 'nameservers'),
      'all nameservers are encrypted: certificates cannot be checked before the clock is set, so time servers specified by host name may block the boot',
    );
  }
}

export function protocolOf(server: Field): string {
  return text(at(server, 'protocol')) || 'Do53';
}

function nameserver(server: Field, context: RuleContext): void {
  const name = at(server, 'tlsServerName');
  const protocol = protocolOf(server);
  if (protocol === 'Do53' && text(name) !== '') context.error(name, 'tlsServerName is for DoT and DoH only');
  if (protocol !== 'Do53' && text(name) === '') context.error(name, `${protocol} needs tlsServerName`);
  if (text(at(server, 'address')) === '') context.error(at(server, 'address'), 'an address is required');
}

const RESERVED_PRIORITIES = [0, 32500, 32766, 32767];

function routingRule(document: Field, context: RuleContext): void {
  const name = at(document, 'name');
  const priority = /^[0-9]+$/.test(text(name)) ? Number(text(name)) : Number.NaN;
  if (Number.isNaN(priority) || priority >= 2 ** 32)
    context.error(name, `the name must be the priority of the rule, not ${quote(text(name))}`);
  if (RESERVED_PRIORITIES.includes(priority) || priority >= 2 ** 32)
    context.error(name, `the priority ${priority} is reserved`);
  const action = text(at(document, 'action')) || 'unspec';
  const isRouting = action === 'unspec' || action === 'unicast';
  if ((text(at(document, 'table')) || 'unspec') === 'unspec' && isRouting)
    context.error(at(document, 'table'), 'a table is required, or an action other than unicast');
  if (integer(at(document, 'fwMask')) !== 0 && integer(at(document, 'fwMark')) === 0)
    context.error(at(document, 'fwMask'), 'fwMask needs fwMark');
}

function firewallRule(document: Field, context: RuleContext): void {
  requireName(document, context);
  const ports = at(document, 'portSelector', 'ports');
  if (items(ports).length === 0) context.error(ports, 'portSelector.ports is required');
  portRanges(items(ports), context);

  for (const rule of items(at(document, 'ingress'))) {
    if (text(at(rule, 'subnet')) === '') context.error(at(rule, 'subnet'), 'a subnet is required');
  }
}

function portRanges(fields: readonly Field[], context: RuleContext): void {
  const ranges = fields.map((field) => {
    const [low = 0, high = low] = text(field).split('-').map(Number);
    return { field, low, high };
  });
  const sorted = ranges.toSorted((one, other) => one.low - other.low);

  for (const [index, range] of sorted.entries()) {
    const before = sorted[index - 1];
    if (range.low > range.high) context.error(range.field, `the range ${text(range.field)} ends before it begins`);
    else if (before !== undefined && range.low <= before.high)
      context.error(range.field, `the range ${text(range.field)} overlaps ${text(before.field)}`);
  }
}

function staticHost(document: Field, context: RuleContext): void {
  const name = at(document, 'name');
  if (canonicalAddress(text(name)) === undefined)
    context.error(name, `the name must be an IP address, not ${quote(text(name))}`);
  if (items(at(document, 'hostnames')).length === 0)
    context.error(at(document, 'hostnames'), 'at least one host name is required');
  dnsNames(items(at(document, 'hostnames')), context);
}

function probe(document: Field, context: RuleContext): void {
  for (const key of ['interval', 'timeout', 'failureThreshold']) {
    if (integer(at(document, key)) < 0) context.error(at(document, key), `${key} cannot be negative`);
  }
}

function tcpProbe(document: Field, context: RuleContext): void {
  if (text(at(document, 'endpoint')) === '') context.error(at(document, 'endpoint'), 'an endpoint is required');
}

function httpProbe(document: Field, context: RuleContext): void {
  const field = at(document, 'url');
  const parsed = url(field);
  if (parsed === undefined) context.error(field, 'a URL is required');
  else if (parsed.scheme !== 'http' && parsed.scheme !== 'https')
    context.error(field, 'the URL must begin with http:// or https://');
  else if (parsed.opaque !== '' || hostnameOf(parsed) === '') context.error(field, 'the URL has no host');
}

function ethernet(document: Field, context: RuleContext): void {
  const flowControl = at(document, 'flowControl');
  if (isSet(flowControl) && isZero(flowControl)) context.error(flowControl, 'flowControl needs rx, tx or autoneg');

  const match = at(document, 'selector', 'match');
  const problem = text(match) === '' ? undefined : celProblem(text(match), 'link', context.minor);
  if (problem !== undefined) context.error(match, `the selector is not valid: ${problem}`);
}

function linkIngress(document: Field, context: RuleContext): void {
  const list = at(document, 'destinationAddresses');
  if (isSet(list) && items(list).length === 0) context.warning(list, 'an empty list drops all traffic on the link');

  for (const field of items(list)) {
    const subnet = prefixOf(text(field));
    if (subnet === undefined) context.error(field, 'a prefix is required');
    else if (!isMasked(subnet)) context.error(field, `${quote(text(field))} has host bits set`);
  }
}

function staticEndpoints(document: Field, context: RuleContext): void {
  const addresses = items(at(document, 'addresses'));
  const hostnames = items(at(document, 'hostnames'));
  if (addresses.length + hostnames.length === 0) context.error(document, 'addresses or hostnames is required');

  for (const address of addresses) {
    if (['', '0.0.0.0', '::'].includes(text(address)))
      context.error(address, `${quote(text(address))} is not the address of a host`);
  }

  for (const field of hostnames) {
    const name = text(field);
    if (canonicalAddress(name) !== undefined) context.error(field, 'an IP address belongs under addresses');
    else if (name === '' || byteLength(name) > 253 || /[:/]/.test(name) || !hasDnsCharacters(name))
      context.error(field, `${quote(name)} is not a host name without a scheme or port`);
  }
}

function dnsNames(names: readonly Field[], context: RuleContext): void {
  if (!sincePatch(context, { '1.13': 11, '1.14': 2 })) return;

  for (const name of names) {
    if (!hasDnsCharacters(text(name)))
      context.warning(name, `Talos ignores ${quote(text(name))}, because it has white space or a control character`);
  }
}

export function isZeroHostDns(document: Field): boolean {
  return isZero(at(document, 'hostDNS'));
}
