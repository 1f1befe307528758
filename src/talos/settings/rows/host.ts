/** The settings of the machine itself: its kernel, files, services, time and logs. */
import { LIVE, REBOOT, RESET, RESTARTS_KUBELET } from '../effect.ts';
import type { Row } from '../row.ts';
import { anyOf, fieldsBelow, matchSettings, type SettingMatcher } from '../setting.ts';

export const MACHINE_TYPE = matchSettings('machine.type');
export const SYSCTLS = matchSettings('machine.sysctls', 'SysctlConfig');
export const KERNEL_MODULES = matchSettings('machine.kernel.modules', 'KernelModuleConfig');
export const MACHINE_FILES = matchSettings('machine.files');
export const ETC_FILES = matchSettings('EtcFileConfig');
export const NFS_MOUNT_FILE = matchSettings('EtcFileConfig/nfsmount.conf');
export const EXTENSION_SERVICES = matchSettings('ExtensionServiceConfig');
export const TAILSCALE_SERVICE = matchSettings('ExtensionServiceConfig/tailscale');
export const UDEV_RULES = matchSettings('machine.udev', 'UdevRulesConfig');
export const TIME = matchSettings('machine.time', 'TimeSyncConfig');
export const WATCHDOG = matchSettings('WatchdogTimerConfig');

/** Kubernetes dropped pod security policies in 1.25, and the two checks of the Talos API are always on. */
export const IGNORED_SINCE_1_12 = matchSettings(
  'cluster.apiServer.disablePodSecurityPolicy',
  'machine.features.rbac',
  'machine.features.apidCheckExtKeyUsage',
);

/** The sysctls with these names. */
export function sysctls(...names: readonly string[]): SettingMatcher {
  return fieldsBelow(matchSettings('machine.sysctls', 'SysctlConfig.params'), ...names);
}

const CONTAINERS = matchSettings('ContainerConfig');
const CLOUD_INIT = matchSettings('VirtualMachineConfig.guest.cloudInit');

export const HOST_ROWS: readonly Row[] = [
  { setting: matchSettings('debug'), effect: LIVE, visibility: 'public' },
  { setting: matchSettings('persist', 'version'), effect: REBOOT, visibility: 'public' },
  { setting: MACHINE_TYPE, effect: RESET, visibility: 'public' },
  { setting: matchSettings('machine.features'), effect: REBOOT, visibility: 'public' },
  { setting: matchSettings('SecurityProfileConfig'), effect: REBOOT, visibility: 'public' },
  // Talos looks at this setting whenever the keys are pressed (v1alpha1_controller.go).
  { setting: matchSettings('SecurityProfileConfig.ignoreCtrlAltDelete'), effect: LIVE },

  { setting: matchSettings('CPUPartitionConfig'), effect: REBOOT, visibility: 'public' },
  { setting: matchSettings('CPUScalingConfig'), effect: LIVE, visibility: 'public' },
  // The kubelet's own reservation is derived from the reserve and from the limit of the pods.
  { setting: matchSettings('WorkloadResourceConfig'), effect: RESTARTS_KUBELET, visibility: 'public' },
  { setting: fieldsBelow(matchSettings('WorkloadResourceConfig'), 'taloscontainers', 'virtualMachines'), effect: LIVE },

  {
    setting: anyOf(SYSCTLS, matchSettings('machine.sysfs', 'SysfsConfig')),
    effect: LIVE,
    memory: 'kernel',
    readBack: 'kernel',
    visibility: 'public',
  },
  // The kernel derives its private IPv6 addresses and its TCP cookies from these. Talos itself does not hide them.
  { setting: sysctls('net.ipv6.conf.*.stable_secret', 'net.ipv4.tcp_fastopen_key'), visibility: 'secret' },
  {
    setting: matchSettings('machine.kernel', 'KernelModuleConfig'),
    effect: LIVE,
    memory: 'module',
    visibility: 'public',
  },
  // A module that is loaded stays until the next boot.
  { setting: KERNEL_MODULES, removal: REBOOT },
  { setting: matchSettings('OOMConfig', 'ZswapConfig', 'PCIDriverRebindConfig'), effect: LIVE, visibility: 'public' },
  { setting: WATCHDOG, effect: LIVE, readBack: 'watchdog', visibility: 'public' },

  // A udev rule can run any command.
  { setting: UDEV_RULES, memory: 'udev', visibility: 'text' },
  { setting: matchSettings('machine.udev'), effect: { before: REBOOT, since: '1.14', after: LIVE } },
  { setting: matchSettings('UdevRulesConfig'), effect: LIVE },

  { setting: MACHINE_FILES, effect: REBOOT, visibility: 'text' },
  { setting: fieldsBelow(MACHINE_FILES, 'path', 'op', 'permissions'), visibility: 'public' },
  { setting: ETC_FILES, effect: LIVE, memory: 'etcFile', visibility: 'text' },
  { setting: fieldsBelow(ETC_FILES, 'mode'), visibility: 'public' },
  { setting: matchSettings('TrustedRootsConfig'), effect: LIVE, memory: 'trustedRoots', visibility: 'text' },

  // Running services keep their original environment.
  { setting: matchSettings('machine.env', 'EnvironmentConfig'), effect: REBOOT, visibility: 'text' },

  // The service that restarts has the document's name, which `effectOf` adds.
  { setting: EXTENSION_SERVICES, effect: { kind: 'restart' }, readBack: 'extensionServices', visibility: 'text' },
  { setting: fieldsBelow(EXTENSION_SERVICES, 'configFiles.mountPath'), visibility: 'public' },

  { setting: CONTAINERS, effect: LIVE, visibility: 'text' },
  {
    setting: fieldsBelow(
      CONTAINERS,
      'image',
      'workingDir',
      'runAs',
      'mounts',
      'security',
      'network',
      'resources',
      'dependsOn',
      'devices',
      'lifecycle',
    ),
    visibility: 'public',
  },
  // The query of a health check may have a token.
  { setting: fieldsBelow(CONTAINERS, 'lifecycle.healthCheck.http.path'), visibility: 'text' },

  {
    setting: matchSettings(
      'VirtualMachineConfig',
      'VirtualMachineProfileConfig',
      'ContentLibraryConfig',
      'StoragePoolConfig',
    ),
    effect: LIVE,
    visibility: 'public',
  },
  { setting: fieldsBelow(CLOUD_INIT, 'metaData', 'networkConfig'), visibility: 'text' },
  { setting: fieldsBelow(CLOUD_INIT, 'userData'), visibility: 'secret' },

  { setting: TIME, effect: LIVE, visibility: 'public' },
  { setting: matchSettings('machine.time.servers', 'TimeSyncConfig.ntp.servers'), readBack: 'timeServers' },

  // A collector may take its token in the URL or in a tag.
  { setting: matchSettings('machine.logging'), effect: LIVE, visibility: 'text' },
  { setting: matchSettings('machine.logging.destinations.format'), visibility: 'public' },
  { setting: matchSettings('KmsgLogConfig'), effect: LIVE, readBack: 'kernelLog', visibility: 'text' },
  { setting: matchSettings('EventSinkConfig'), effect: LIVE, visibility: 'public' },
];
