/** Which settings of the user's file the test cluster gets: those that make a machine boot and reach its network. What is not listed is left out. */
import { isMap, parseAllDocuments, type YAMLMap } from 'yaml';
import { fieldsOf, listField, type Fields } from '../../../src/base/record.ts';
import { shortName } from '../../../src/catalog/extensions/extensions.ts';
import { lintExtensions } from '../../../src/catalog/extensions/lint.ts';
import type { NodeSpec } from '../../../src/spec/model.ts';

const words = (text: string): readonly string[] => text.split(/\s+/);

export const CLUSTER_KEYS = words('ichor name talos kubernetes scheduling literal accept podImages');
export const NETWORK_KEYS = words(
  'subnet gateway nameservers timeservers searchDomains vip pods services domain discovery kubePrism',
);
export const NODE_KEYS = words(`role address mac uuid serial gateway nameservers timeservers link links
  platform hardware install image rebootMode talos patches`);

/** What `--keep-stack` keeps too. Features select their nodes by labels, and tolerate their taints. */
export const STACK = {
  clusterKeys: words('features gitops bootstrap chartLogins'),
  networkKeys: words('cni kubeProxy'),
  nodeKeys: words('features volumes labels taints'),
  patchPaths: words('cluster.network.cni cluster.proxy machine.kubelet.extraMounts machine.nodeLabels'),
  patchKinds: words(`KubeFlannelCNIConfig KubeProxyConfig VolumeConfig UserVolumeConfig RawVolumeConfig
    SwapVolumeConfig`),
} as const;

const PATCH_PATHS =
  words(`machine.install.disk machine.install.diskSelector machine.install.wipe machine.registries machine.time
  machine.env machine.kernel machine.sysctls machine.sysfs machine.features.hostDNS machine.kubelet.nodeIP machine.kubelet.extraConfig
  machine.network.interfaces machine.network.nameservers machine.network.searchDomains machine.network.extraHostEntries
  cluster.discovery cluster.etcd.advertisedSubnets cluster.allowSchedulingOnControlPlanes`);
const PATCH_KINDS =
  words(`LinkConfig LinkAliasConfig BondConfig BridgeConfig VLANConfig EthernetConfig DHCPv4Config DHCPv6Config
  Layer2VIPConfig ResolverConfig StaticHostConfig TimeSyncConfig RegistryMirrorConfig RegistryAuthConfig RegistryTLSConfig
  TrustedRootsConfig EnvironmentConfig KernelModuleConfig SysctlConfig SysfsConfig OOMConfig KubeletConfig DiscoveryServiceConfig
  UnattendedInstallConfig`);

/** These import the pools or assemble the arrays of all disks at boot. */
const USES_DATA_DISKS = new Set(['zfs', 'mdadm']);
/** These make a node fetch a config, report to a server, or wipe a disk. */
const ACTIVE_ARGUMENT = /^(?:siderolink\.|talos\.(?:config|events|logging|experimental))/;

export function keptKeys(fields: Fields, keys: readonly string[], leftOut: Set<string>, prefix = ''): Fields {
  for (const key of Object.keys(fields)) if (!keys.includes(key)) leftOut.add(prefix + key);
  return Object.fromEntries(Object.entries(fields).filter(([key]) => keys.includes(key)));
}

/** The keys `hardware` and `image` of a node's entry. */
export function keptImage(entry: Fields, node: NodeSpec, leftOut: Set<string>): Fields {
  const without = (fields: Fields, key: string, isLeft: (item: string) => boolean): Fields => {
    const items = typeof fields[key] === 'string' ? [fields[key]] : listField(fields, key).map(String);
    for (const item of items) if (isLeft(item)) leftOut.add(`${key}: ${item.split('=')[0]}`);
    return key in fields ? { [key]: items.filter((item) => !isLeft(item)) } : {};
  };
  const image = fieldsOf(entry['image']);

  return {
    ...without(entry, 'hardware', (name) => USES_DATA_DISKS.has(name)),
    ...('image' in entry && {
      image: {
        ...image,
        ...without(image, 'extensions', (name) => isExtensionLeft(shortName(name.replace(/@.*/, '')), node)),
        ...without(image, 'kernelArgs', (argument) => ACTIVE_ARGUMENT.test(argument)),
      },
    }),
  };
}

/** The configs of services are left out, and an extension that waits for one keeps the boot from finishing. */
function isExtensionLeft(name: string, { platform, talos, image: { arch } }: NodeSpec): boolean {
  const findings = lintExtensions({
    extensions: [name],
    modules: [],
    serviceConfigs: [],
    etcFiles: [],
    platform,
    talos,
    arch,
  });
  return USES_DATA_DISKS.has(name) || findings.some(({ rule }) => rule === 'extension-not-configured');
}

/** The text of each document that has something to keep. */
export function keptPatches(text: string, leftOut: Set<string>, keepsStack: boolean): readonly string[] {
  const kinds = [...PATCH_KINDS, ...(keepsStack ? STACK.patchKinds : [])];
  const paths = [...PATCH_PATHS, ...(keepsStack ? STACK.patchPaths : [])];

  return parseAllDocuments(text, { intAsBigInt: true }).flatMap((document) => {
    const { contents, errors } = document;
    if (errors.length > 0 || !isMap(contents)) {
      leftOut.add('patch that is not a YAML map');
      return [];
    }

    if (contents.has('kind')) {
      const kind = String(document.get('kind'));
      if (kinds.includes(kind)) return [String(document)];
      leftOut.add(`patch ${kind}`);
      return [];
    }

    return prune(contents, '', paths, leftOut) ? [String(document)] : [];
  });
}

/** Returns whether anything stays. */
function prune(map: YAMLMap, prefix: string, paths: readonly string[], leftOut: Set<string>): boolean {
  map.items = map.items.filter(({ key, value }) => {
    const path = prefix + String(key);
    if (paths.includes(path)) return true;
    if (isMap(value) && paths.some((kept) => kept.startsWith(`${path}.`)))
      return prune(value, `${path}.`, paths, leftOut);
    leftOut.add(`patch ${path}`);
    return false;
  });
  return map.items.length > 0;
}
