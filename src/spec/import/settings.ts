/** Maps cluster file keys to machine config paths, and decides which machines may share any other setting. */
import { CONTROL_PLANE_KINDS } from '../../talos/validate/whole-config.ts';
import type { Role } from '../model.ts';
import { configChanges } from './config-patch.ts';
import { documentOf } from '../../talos/documents-text.ts';
import { isRecord } from '../patch-facts.ts';
import type { DraftPatch } from './draft.ts';
import { plainObject } from './machine-configs.ts';
import { plainDocuments } from './plain-yaml.ts';
import { parseDocument } from '../../talos/settings/setting.ts';

/** A document (`v1alpha1`, `Kind`, `Kind/name`) and the keys down to a value in it. */
export interface SettingPath {
  readonly document: string;
  readonly path: readonly string[];
}

/** Patterns for paths such as `machine.a.b` and `Kind.a.b`. Each also matches the path's children. */
const KEY_PATH_PATTERNS = {
  links:
    /^(machine\.network\.interfaces|(Link|LinkAlias|Bond|Bridge|VLAN|VRF|Veth|MacVLAN|VXLAN|DummyLink|Wireguard|DHCPv[46]|\w+VIP)Config)\b/,
  hostname: /^(machine\.network\.hostname|HostnameConfig)\b/,
  install: /^(machine\.install\.(disk|diskSelector|image|wipe)|UnattendedInstallConfig)\b/,
  nameservers: /^(machine\.network\.nameservers|ResolverConfig\.nameservers)\b/,
  timeservers: /^(machine\.time\.servers|TimeSyncConfig)\b/,
  certSANs: /^(machine\.certSANs|cluster\.apiServer\.certSANs|KubeAPIServerConfig\.certExtraSANs)\b/,
  labels: /^(machine\.nodeLabels|KubeNodeConfig\.labels)\b/,
  annotations: /^(machine\.nodeAnnotations|KubeNodeConfig\.annotations)\b/,
  taints: /^(machine\.nodeTaints|machine\.kubelet\.extraConfig\.registerWithTaints|KubeNodeConfig\.taints)\b/,
  pods: /^(cluster\.network|KubeNetworkConfig)\.podSubnets\b/,
  services: /^(cluster\.network|KubeNetworkConfig)\.serviceSubnets\b/,
  domain: /^(cluster\.network|KubeNetworkConfig)\.dnsDomain\b/,
  cni: /^(cluster\.network\.cni|KubeFlannelCNIConfig)\b/,
  kubeProxy: /^(cluster\.proxy\.disabled|KubeProxyConfig\.enabled|KubeProxyConfig$)/,
  discovery: /^(cluster\.discovery|DiscoveryServiceConfig)\b/,
  kubePrism: /^(machine\.features\.kubePrism|KubePrismConfig)\b/,
  kubeSpan: /^(machine\.network\.kubespan|KubeSpanConfig)\b/,
  scheduling: /^(cluster\.allowSchedulingOn|KubeNodeConfig\.taints($|\.node-role))/,
} as const;

export type Key = keyof typeof KEY_PATH_PATTERNS;

export function isControlledByKey(key: Key, place: SettingPath): boolean {
  return KEY_PATH_PATTERNS[key].test(settingPathText(place));
}

export function settingPathText({ document, path }: SettingPath): string {
  const { kind } = parseDocument(document);
  return (kind === 'v1alpha1' ? path : [kind, ...path]).join('.');
}

/** True if a patch sets something that `key` controls. Editing the key would then have no effect, or would duplicate the setting. */
export function setsKey(patches: readonly DraftPatch[], key: string): boolean {
  const pattern = Object.entries(KEY_PATH_PATTERNS).find(([name]) => name === key)?.[1];
  return pattern !== undefined && patches.flatMap(patchedPaths).some((place) => pattern.test(settingPathText(place)));
}

function patchedPaths({ text }: Pick<DraftPatch, 'text'>): readonly SettingPath[] {
  return plainDocuments(text)
    .filter(isRecord)
    .flatMap((value) => {
      const { apiVersion, kind, name } = value;
      const header = documentOf(plainObject(kind === undefined ? {} : { apiVersion, kind, name }));
      const places = configChanges([header], [documentOf(plainObject(value))]);
      return places.map(({ document, path }) => ({ document, path: path.filter((key) => key !== '$patch') }));
    });
}

const CONTROL_PLANE_SETTINGS =
  /^(cluster\.(etcd|apiServer|controllerManager|scheduler|proxy|coreDNS|inlineManifests|extraManifest|adminKubeconfig|allowScheduling|aescbc|secretbox|aggregatorCA|serviceAccount|network\.cni|controlPlane\.localAPIServerPort)|machine\.(controlPlane|nodeLabels|nodeTaints|pods|features\.kubernetesTalosAPIAccess)|KubeNodeConfig\.(labels|taints)|Kube\w+ManifestConfig|KubeStaticPodConfig|Network(Rule|DefaultAction)Config)/;
const DISK_SETTINGS =
  /^(machine\.(disks|systemDiskEncryption)|\w*VolumeConfig|LVM\w+|RAID\w+|EthernetConfig|WatchdogTimerConfig)/;
const IMAGE_SETTINGS = /^(machine\.(kernel|install)|KernelModuleConfig|ExtensionServiceConfig)/;

/**
 * Decides how widely a setting common to all machines may be shared. Workers reject some control plane settings, and a new machine has
 * different cards and maybe disks. `isAlone` means a one-machine cluster, whose hardware is no guide to the next machine's.
 */
export function sharingScopeOf(
  place: SettingPath,
  { role, isAlone }: { readonly role: Role; readonly isAlone: boolean },
): DraftPatch['reach'] {
  const text = settingPathText(place);
  if (isControlledByKey('links', place) || isControlledByKey('hostname', place)) return 'these';
  if (isAlone && (DISK_SETTINGS.test(text) || IMAGE_SETTINGS.test(text))) return 'these';

  const isOfRole =
    DISK_SETTINGS.test(text) ||
    CONTROL_PLANE_SETTINGS.test(text) ||
    CONTROL_PLANE_KINDS.includes(text.split('.')[0] ?? '');

  return isOfRole || role === 'worker' ? undefined : 'any-role';
}
