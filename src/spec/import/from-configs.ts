/**
 * Derives cluster file keys from machine configs: name, endpoint, versions, network, addresses, install disk and image. `withPatches`
 * (remainder.ts) adds the rest after these keys are rendered.
 */
import { IchorError } from '../../base/errors.ts';
import { DNS_NAME, hostOfUrl, isInside, networkOf, parseCidr } from '../ip.ts';
import { clusterNameOf } from './cluster-name.ts';
import { allowsScheduling, clusterNameIn, importedNetworkKeys, withoutKubeSpanDocument } from './cluster-keys.ts';
import {
  certificateNames,
  effectiveConfigOf,
  importedInstall,
  nameservers,
  importedRegistration,
  timeservers,
  versionsOf,
} from './config-keys.ts';
import { sameJson, type DraftNode, type DraftPatch, type SpecDraft } from './draft.ts';
import { importedEndpoint, endpointNotes } from './endpoint-key.ts';
import {
  linkOfVip,
  importedLinkKeys,
  machineAddressing,
  unmanagedLinkKeys,
  type ImportedLinkKeys,
} from './link-keys.ts';
import type { MachineConfig } from './machine-configs.ts';
import { freeNodeName, nodeNameOf } from './node-name.ts';
import type { ImportNote } from './note.ts';
import type { PlainMap } from './plain-yaml.ts';
import { setsKey, type Key } from './settings.ts';
import { withoutPrefix } from './subnet.ts';
import { withoutUnsetKeys } from './talhelper/devices.ts';
import { identifyingMacs, withIdentity } from './identity.ts';
import type { SecretVariable } from './secret-variables.ts';

export interface ConfigsDraft {
  readonly draft: SpecDraft;
  /** Configs by node name. */
  readonly configs: ReadonlyMap<string, MachineConfig>;
  /** Maps each node whose config selects "any physical link" to the card that the file names instead. */
  readonly cards: ReadonlyMap<string, string | undefined>;
  readonly notes: readonly ImportNote[];
}

export interface DraftOptions {
  /** The path of the secrets bundle, as written in the cluster file. */
  readonly secrets: string;
  /** Describes where the configs came from, for the header comment "Imported from …". */
  readonly source: string;
  /** Values of encrypted files, which the cluster file should not show. */
  readonly encrypted?: readonly SecretVariable[];
  /** Returns a machine's `platform`, `image` and `boot` keys. */
  readonly imageOf?: (config: MachineConfig) => PlainMap;
  /** Returns true if a key would render differently from the node's config, so patches must carry its settings. `vip` means `network.vip`. */
  readonly needsPatch?: (node: string, key: Key | 'vip') => boolean;
}

export function draftFromConfigs(all: readonly MachineConfig[], options: DraftOptions): ConfigsDraft {
  const plane = all.find(({ role }) => role === 'controlplane');
  if (plane === undefined)
    throw new IchorError('invalid-input', 'none of these configs is for a control plane', {
      hint: 'A worker’s config lacks the cluster-wide settings.',
    });

  const configs = new Map<string, MachineConfig>();
  for (const config of all) configs.set(freeName(config, configs), config);
  const machines = [...configs].map(([name, config]): ImportedNode => ({
    name,
    config,
    canUseKey: (key) => options.needsPatch?.(name, key) !== true && !setsKey(keptPatches(config), key),
  }));
  const vip = sharedVip(machines);
  const subnet = sharedSubnet(all);
  const macs = identifyingMacs(all, options.encrypted ?? []);
  const drafts = machines.map((machine, index) =>
    withIdentity(nodeDraft(machine, { plane, vip, options }), macs[index]),
  );
  const network = { subnet, ...commonNetwork(drafts, all), vip };
  const nodes = drafts.map((node) => ({
    ...node,
    values: Object.fromEntries(Object.entries(node.values).filter(([key]) => !(key in network))),
  }));
  const values = clusterValues(plane, machines, { secrets: options.secrets, network });

  return {
    draft: {
      header: [`Imported from ${options.source}.`],
      values,
      nodes: subnet === undefined ? nodes : nodes.map((node) => withoutPrefix(node, subnet)),
      patches: [],
      comments: {},
    },
    configs,
    cards: new Map(machines.map((machine) => [machine.name, linksOf(machine, vip)?.card])),
    notes: [
      ...machines.flatMap(addressNotes),
      ...guessedVersions(plane),
      ...endpointNotes(effectiveConfigOf(plane).kubernetes.endpoint ?? '', values['endpoint']),
    ],
  };
}

interface ImportedNode {
  readonly name: string;
  readonly config: MachineConfig;
  readonly canUseKey: (key: Key | 'vip') => boolean;
}

function keptPatches({ kept }: MachineConfig): readonly DraftPatch[] {
  return kept === undefined ? [] : [...kept.shared, ...kept.own];
}

function freeName(config: MachineConfig, taken: ReadonlyMap<string, unknown>): string {
  const isTaken = (name: string): boolean => taken.has(name);
  const originalName = config.hostname ?? config.facts?.name;
  if (originalName !== undefined) return freeNodeName(nodeNameOf(originalName, config.role), isTaken);

  const base = nodeNameOf((config.alias ?? config.file).replace(/\.ya?ml$/, ''), config.role);
  const isGeneric = base === 'controlplane' || base === 'worker' || config.address !== undefined;
  if (!isGeneric) return freeNodeName(base, isTaken);

  for (let count = 1; ; count += 1) if (!isTaken(`${config.role}-${count}`)) return `${config.role}-${count}`;
}

function linksOf({ config, canUseKey }: ImportedNode, vip: string | undefined): ImportedLinkKeys | undefined {
  return canUseKey('links') ? importedLinkKeys(config, config.role === 'controlplane' ? vip : undefined) : undefined;
}

/** The VIP that all control planes share, if `network.vip` can express it. */
function sharedVip(machines: readonly ImportedNode[]): string | undefined {
  const vips = machines
    .filter(({ config }) => config.role === 'controlplane')
    .map((machine) => {
      const { config, canUseKey } = machine;
      if (!canUseKey('vip') || setsKey(keptPatches(config), 'links')) return undefined;
      const importedKeys = linksOf(machine, undefined);
      return importedKeys === undefined
        ? effectiveConfigOf(config).vips.find((ip) => linkOfVip(config, ip) !== undefined)
        : importedKeys.vip;
    });
  return vips.every((vip) => vip === vips[0]) ? vips[0] : undefined;
}

/** The subnet that contains all known addresses, if their prefixes agree. Ichor searches it for machines. */
function sharedSubnet(configs: readonly MachineConfig[]): string | undefined {
  const places = configs.map(machineAddressing);
  const cidrs = places.flatMap(({ ip, prefix }) => parseCidr(`${ip}/${prefix}`) ?? []);
  const [subnet, ...others] = new Set(cidrs.map(networkOf));

  // A host prefix (/32 or /128) says nothing about the subnet.
  if (subnet === undefined || others.length > 0 || /\/(?:32|128)$/.test(subnet)) return undefined;

  const known = places.flatMap(({ ip, gateway }) => [ip, gateway]).filter((ip) => ip !== undefined);
  return known.every((ip) => isInside(ip, subnet)) ? subnet : undefined;
}

/** Settings that all nodes share go under `network`, so new nodes inherit them. Only static addresses use the gateway. */
function commonNetwork(nodes: readonly DraftNode[], configs: readonly MachineConfig[]): PlainMap {
  const commonValue = (values: readonly unknown[]): unknown =>
    values.every((value) => sameJson(value, values[0])) ? values[0] : undefined;
  const statics = nodes.filter(
    ({ values }) => typeof values['address'] === 'string' && values['address'].includes('/'),
  );

  return withoutUnsetKeys({
    gateway: commonValue(
      statics.length > 0
        ? statics.map(({ values }) => values['gateway'])
        : configs.map((config) => machineAddressing(config).gateway),
    ),
    nameservers: commonValue(nodes.map(({ values }) => values['nameservers'])),
    timeservers: commonValue(nodes.map(({ values }) => values['timeservers'])),
  });
}

interface DraftContext {
  /** The first control plane, whose versions become the cluster's. */
  readonly plane: MachineConfig;
  readonly vip: string | undefined;
  readonly options: DraftOptions;
}

function nodeDraft(machine: ImportedNode, { plane, vip, options }: DraftContext): DraftNode {
  const { name, config, canUseKey } = machine;
  const { facts = {}, role, kept } = config;
  const own = versionsOf(config);
  const common = versionsOf(plane);
  const links = linksOf(machine, vip)?.values ?? unmanagedLinkKeys(config, role === 'controlplane' ? vip : undefined);

  // Ichor adds these SANs to control planes automatically.
  const implied = role === 'controlplane' ? [vip, hostOfUrl(effectiveConfigOf(plane).kubernetes.endpoint ?? '')] : [];
  const lists = {
    nameservers: nameservers(config),
    timeservers: timeservers(config),
    certSANs: certificateNames(config).filter((one) => !implied.includes(one)),
  };
  const optional = {
    ...Object.fromEntries(Object.entries(lists).filter(([, list]) => list.length > 0)),
    ...importedRegistration(config),
  };

  return {
    name,
    role,
    values: withoutUnsetKeys({
      talos: own.talos === common.talos ? undefined : own.talos,
      kubernetes: own.kubernetes === common.kubernetes ? undefined : own.kubernetes,
      ...links,
      dnsName: machineAddressing(config).ip === undefined ? dnsNameOf(config) : undefined,
      // Changing the hostname would register a new Kubernetes Node.
      hostname: config.hostname === name ? undefined : 'unmanaged',
      uuid: facts.uuid,
      serial: facts.serial,
      install: canUseKey('install') ? importedInstall(config) : undefined,
      ...options.imageOf?.(config),
      ...Object.fromEntries(OPTIONAL_KEYS.filter(canUseKey).map((key) => [key, Reflect.get(optional, key)])),
      ...facts.values,
    }),
    sharedPatches: [
      ...(options.needsPatch?.(name, 'kubeSpan') === true
        ? withoutKubeSpanDocument(config, own.talos ?? FALLBACK_VERSIONS.talos)
        : []),
      ...(kept?.shared ?? []),
    ],
    patches: kept?.own ?? [],
  };
}

export const OPTIONAL_KEYS = ['nameservers', 'timeservers', 'certSANs', 'labels', 'annotations', 'taints'] as const;

function dnsNameOf({ address = '' }: MachineConfig): string | undefined {
  return DNS_NAME.test(address) ? address : undefined;
}

function addressNotes({ name, config }: ImportedNode): readonly ImportNote[] {
  if ((machineAddressing(config).ip ?? dnsNameOf(config)) !== undefined) return [];
  const reason =
    'the config does not contain the machine’s address: set `address: { reserved: IP }`, or `mac` and `network.subnet`';
  return [{ kind: 'check', place: config.file, what: `${name} has no address`, reason }];
}

/** The versions to use if the configs specify none. */
export const FALLBACK_VERSIONS = { talos: 'v1.13.9', kubernetes: 'v1.36.0' } as const;

function guessedVersions(plane: MachineConfig): readonly ImportNote[] {
  const versions = versionsOf(plane);
  return (['talos', 'kubernetes'] as const)
    .filter((key) => versions[key] === undefined)
    .map((key) => ({
      kind: 'check',
      place: plane.file,
      what: `${key}: ${FALLBACK_VERSIONS[key]}`,
      reason: 'the config has no image with a version tag: set the running version, or `ichor apply` will change it',
    }));
}

function clusterValues(
  plane: MachineConfig,
  machines: readonly ImportedNode[],
  { secrets, network }: { readonly secrets: string; readonly network: PlainMap },
): PlainMap {
  const versions = versionsOf(plane);
  const planes = machines
    .filter(({ config }) => config.role === 'controlplane')
    .map(({ name, config }) => ({ name, ip: machineAddressing(config).ip, documents: config.documents }));
  const kept = machines.flatMap(({ config }) => keptPatches(config));
  const importedKeys = Object.entries(
    importedNetworkKeys(
      plane,
      machines.map(({ config }) => config),
    ),
  );

  return withoutUnsetKeys({
    ichor: 1,
    name: clusterNameOf(clusterNameIn(plane)),
    endpoint: importedEndpoint(effectiveConfigOf(plane).kubernetes.endpoint ?? '', planes),
    talos: versions.talos ?? FALLBACK_VERSIONS.talos,
    kubernetes: versions.kubernetes ?? FALLBACK_VERSIONS.kubernetes,
    secrets,
    network: withoutUnsetKeys({
      ...network,
      ...Object.fromEntries(importedKeys.filter(([key]) => !setsKey(kept, key))),
      ...(machines.some(({ canUseKey }) => !canUseKey('kubeSpan')) && { kubeSpan: undefined }),
    }),
    scheduling: allowsScheduling(plane) && !setsKey(kept, 'scheduling') ? true : undefined,
  });
}
