/** Named predicates for the observable differences between Talos releases from 1.11 on. The simulator's version checks belong here. */
import { IchorError } from '../base/errors.ts';
import { compareVersions, isAtLeastMinor } from '../catalog/version.ts';

export interface TalosVersion {
  readonly text: string;
  readonly major: number;
  readonly minor: number;
  readonly patch: number;
}

export function parseTalosVersion(text: string): TalosVersion {
  const match = /^v?(\d+)\.(\d+)(?:\.(\d+))?/.exec(text);
  if (match === null)
    throw new IchorError('invalid-input', `"${text}" is not a version of Talos`, { hint: 'Write it like v1.13.9.' });

  return {
    text: text.startsWith('v') ? text : `v${text}`,
    major: Number(match[1]),
    minor: Number(match[2]),
    patch: Number(match[3] ?? 0),
  };
}

/** Maintenance mode serves the full API, with os:reader permissions. */
export function maintenanceIsFullApi(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.13');
}

/** LifecycleService, ImageService and DebugService exist. */
export function hasLifecycleService(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.13');
}

/** 127.0.0.1 is in the API certificate, and `node: 127.0.0.1` works. */
export function loopbackIsInCertificate(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.13');
}

/** A failed image pull is reported as an error list with one entry (recordings 07). */
export function listsPullErrors(version: TalosVersion): boolean {
  return !isAtLeastMinor(version.text, '1.14');
}

export function requiresTls13(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.13');
}

/** Reboots of arm64 machines go through the firmware. */
export function skipsKexecOnArm(version: TalosVersion): boolean {
  return !isAtLeastMinor(version.text, '1.13');
}

/** A configured node refuses the apply mode REBOOT, and no other apply mode triggers a reboot. */
export function applyNeverReboots(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.14');
}

/** After an apply that reboots, further applies are refused until the next boot. 1.11 accepts them. */
export function refusesApplyBeforeReboot(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.12') && !applyNeverReboots(version);
}

/** An unknown apply mode, such as 99, is rejected. Older versions reboot instead. */
export function refusesUnknownApplyMode(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.14');
}

/** The yaml_spec of a MachineConfig is a YAML string that holds the config. */
export function machineConfigIsWrapped(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.12');
}

/** Network and registry documents such as HostnameConfig are registered. */
export function hasNetworkDocuments(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.12');
}

export function hasBootIdResource(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.14');
}

export function hasApiServiceConfigs(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.13');
}

export function hasImageFactorySchematics(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.14');
}

export function hasUnattendedInstall(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.14');
}

/** `machine.install` is optional. Without it, the node keeps running from memory. */
export function installIsOptional(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.14');
}

/** A worker refuses Bootstrap with Unimplemented. Older versions use FailedPrecondition. */
export function workerRefusesBootstrapAsUnimplemented(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.13');
}

export function nameIsInVersionResource(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.13');
}

/** In maintenance mode, both parse errors and validation errors return InvalidArgument. */
export function maintenanceParseErrorIsInvalidArgument(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.13');
}

/** Copying a missing path fails the call. Older versions report the error inside a message. */
export function copyFailsAsCall(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.14');
}

/** The `options` message of a Watch may be left out. */
export function watchWorksWithoutOptions(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.13');
}

/** GenerateClientConfiguration without any role is refused. */
export function requiresClientRole(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.14');
}

/** A Logs call with an empty namespace fails with InvalidArgument. Older versions use Unknown. */
export function emptyLogNamespaceIsInvalidArgument(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.13');
}

/** The reboot sequence includes a `preShutdown` phase. */
export function hasPreShutdownPhase(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.14');
}

export function knowsRole(version: TalosVersion, role: string): boolean {
  if (role === 'os:meta:writer' || role === 'os:image:verifier') return isAtLeastMinor(version.text, '1.13');
  return ['os:admin', 'os:operator', 'os:reader', 'os:etcd:backup', 'os:impersonator'].includes(role);
}

/** The etcd image that a node runs when its config names none. */
export function defaultEtcdImage(version: TalosVersion): string {
  if (compareVersions(version.text, 'v1.14.9') >= 0) return 'registry.k8s.io/etcd:v3.7.5';
  if (isAtLeastMinor(version.text, '1.14')) return 'registry.k8s.io/etcd:3.7.1';
  if (isAtLeastMinor(version.text, '1.13')) return 'registry.k8s.io/etcd:v3.6.12';
  if (isAtLeastMinor(version.text, '1.12')) return 'registry.k8s.io/etcd:v3.6.11';
  return 'gcr.io/etcd-development/etcd:v3.6.5';
}

/** Time that apid waits for open streams before it releases the port after an apply. */
export function handoverGraceMs(version: TalosVersion): number {
  return isAtLeastMinor(version.text, '1.13') ? 10_000 : 5_000;
}

/** The time from an apply until the secured API first answers, if no stream is open. */
export function handoverMs(version: TalosVersion): number {
  return isAtLeastMinor(version.text, '1.13') ? 300 : 500;
}

/** Whether the API answers during an install. Up to Talos 1.12, the API starts only after the install. */
export function hasApiDuringInstall(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.13');
}

/** The time from process start until the maintenance API answers. */
export function maintenanceStartMs(version: TalosVersion): number {
  return isAtLeastMinor(version.text, '1.13') ? 1_500 : 1_300;
}

/** The time from joining etcd as a learner until promotion to voter. Measured: 46 s before Talos 1.13, 17 s on 1.13, and 3 s on 1.14. */
export function learnerPromotionMs(version: TalosVersion): number {
  if (isAtLeastMinor(version.text, '1.14')) return 3_000;
  return isAtLeastMinor(version.text, '1.13') ? 17_000 : 46_000;
}

/** Whether this version has something that was added in 1.`since` and removed in 1.`until`. */
export function existsIn(version: TalosVersion, since: number, until?: number): boolean {
  return (
    isAtLeastMinor(version.text, `1.${since}`) && (until === undefined || !isAtLeastMinor(version.text, `1.${until}`))
  );
}

/** `preserve` in MachineService.Upgrade skips the etcd lock and health checks, as `force` does in all versions. */
export function preserveSkipsEtcdChecks(version: TalosVersion): boolean {
  const since = version.minor === 12 ? 9 : version.minor === 13 ? 4 : 0;
  return isAtLeastMinor(version.text, '1.12') && version.patch >= since;
}

/** An installer upgrades hosts that are at most two minors older or one newer (machinery/compatibility). */
export function installerSupportsHost(installer: TalosVersion, host: TalosVersion): boolean {
  const ahead = installer.minor - host.minor;
  return installer.major === host.major && ahead <= 2 && ahead >= -1;
}

/** A reset by label deletes the partition, not just its content (siderolabs/talos pull request 12207, before Talos 1.12.0). */
export function dropsWipedPartitions(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.12');
}

/** DiscoveredVolumes include partition offsets, and the device mapper names of encrypted volumes begin with `luks2-`. */
export function hasVolumeOffsets(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.12');
}

/** The file system type of swap volumes is misspelled as `swapi`. */
export function printsSwapi(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.13');
}

/** LifecycleService logs through zap (internal/app/lifecycle/lifecycle.go). */
export function logsLifecycleAsFields(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.14');
}

/** LifecycleService logs its result once the call has ended. If the caller has disconnected, that line lacks the installer's exit code. */
export function logsLifecycleResultLast(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.15') || (version.minor === 14 && version.patch >= 6);
}

/** Controllers manage etcd: they start its service only when the node has a reason to run it, and restart it when its settings change. */
export function hasEtcdControllers(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.15');
}

/** The installer uses different exit codes for different kinds of failure. */
export function hasInstallerExitCodes(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.14');
}

/** Whether the installer of this release knows `grubUseUKICmdline`. */
export function canUseUkiCommandLine(installer: string): boolean {
  return isAtLeastMinor(installer, '1.12');
}

/** Whether the installer of this release takes the image's command line if the config has no `machine.install`. */
export function usesUkiWithoutInstallSection(installer: string): boolean {
  return isAtLeastMinor(installer, '1.14');
}

/** Whether the logs of the services are also written to `/var/log`. */
export function storesLogs(version: TalosVersion): boolean {
  return isAtLeastMinor(version.text, '1.12');
}
