/**
 * The effective settings of a machine config, whether they are in v1alpha1 or in the documents that replace it. Rules and commands use this
 * module instead of reading config keys directly.
 */
import { NEWEST } from '../../catalog/versions.ts';
import { documentTable } from '../documents/tables.ts';
import { documentsOf, type ConfigDocuments } from './documents.ts';
import { aliasSelector, deviceEntries, documentEntry, disablesDefaultDhcp } from './entries.ts';
import type { LinkSelector } from './entries.ts';
import { effectiveFirewall, type EffectiveFirewall } from './firewall.ts';
import { effectiveHost, type EffectiveHost } from './host.ts';
import { effectiveKubernetes, type EffectiveKubernetes } from './kubernetes.ts';
import { mergeLinks, type EffectiveLink } from './links.ts';
import { effectiveMesh, type EffectiveMesh } from './mesh.ts';
import { effectiveRegistries, type EffectiveRegistries } from './registries.ts';
import { installerOf, effectiveVolumes, installTarget, type EffectiveVolume, type InstallTarget } from './storage.ts';
import type { ConfigRecord } from './accessors.ts';
import { isRecord, listAt, mapAt, textAt, textsAt, valueAt } from './accessors.ts';
import { uniqueLists, type UniqueList } from './unique-lists.ts';

export interface EffectiveConfig {
  /** True if the config has a document of unknown kind, so the other fields may be incomplete. */
  readonly hasUnknownKind: () => boolean;
  readonly links: readonly EffectiveLink[];
  /** True if physical links that the config does not mention use DHCPv4. */
  readonly defaultDhcp: boolean;
  /** The VIPs of all links. */
  readonly vips: readonly string[];
  readonly nameservers: readonly string[];
  readonly timeservers: readonly string[];
  /** The allowed subnets for the node address. Empty if Talos chooses. */
  readonly nodeSubnets: readonly string[];
  /** etcd's advertised subnets. Empty if Talos chooses. */
  readonly etcdSubnets: readonly string[];
  /** The subnets that etcd listens on. Empty if it follows `etcdSubnets`. */
  readonly etcdListenSubnets?: readonly string[];
  /** The names of etcd's extra arguments, and its image if overridden. */
  readonly etcd: { readonly args: readonly string[]; readonly image?: string };
  /** The values of etcd's extra arguments. */
  readonly etcdValues: Readonly<Record<string, string>>;
  /** True if the node learns routes through BGP. */
  readonly hasRoutingDaemon: boolean;
  readonly discovery: boolean;
  readonly kubeSpan: boolean;
  readonly mesh: EffectiveMesh;
  readonly firewall: EffectiveFirewall;
  /** The image that the machine installs from. */
  readonly installer?: string;
  readonly install: InstallTarget;
  readonly volumes: readonly EffectiveVolume[];
  /** The devices in `machine.disks`, which came before user volumes. */
  readonly userDisks?: readonly string[];
  readonly host: EffectiveHost;
  readonly kubernetes: EffectiveKubernetes;
  readonly registries: EffectiveRegistries;
  /** The documents themselves, for the simulator, which reads a config with its own code. */
  readonly documents?: () => readonly ConfigRecord[];
  readonly uniqueLists?: () => readonly UniqueList[];
  /** True if any value of the final config contains the text. Values that a later patch deleted or replaced do not count. */
  readonly mentions: (text: string) => boolean;
  /** Present if the config was rendered from a cluster file with patches. */
  readonly history?: ConfigHistory;
}

/** How a rendered config came about, layer by layer. */
export interface ConfigHistory {
  /** What the keys of the cluster file were rendered as, each with its path in that file. */
  readonly settings: readonly { readonly from: readonly string[]; readonly fragments: readonly ConfigRecord[] }[];
  /** The config with the keys of the file and only the node's first `count` patches. */
  readonly after: (count: number) => EffectiveConfig;
}

/** `documents` are all documents of one config, as plain data. The result's methods read them lazily. */
export function effectiveConfig(documents: readonly unknown[]): EffectiveConfig {
  const config = documentsOf(documents);
  const { legacy, one, has } = config;
  const addressing = addressingOf(config, documents);

  return {
    ...addressing,
    hasUnknownKind: () =>
      documents
        .flatMap((document) => textAt(document, 'kind') ?? [])
        .some((kind) => !documentTable(NEWEST.minor).kinds.has(kind)),
    vips: [...new Set(addressing.links.flatMap(({ vips }) => vips))],
    nameservers: [
      ...textsAt(legacy, 'machine', 'network', 'nameservers'),
      ...listAt(one('ResolverConfig'), 'nameservers').flatMap((entry) => textAt(entry, 'address') ?? []),
    ],
    timeservers: [
      ...textsAt(legacy, 'machine', 'time', 'servers'),
      ...textsAt(one('TimeSyncConfig'), 'ntp', 'servers'),
    ],
    etcd: etcdOf(config),
    hasRoutingDaemon: has('BGPInstanceConfig'),
    discovery: valueAt(legacy, 'cluster', 'discovery', 'enabled') === true || has('DiscoveryServiceConfig'),
    kubeSpan: hasKubeSpan(config),
    mesh: effectiveMesh(config),
    firewall: effectiveFirewall(config),
    installer: installerOf(config),
    install: installTarget(config),
    volumes: effectiveVolumes(config),
    userDisks: listAt(legacy, 'machine', 'disks').flatMap((disk) => textAt(disk, 'device') ?? []),
    host: effectiveHost(config),
    registries: effectiveRegistries(config),
    documents: () => documents.filter(isRecord),
    uniqueLists: () => uniqueLists(config, effectiveKubernetes(config).parts),
    mentions: (text) => mentions(documents, text),
  };
}

/** The settings that decide which address the kubelet and etcd take. */
export type Addressing = Pick<
  EffectiveConfig,
  'links' | 'defaultDhcp' | 'nodeSubnets' | 'etcdSubnets' | 'etcdListenSubnets' | 'etcdValues' | 'kubernetes'
>;

/** Reads only this part of `effectiveConfig`, since a render needs it for every node. */
export function effectiveAddressing(documents: readonly unknown[]): Addressing {
  return addressingOf(documentsOf(documents), documents);
}

function addressingOf(config: ConfigDocuments, documents: readonly unknown[]): Addressing {
  const { legacy, one } = config;
  const defaultDhcp = !documents.some((document) => disablesDefaultDhcp(textAt(document, 'kind') ?? ''));
  const links = linksOf(config, documents.filter(isRecord)).map((link) =>
    defaultDhcp && !link.isConfigured && !link.isVirtual
      ? { ...link, dhcp: true, leases: ['ipv4' as const], isRouteLeased: true }
      : link,
  );

  return {
    links,
    defaultDhcp,
    nodeSubnets: [
      ...textsAt(legacy, 'machine', 'kubelet', 'nodeIP', 'validSubnets'),
      ...textsAt(one('KubeNodeConfig'), 'nodeIP', 'validSubnets'),
    ],
    etcdSubnets: [
      ...textsAt(legacy, 'cluster', 'etcd', 'advertisedSubnets'),
      ...[textAt(legacy, 'cluster', 'etcd', 'subnet') ?? ''].filter((text) => text !== ''),
    ],
    etcdListenSubnets: textsAt(legacy, 'cluster', 'etcd', 'listenSubnets'),
    etcdValues: Object.fromEntries(
      Object.entries(mapAt(legacy, 'cluster', 'etcd', 'extraArgs')).map(([name, value]) => [name, String(value)]),
    ),
    kubernetes: effectiveKubernetes(config),
  };
}

export function etcdOf({ legacy }: ConfigDocuments): EffectiveConfig['etcd'] {
  const image = textAt(legacy, 'cluster', 'etcd', 'image');
  return { args: Object.keys(mapAt(legacy, 'cluster', 'etcd', 'extraArgs')), image: image || undefined };
}

function linksOf({ legacy, all }: ConfigDocuments, documents: readonly ConfigRecord[]): readonly EffectiveLink[] {
  const aliases = new Map<string, LinkSelector>(
    all('LinkAliasConfig').map((alias) => [textAt(alias, 'name') ?? '', aliasSelector(alias)]),
  );
  return mergeLinks([
    ...documents.flatMap((value) => {
      const kind = textAt(value, 'kind');
      if (kind === undefined) return [];
      return documentEntry({ kind, name: textAt(value, 'name') ?? '', value }, aliases) ?? [];
    }),
    ...deviceEntries(mapAt(legacy), aliases),
  ]);
}

export function hasKubeSpan({ legacy, one }: ConfigDocuments): boolean {
  return (
    valueAt(legacy, 'machine', 'network', 'kubespan', 'enabled') === true || one('KubeSpanConfig')['enabled'] === true
  );
}

function mentions(value: unknown, text: string): boolean {
  if (typeof value === 'string') return value.includes(text);
  return typeof value === 'object' && value !== null && Object.values(value).some((item) => mentions(item, text));
}
