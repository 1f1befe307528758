/** The host settings of a machine config: time, names, kernel, files, mounts and disk keys. */
import type { ConfigDocuments } from './documents.ts';
import { isRecord, listAt, mapAt, textAt, textsAt, valueAt } from './accessors.ts';

export interface EffectiveHost {
  /** The static host name, which may have a domain. */
  readonly name: string | undefined;
  /** The kubelet registers its Node with the domain of the host name. */
  readonly registersWithDomain: boolean;
  /** True unless time sync is disabled or uses a PTP device. */
  readonly asksTimeServers: boolean;
  /** The boot goes on without time after a timeout. */
  readonly hasTimeSyncTimeout?: boolean;
  /** The config sets search domains, which replace DHCP's even if the list is empty. */
  readonly hasSearchDomains: boolean;
  readonly hasDhcpV6: boolean;
  /** The names of the configured sysctls. */
  readonly sysctls: readonly string[];
  /** The kernel modules that the config loads. */
  readonly modules: readonly string[];
  /** The names of the ExtensionServiceConfig documents. */
  readonly serviceConfigs?: readonly string[];
  /** The paths in `machine.files`. */
  readonly files: readonly string[];
  /** True if `machine.install` has kernel arguments. With `usesImageArguments`, GRUB uses the image's instead. */
  readonly hasInstallArguments: boolean;
  readonly installArguments?: readonly string[];
  readonly usesImageArguments: boolean;
  /** The files that the config adds to /etc, as paths relative to /etc. */
  readonly etcFiles: readonly string[];
  /** Separately mounted user, existing and external volumes that do not set `mount.secure: false`. */
  readonly securedVolumes: readonly string[];
  readonly encrypted: readonly EncryptedVolume[];
  /** containerd's default runtime, if the config chooses one that it does not define itself. */
  readonly defaultRuntime?: string;
  readonly isolatesWorkloads: boolean;
  /** `machine.features` switches off checks of the Talos API. */
  readonly hasLaxApi: boolean;
}

export interface EncryptedVolume {
  /** The document kind. Absent for `machine.systemDiskEncryption`. */
  readonly kind?: string;
  readonly name: string;
  readonly keys: readonly KeyKind[];
  /** True if all keys are TPM keys that are bound to the Secure Boot state, PCR 7. */
  readonly needsSameFirmware?: boolean;
}

const KEY_KINDS = ['static', 'nodeID', 'kms', 'tpm'] as const;
type KeyKind = (typeof KEY_KINDS)[number];

export function effectiveHost(config: ConfigDocuments): EffectiveHost {
  const { legacy, one, all, has } = config;
  const machine = mapAt(legacy, 'machine');
  const time = one('TimeSyncConfig');

  return {
    name: textAt(machine, 'network', 'hostname') || textAt(one('HostnameConfig'), 'hostname') || undefined,
    registersWithDomain: [mapAt(machine, 'kubelet'), one('KubeNodeConfig')].some(
      (part) => part['registerWithFQDN'] === true,
    ),
    asksTimeServers:
      valueAt(machine, 'time', 'disabled') !== true && time['enabled'] !== false && !isRecord(time['ptp']),
    hasTimeSyncTimeout: /[1-9]/.test(textAt(machine, 'time', 'bootTimeout') ?? textAt(time, 'bootTimeout') ?? ''),
    hasSearchDomains:
      listAt(machine, 'network', 'searchDomains').length > 0 ||
      Array.isArray(valueAt(one('ResolverConfig'), 'searchDomains', 'domains')),
    hasDhcpV6:
      has('DHCPv6Config') ||
      listAt(machine, 'network', 'interfaces').some((link) => valueAt(link, 'dhcpOptions', 'ipv6') === true),
    sysctls: Object.keys({ ...mapAt(machine, 'sysctls'), ...mapAt(one('SysctlConfig'), 'params') }),
    modules: [...listAt(machine, 'kernel', 'modules'), ...all('KernelModuleConfig')].flatMap(
      (one) => textAt(one, 'name') ?? [],
    ),
    serviceConfigs: all('ExtensionServiceConfig').flatMap((service) => textAt(service, 'name') ?? []),
    files: listAt(machine, 'files').flatMap((file) => textAt(file, 'path') ?? []),
    hasInstallArguments: listAt(machine, 'install', 'extraKernelArgs').length > 0,
    installArguments: textsAt(machine, 'install', 'extraKernelArgs'),
    usesImageArguments: valueAt(machine, 'install', 'grubUseUKICmdline') === true,
    etcFiles: all('EtcFileConfig').flatMap((file) => textAt(file, 'name') ?? []),
    securedVolumes: ['UserVolumeConfig', 'ExistingVolumeConfig', 'ExternalVolumeConfig']
      .flatMap(all)
      .filter((volume) => volume['volumeType'] !== 'directory' && valueAt(volume, 'mount', 'secure') !== false)
      .flatMap((volume) => textAt(volume, 'name') ?? []),
    encrypted: encryptedVolumes(config),
    defaultRuntime: defaultRuntimeOf(config),
    isolatesWorkloads: one('SecurityProfileConfig')['workloadIsolation'] === true,
    hasLaxApi: ['rbac', 'apidCheckExtKeyUsage'].some((name) => valueAt(machine, 'features', name) === false),
  };
}

export function defaultRuntimeOf({ legacy, all }: ConfigDocuments): string | undefined {
  const files = listAt(legacy, 'machine', 'files').filter((file) => textAt(file, 'path')?.startsWith('/etc/cri/'));
  const toml = [...files, ...all('CRICustomizationConfig')]
    .map((fragment) => textAt(fragment, 'content') ?? '')
    .join('\n')
    .replaceAll(/^\s*#.*/gm, '');
  const name = [...toml.matchAll(/\bdefault_runtime_name["']?\s*=\s*["']([\w-]+)/g)].at(-1)?.[1];

  return name === undefined || new RegExp(`runtimes\\.["']?${name}["']?[\\].]`).test(toml) ? undefined : name;
}

const VOLUME_PREFIXES: Readonly<Record<string, string>> = {
  UserVolumeConfig: 'u-',
  RawVolumeConfig: 'r-',
  SwapVolumeConfig: 's-',
};

/** The volumes that have a TPM key. */
export function sealedVolumes(config: ConfigDocuments): readonly { id: string; name: string; hasOtherKey: boolean }[] {
  return encryptedVolumes(config)
    .filter(({ keys }) => keys.includes('tpm'))
    .map(({ kind = '', name, keys }) => ({
      id: `${VOLUME_PREFIXES[kind] ?? ''}${name}`,
      name,
      hasOtherKey: keys.some((key) => key !== 'tpm'),
    }));
}

function encryptedVolumes({ legacy, all }: ConfigDocuments): readonly EncryptedVolume[] {
  const older = Object.entries(mapAt(legacy, 'machine', 'systemDiskEncryption')).map(([name, encryption]) => ({
    name: name.toUpperCase(),
    ...keysOf(encryption),
  }));
  const documents = ['VolumeConfig', 'UserVolumeConfig', 'RawVolumeConfig', 'SwapVolumeConfig'].flatMap((kind) =>
    all(kind).map((volume) => ({ kind, name: textAt(volume, 'name') ?? '', ...keysOf(volume['encryption']) })),
  );

  return [...older, ...documents].filter(({ keys }) => keys.length > 0);
}

function keysOf(encryption: unknown): Pick<EncryptedVolume, 'keys' | 'needsSameFirmware'> {
  const keys = listAt(encryption, 'keys');
  // PCR 7 is the default only without `options` (machinery `EncryptionKeyTPM.PCRs`).
  const isBound = (tpm: unknown): boolean =>
    isRecord(tpm) && (!isRecord(tpm['options']) || listAt(tpm, 'options', 'pcrs').includes(7));

  return {
    keys: keys.flatMap((key) => KEY_KINDS.filter((kind) => isRecord(valueAt(key, kind)))),
    needsSameFirmware: keys.every((key) => isBound(valueAt(key, 'tpm'))),
  };
}
