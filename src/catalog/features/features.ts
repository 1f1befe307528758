/** All features by name. */
import { GUEST_AND_STORAGE_PROFILES } from '../hardware/guests-and-storage.ts';
import { modulesOf, sysctlsOf } from '../hardware/hardware.ts';
import type { HardwareProfile } from '../hardware/profile.ts';
import { nearest } from '../nearest.ts';
import { ETCD_BACKUP } from './etcd-backup.ts';
import { LOG_SHIPPING, METRICS_SERVER, SPEGEL } from './cluster-services.ts';
import type { FeatureDefinition } from './feature.ts';
import { KATA_FIRECRACKER } from './firecracker.ts';
import { AMD_GPU } from './amd-gpu.ts';
import { NVIDIA } from './gpus.ts';
import { KUBE_VIP } from './kube-vip.ts';
import { LOCAL_PATH } from './local-path.ts';
import { LONGHORN } from './longhorn.ts';
import { LLDPD, NUT_CLIENT, QEMU_GUEST_AGENT, REGISTRY_MIRRORS, WATCHDOG } from './machine.ts';
import { PROXMOX_CSI } from './proxmox-csi.ts';
import { GVISOR, KATA, PLAIN_RUNTIMES } from './runtimes.ts';
import { ISCSI, NFS } from './storage.ts';
import { TAILSCALE } from './tailscale.ts';
import { BIRD, CLOUDFLARED, NEBULA, NETBIRD, NEWT, ZEROTIER } from './tunnels.ts';
import { VOLUME_BACKUP } from './volume-backup.ts';

const STANDALONE_FEATURES: readonly FeatureDefinition[] = [
  TAILSCALE,
  CLOUDFLARED,
  NETBIRD,
  NEWT,
  ZEROTIER,
  NEBULA,
  BIRD,
  KUBE_VIP,
  KATA,
  KATA_FIRECRACKER,
  GVISOR,
  ...PLAIN_RUNTIMES,
  ISCSI,
  LONGHORN,
  PROXMOX_CSI,
  NFS,
  NVIDIA,
  AMD_GPU,
  NUT_CLIENT,
  QEMU_GUEST_AGENT,
  WATCHDOG,
  LLDPD,
  REGISTRY_MIRRORS,
  LOCAL_PATH,
  METRICS_SERVER,
  SPEGEL,
  ETCD_BACKUP,
  VOLUME_BACKUP,
  LOG_SHIPPING,
];

/** Storage hardware profiles are also available as features. The profile supplies the feature's image settings. */
export const FEATURES: readonly FeatureDefinition[] = [
  ...STANDALONE_FEATURES,
  ...GUEST_AND_STORAGE_PROFILES.filter(
    ({ group, name }) => group === 'storage' && !STANDALONE_FEATURES.some((feature) => feature.name === name),
  ).map(featureFromProfile),
];

function featureFromProfile(profile: HardwareProfile): FeatureDefinition {
  const { name, title, extensions, kernelArgs = [], checks, notes, source } = profile;
  return {
    name,
    title,
    options: {},
    image: ({ node }) => ({
      extensions,
      kernelArgs,
      modules: modulesOf(profile, node.talos),
      sysctls: sysctlsOf(profile, node.talos),
    }),
    checks: checks && (() => checks),
    inCluster: profile.inCluster === undefined ? undefined : profile.inCluster.replace(/\.$/, ''),
    removal: [
      'Remove the workloads that use the feature first. Then remove the feature; an upgrade removes the extensions.',
    ],
    notes,
    source,
  };
}

const BY_NAME: ReadonlyMap<string, FeatureDefinition> = new Map(FEATURES.map((feature) => [feature.name, feature]));

export type FeatureLookup =
  | { readonly kind: 'exact'; readonly definition: FeatureDefinition }
  | { readonly kind: 'unknown'; readonly name: string; readonly nearest?: string };

export function findFeature(name: string): FeatureLookup {
  const definition = BY_NAME.get(name);
  if (definition !== undefined) return { kind: 'exact', definition };
  const guess = nearest(name, BY_NAME.keys());
  return { kind: 'unknown', name, nearest: guess };
}
