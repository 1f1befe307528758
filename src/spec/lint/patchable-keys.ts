/** The keys of the cluster file that a patch can contradict, each with the way to read it back from a machine config. */
import { isDeepStrictEqual } from 'node:util';
import { findHardware, sysctlsOf } from '../../catalog/hardware/hardware.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { isRecord, listAt, mapAt, textAt, textsAt, valueAt } from '../../talos/effective/accessors.ts';
import { documentsOf, type ConfigDocuments } from '../../talos/effective/documents.ts';
import type { ConfigHistory, EffectiveConfig } from '../../talos/effective/effective-config.ts';
import type { EffectiveRoute } from '../../talos/effective/entries.ts';
import { ipOf } from '../../talos/effective/links.ts';
import { wantedIp, type Cluster, type NodeSpec } from '../model.ts';
import { parseSize } from '../size.ts';
import type { Path } from '../tree.ts';

/** A document's kind, and then a path in it. */
type FieldPath = readonly string[];

export interface PatchableKey {
  readonly name: string;
  /** The paths at which the cluster file may have the key. The first that it has counts. */
  readonly written: readonly Path[];
  /** The key's values in a config. A patch may add further ones. */
  readonly read: (config: EffectiveConfig) => readonly string[];
  /** Where a patch can set it. */
  readonly fields: readonly FieldPath[];
  /** True if the wrong value costs a disk or a network. */
  readonly isVital?: true;
  /** True if the values are tried in their order. */
  readonly isOrdered?: true;
  /** One of the many settings that the key makes. Its value is not shown, since it may be a secret. */
  readonly part?: string;
  /** True if a field says what the key says, although it is rendered in other words. */
  readonly isRepeatedBy?: (value: unknown) => boolean;
  /** True if the config does not do what this field of a patch asks for. */
  readonly isIgnored?: (field: { readonly path: Path; readonly value: unknown }, config: EffectiveConfig) => boolean;
}

export function keysOf(cluster: Cluster, node: NodeSpec, history: ConfigHistory): readonly PatchableKey[] {
  return [
    ...installKeys(node),
    ...networkKeys(node),
    ...routeKeys(node),
    ...hardwareKeys(node),
    ...registrationKeys(node),
    ...(node.role === 'controlplane' ? CONTROL_PLANE_KEYS : []),
    ...CLUSTER_KEYS,
    ...settingKeys(cluster, node, history),
  ];
}

function legacy(path: string): FieldPath {
  return ['v1alpha1', ...path.split('.')];
}

function top(name: string): Pick<PatchableKey, 'name' | 'written'> {
  return { name, written: [name.split('.')] };
}

function own(node: NodeSpec, ...path: readonly string[]): Pick<PatchableKey, 'name' | 'written'> {
  return { name: path.join('.'), written: [['nodes', node.name, ...path], ['network', ...path], path] };
}

function documentsIn(config: EffectiveConfig): ConfigDocuments {
  return documentsOf(config.documents?.() ?? []);
}

/** Reads a key that the effective config has no member for. */
function fromFields(...fields: readonly FieldPath[]): Pick<PatchableKey, 'read' | 'fields'> {
  const read = (config: EffectiveConfig): readonly string[] => {
    const { legacy: first, one } = documentsIn(config);

    return fields.flatMap(([kind = '', ...path]) => {
      const document = kind === 'v1alpha1' ? first : one(kind);

      return textAt(document, ...path) ?? textsAt(document, ...path);
    });
  };

  return { read, fields };
}

/** A key that is true or false. A field called `disabled` says the opposite. */
function toggle(
  isOn: (config: EffectiveConfig) => boolean,
  ...fields: readonly FieldPath[]
): Pick<PatchableKey, 'read' | 'fields' | 'isIgnored'> {
  return {
    fields,
    read: (config) => [String(isOn(config))],
    isIgnored: ({ path, value }, config) =>
      typeof value === 'boolean' && (path.at(-1) === 'disabled' ? !value : value) !== isOn(config),
  };
}

/** How a config has a value, and where a patch can set it. */
export type PatchableValue = Pick<PatchableKey, 'read' | 'fields'>;

export const CNI_VALUE: PatchableValue = {
  read: ({ kubernetes: { cni } }) => (cni.kind === 'custom' ? cni.urls : [cni.kind]),
  fields: [legacy('cluster.network.cni.name'), legacy('cluster.network.cni'), ['KubeFlannelCNIConfig']],
};

export const INSTALL_DISK_VALUE: PatchableValue = {
  read: installDiskOf,
  fields: [
    ['UnattendedInstallConfig', 'provisioning', 'diskSelector'],
    legacy('machine.install.diskSelector'),
    legacy('machine.install.disk'),
  ],
};

const LINK_FIELDS = [legacy('machine.network.interfaces'), ['LinkConfig'], ['VLANConfig'], ['BondConfig']];

const CONTROL_PLANE_KEYS: readonly PatchableKey[] = [
  {
    ...top('network.cni'),
    isVital: true,
    ...CNI_VALUE,
    // `none` only turns flannel off, which custom manifests do too.
    isIgnored: ({ value }, { kubernetes: { cni } }) =>
      typeof value === 'string' && value !== '' && (value === 'flannel') !== (cni.kind === 'flannel'),
  },
  {
    ...top('network.kubeProxy'),
    ...toggle(({ kubernetes }) => kubernetes.kubeProxy, legacy('cluster.proxy.disabled'), [
      'KubeProxyConfig',
      'enabled',
    ]),
  },
  {
    ...top('scheduling'),
    ...toggle(
      ({ kubernetes }) => !kubernetes.taintsControlPlane,
      legacy('cluster.allowSchedulingOnControlPlanes'),
      legacy('cluster.allowSchedulingOnMasters'),
      ['KubeNodeConfig', 'taints'],
    ),
  },
  {
    ...top('network.vip'),
    read: ({ vips }) => vips,
    fields: [['Layer2VIPConfig'], legacy('machine.network.interfaces')],
  },
];

const CLUSTER_KEYS: readonly PatchableKey[] = [
  {
    ...top('name'),
    ...fromFields(legacy('cluster.clusterName'), ['KubeClusterConfig', 'clusterName']),
    part: 'the cluster name in Kubernetes',
    // Only a patch can give Kubernetes a name that the key does not accept.
    isRepeatedBy: (value) => typeof value === 'string' && /[^a-z\d-]/.test(value),
  },
  {
    ...top('network.pods'),
    read: ({ kubernetes }) => kubernetes.pods,
    fields: [legacy('cluster.network.podSubnets'), ['KubeNetworkConfig', 'podSubnets']],
  },
  {
    ...top('network.services'),
    read: ({ kubernetes }) => kubernetes.services,
    fields: [legacy('cluster.network.serviceSubnets'), ['KubeNetworkConfig', 'serviceSubnets']],
  },
  {
    ...top('network.domain'),
    read: ({ kubernetes }) => [kubernetes.domain],
    fields: [legacy('cluster.network.dnsDomain'), ['KubeNetworkConfig', 'dnsDomain']],
  },
  {
    ...top('network.searchDomains'),
    ...fromFields(legacy('machine.network.searchDomains'), ['ResolverConfig', 'searchDomains', 'domains']),
  },
  {
    ...top('network.discovery'),
    ...toggle(({ discovery }) => discovery, legacy('cluster.discovery.enabled'), ['DiscoveryServiceConfig']),
  },
  {
    ...top('network.kubeSpan'),
    ...toggle(({ kubeSpan }) => kubeSpan, legacy('machine.network.kubespan.enabled'), ['KubeSpanConfig', 'enabled']),
  },
  {
    ...top('network.kubePrism'),
    ...toggle(({ kubernetes }) => kubernetes.kubePrism, legacy('machine.features.kubePrism.enabled'), [
      'KubePrismConfig',
    ]),
  },
  {
    ...top('network.kubePrism.port'),
    read: ({ kubernetes: { kubePrismPort } }) => (kubePrismPort === undefined ? [] : [String(kubePrismPort)]),
    fields: [legacy('machine.features.kubePrism.port'), ['KubePrismConfig', 'port']],
  },
];

function installKeys(node: NodeSpec): readonly PatchableKey[] {
  const { disk, device } = node.install;
  const isInstallDisk = (value: unknown): boolean => value === (device ?? disk?.name) || isDeepStrictEqual(value, disk);

  return [
    {
      name: 'install.disk',
      written: [...own(node, 'install', 'disk').written, ...own(node, 'install', 'device').written],
      isVital: true,
      ...INSTALL_DISK_VALUE,
      isRepeatedBy: isInstallDisk,
      // Talos prefers a selector to a path.
      isIgnored: ({ value }, { install }) => typeof value === 'string' && value !== '' && install.kind === 'selector',
    },
    {
      ...own(node, 'install', 'wipe'),
      ...toggle(wipesDisk, legacy('machine.install.wipe'), ['UnattendedInstallConfig', 'provisioning', 'wipe']),
    },
    {
      ...own(node, 'image', 'installer'),
      ...fromFields(legacy('machine.install.image'), ['UnattendedInstallConfig', 'installer', 'image']),
    },
  ];
}

function installDiskOf({ install }: EffectiveConfig): readonly string[] {
  switch (install.kind) {
    case 'path':
      return [install.path];
    case 'expression':
      return [`\`${install.match}\``];
    case 'selector':
      return [
        Object.entries(install.selector)
          .map((pair) => pair.join(' '))
          .join(' and '),
      ];
    case 'none':
      return [];
  }
}

/** `wipe` defaults to true in the document, and to false in the legacy field. */
function wipesDisk(config: EffectiveConfig): boolean {
  const { legacy: first, one, has } = documentsIn(config);

  return has('UnattendedInstallConfig')
    ? valueAt(one('UnattendedInstallConfig'), 'provisioning', 'wipe') !== false
    : valueAt(first, 'machine', 'install', 'wipe') === true;
}

function networkKeys(node: NodeSpec): readonly PatchableKey[] {
  const further = node.links
    .flatMap((link) => [link, ...link.vlans].flatMap((one) => textsAt(one, 'addresses')))
    .filter((cidr) => ipOf(cidr) !== wantedIp(node));

  return [
    {
      ...own(node, 'nameservers'),
      isOrdered: true,
      read: ({ nameservers }) => nameservers,
      fields: [legacy('machine.network.nameservers'), ['ResolverConfig', 'nameservers']],
    },
    {
      ...own(node, 'timeservers'),
      isOrdered: true,
      read: ({ timeservers }) => timeservers,
      fields: [legacy('machine.time.servers'), ['TimeSyncConfig', 'ntp', 'servers']],
    },
    {
      ...own(node, 'certSANs'),
      read: ({ kubernetes }) => [...new Set(kubernetes.certSANs)],
      fields: [
        legacy('machine.certSANs'),
        legacy('cluster.apiServer.certSANs'),
        ['KubeAPIServerConfig', 'certExtraSANs'],
      ],
    },
    ...further.map((cidr): PatchableKey => ({
      ...own(node, 'links'),
      isVital: true,
      part: `the address ${cidr}`,
      read: ({ links }) => (links.some(({ addresses }) => addresses.includes(cidr)) ? [cidr] : []),
      fields: LINK_FIELDS,
    })),
  ];
}

/** `overridden-network.ts` reports the default route of a node that has a `gateway`. */
function routeKeys(node: NodeSpec): readonly PatchableKey[] {
  const routes = node.links.flatMap((link) => [link, ...link.vlans]).flatMap((link) => listAt(link, 'routes'));

  return routes.flatMap((route): readonly PatchableKey[] => {
    const destination = destinationOf(textAt(route, 'destination') ?? textAt(route, 'network'));
    const gateway = textAt(route, 'gateway');
    if (destination === undefined && node.gateway !== undefined) return [];

    const part = `the ${destination === undefined ? 'default route' : `route to ${destination}`}`;
    const isSame = (one: EffectiveRoute): boolean =>
      destinationOf(one.network) === destination && one.gateway === gateway;

    return [
      {
        ...own(node, 'links'),
        isVital: destination === undefined ? true : undefined,
        part,
        read: ({ links }) => (links.some((link) => link.routes.some(isSame)) ? [part] : []),
        fields: LINK_FIELDS,
      },
    ];
  });
}

/** Undefined for the default route. */
function destinationOf(network: string | undefined): string | undefined {
  return network === undefined || ['', '0.0.0.0/0', '::/0'].includes(network) ? undefined : network;
}

/** The configs that the rules read are rendered without the image's sysctls, so a profile's value holds unless the config has another. */
function hardwareKeys(node: NodeSpec): readonly PatchableKey[] {
  return node.hardware.flatMap((name) => {
    const found = findHardware(name);
    const sysctls = found.kind === 'exact' ? sysctlsOf(found.profile, node.talos) : {};

    return Object.entries(sysctls).map(([sysctl, value]): PatchableKey => {
      const inField = [...legacy('machine.sysctls'), sysctl];
      const inDocument = ['SysctlConfig', 'params', sysctl];

      // From Talos 1.14 on, the profile's value is in the document, which Talos prefers to the field.
      const counted = fromFields(...(isAtLeastMinor(node.talos, '1.14') ? [inDocument] : [inField]));
      const valueIn = (config: EffectiveConfig): string => counted.read(config)[0] ?? value;

      return {
        ...own(node, 'hardware'),
        part: `the sysctl \`${sysctl}\` of ${name}`,
        read: (config) => [valueIn(config)],
        fields: [inField, inDocument],
        isIgnored: (field, config) => String(field.value) !== valueIn(config),
      };
    });
  });
}

function registrationKeys(node: NodeSpec): readonly PatchableKey[] {
  const entries = (key: 'labels' | 'annotations' | 'taints', field: string): readonly PatchableKey[] =>
    Object.keys(node[key]).map((name) => ({
      ...own(node, key, name),
      ...fromFields([...legacy(field), name], ['KubeNodeConfig', key, name]),
    }));

  return [
    ...entries('labels', 'machine.nodeLabels'),
    ...entries('annotations', 'machine.nodeAnnotations'),
    ...entries('taints', 'machine.nodeTaints'),
  ];
}

/** The keys whose settings are compared one by one, as they were rendered. */
const KEYS_OF_MANY_SETTINGS = new Set(['features', 'volumes', 'rebootMode']);

function settingKeys(cluster: Cluster, node: NodeSpec, { settings }: ConfigHistory): readonly PatchableKey[] {
  const patched = node.patches.map(({ text }) => text).join('\n');

  return settings.flatMap(({ from, fragments }) => {
    const path = from[0] === 'nodes' ? from.slice(2) : from;
    const key = own(node, ...path);
    if (!KEYS_OF_MANY_SETTINGS.has(path[0] ?? '') || key.written.every((one) => !cluster.originOf(one))) return [];

    return fragments.flatMap(({ apiVersion: _version, kind = 'v1alpha1', name, ...body }) => {
      const title = [kind, name].filter((part) => part !== undefined && part !== 'v1alpha1').join('/');
      const valueIn = (config: EffectiveConfig, keys: readonly string[]): unknown => {
        const { legacy: first, all } = documentsIn(config);

        return valueAt(kind === 'v1alpha1' ? first : all(String(kind)).find((one) => one['name'] === name), ...keys);
      };

      // A setting that no patch names can only have gone with its document, or with a section around it.
      return pathsIn(body)
        .filter((keys) => patched.includes('$patch') || patched.includes(keys.at(-1) ?? ''))
        .map((keys): PatchableKey => ({
          ...key,
          part: `\`${[title, ...keys].filter((part) => part !== '').join('.')}\``,
          read: (config) => [valueIn(config, keys) ?? []].flat().map(textOf),
          fields: [[String(kind), ...keys]],
        }));
    });
  });
}

/** The paths of a fragment's scalars and lists. */
function pathsIn(value: unknown): readonly (readonly string[])[] {
  if (!isRecord(value)) return [[]];

  return Object.entries(mapAt(value)).flatMap(([key, inner]) => pathsIn(inner).map((path) => [key, ...path]));
}

/** An entry of a list counts by its name or path if it has one, because a patch may add to such an entry. A size counts in bytes. */
function textOf(value: unknown): string {
  return (
    (typeof value === 'string' ? parseSize(value)?.toString() : undefined) ??
    textAt(value, 'name') ??
    textAt(value, 'path') ??
    JSON.stringify(value, (_key, inner: unknown) => (typeof inner === 'bigint' ? String(inner) : inner))
  );
}
