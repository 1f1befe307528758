/**
 * Migration rules for the settings that 1.12 and 1.13 moved into documents: hostname, resolver, static hosts, time, registries, KubeSpan,
 * environment.
 */
import { isMap, isScalar, isSeq, YAMLMap, YAMLSeq } from 'yaml';
import type { Node } from 'yaml';
import type { PlainObject, PlainValue } from '../documents-text.ts';
import {
  deletion,
  entryTarget,
  isDeletion,
  listOf,
  moveRule,
  noticeRule,
  pemOf,
  recordOf,
  target,
  textOf,
  textsOf,
  conversionRule,
} from './rule.ts';
import type { MigrationRule, Target } from './rule.ts';

export const NETWORK_RULES: readonly MigrationRule[] = [
  // This rule comes first, so that an explicit hostname overrides `auto`.
  conversionRule('1.12', 'machine.features.stableHostname', ({ plain, root }) => [
    stableHostname(plain !== false, root),
  ]),
  // Set `auto: off`, because the generated `auto: stable` conflicts with an explicit hostname.
  conversionRule('1.12', 'machine.network.hostname', ({ node }) => [
    target('HostnameConfig', { auto: 'off', hostname: node }),
  ]),
  conversionRule('1.12', 'machine.network.nameservers', ({ node }) => [
    target('ResolverConfig', { nameservers: nameservers(node) }),
  ]),
  moveRule('1.12', 'machine.network.searchDomains', 'ResolverConfig', 'searchDomains.domains'),
  moveRule('1.12', 'machine.network.disableSearchDomain', 'ResolverConfig', 'searchDomains.disableDefault'),
  conversionRule('1.12', 'machine.network.extraHostEntries', ({ plain }) => staticHosts(plain)),
  conversionRule('1.12', 'machine.time.disabled', ({ plain }) => [
    target('TimeSyncConfig', { enabled: plain !== true }),
  ]),
  moveRule('1.12', 'machine.time.servers', 'TimeSyncConfig', 'ntp.servers'),
  moveRule('1.12', 'machine.time.bootTimeout', 'TimeSyncConfig', 'bootTimeout'),
  conversionRule('1.12', 'machine.registries.mirrors', ({ node }) => mirrors(node)),
  conversionRule('1.12', 'machine.registries.config', ({ node }) => registries(node)),
  noticeRule(
    '1.12',
    'machine.network.interfaces',
    'is not migrated: it is still accepted, and any link document (such as LinkConfig) would disable default DHCP on every link of the machine',
  ),
  moveRule('1.13', 'machine.network.kubespan.enabled', 'KubeSpanConfig', 'enabled'),
  moveRule(
    '1.13',
    'machine.network.kubespan.advertiseKubernetesNetworks',
    'KubeSpanConfig',
    'advertiseKubernetesNetworks',
  ),
  moveRule('1.13', 'machine.network.kubespan.allowDownPeerBypass', 'KubeSpanConfig', 'allowDownPeerBypass'),
  moveRule('1.13', 'machine.network.kubespan.harvestExtraEndpoints', 'KubeSpanConfig', 'harvestExtraEndpoints'),
  moveRule('1.13', 'machine.network.kubespan.mtu', 'KubeSpanConfig', 'mtu'),
  moveRule('1.13', 'machine.network.kubespan.filters', 'KubeSpanConfig', 'filters'),
  moveRule('1.13', 'machine.env', 'EnvironmentConfig', 'variables'),
];

/** Most releases before 1.13.3 reject `auto: off` without a hostname, so the document is deleted in that case. */
function stableHostname(isOn: boolean, root: unknown): Target {
  if (isOn) return target('HostnameConfig', { auto: 'stable' });
  const { network } = recordOf(recordOf(root)['machine']);
  return recordOf(network)['hostname'] === undefined
    ? deletion('HostnameConfig')
    : target('HostnameConfig', { auto: 'off' });
}

/** Each address becomes an entry of its own, and keeps its comment. */
function nameservers(node: Node): Node | PlainObject[] {
  if (!isSeq(node)) return [];

  const list = new YAMLSeq();
  for (const item of node.items) {
    const entry = new YAMLMap();
    entry.set('address', item);
    list.add(entry);
  }

  return list;
}

function staticHosts(plain: unknown): readonly Target[] {
  // Group the aliases by address, because each address can have only one StaticHostConfig.
  const names = new Map<string, readonly string[]>();
  const deleted: Target[] = [];

  for (const entry of listOf(plain)) {
    const { aliases, ip } = recordOf(entry);
    if (isDeletion(entry)) {
      deleted.push(deletion('StaticHostConfig', textOf(ip)));
      continue;
    }
    names.set(textOf(ip), [...new Set([...(names.get(textOf(ip)) ?? []), ...textsOf(aliases)])]);
  }

  return [...deleted, ...[...names].map(([ip, hostnames]) => target('StaticHostConfig', { hostnames }, ip))];
}

function mirrors(node: Node): readonly Target[] {
  if (!isMap(node)) return [];
  return node.items.map(({ key, value }) => {
    const plain: unknown = isMap(value) ? value.toJSON() : undefined;
    const { endpoints, overridePath, skipFallback } = recordOf(plain);

    return entryTarget(
      plain,
      'RegistryMirrorConfig',
      {
        endpoints: textsOf(endpoints).map((url) => (overridePath === true ? { url, overridePath: true } : { url })),
        ...(typeof skipFallback === 'boolean' ? { skipFallback } : {}),
      },
      isScalar(key) ? String(key.value) : '',
    );
  });
}

function registries(node: Node): readonly Target[] {
  if (!isMap(node)) return [];
  return node.items.flatMap(({ key, value }) => {
    const host = isScalar(key) ? String(key.value) : '';
    const auth = isMap(value) ? value.get('auth') : undefined;

    // Keep the original scalars, because a password may look like a number.
    const credentials = (isMap(auth) ? auth.items : []).flatMap(({ key: name, value: text }) =>
      isScalar(name) && isScalar(text) && text.value !== null ? [[String(name.value), text] as const] : [],
    );
    const { tls } = recordOf(isMap(value) ? value.toJSON() : undefined);

    return [
      ...(credentials.length === 0 ? [] : [target('RegistryAuthConfig', Object.fromEntries(credentials), host)]),
      ...(tls === undefined ? [] : [target('RegistryTLSConfig', tlsFields(recordOf(tls)), host)]),
    ];
  });
}

/** Converts registry TLS settings from the base64 of v1alpha1 to the plain PEM that the new documents use. */
function tlsFields({
  ca,
  clientIdentity,
  insecureSkipVerify,
}: Readonly<Record<string, unknown>>): Readonly<Record<string, PlainValue>> {
  const { crt, key } = recordOf(clientIdentity);
  return {
    ...(clientIdentity === undefined ? {} : { clientIdentity: { cert: pemOf(crt), key: pemOf(key) } }),
    ...(ca === undefined ? {} : { ca: pemOf(ca) }),
    ...(typeof insecureSkipVerify === 'boolean' ? { insecureSkipVerify } : {}),
  };
}
