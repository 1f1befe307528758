/** Simulates power, firmware and kernel: the boot up to the point where machined reads a config, and the power-off. */
import { compareVersions } from '../../catalog/version.ts';
import type { BootImage, BootSource, InitialAddress } from '../definition.ts';
import { parseTalosVersion, skipsKexecOnArm } from '../versions.ts';
import { releaseSharedAddress } from '../cluster/kube-vip.ts';
import { setApiServer, withoutKubelet, withoutVips } from '../cluster/kubernetes.ts';
import { memberOf, updateMember } from '../cluster/etcd.ts';
import { acquireConfig, argumentOf } from './acquire.ts';
import { activateConfig } from './boot.ts';
import { presentDisks } from './disk-selector.ts';
import { metaOfMedium } from './meta-network.ts';
import { startBaseService } from './services.ts';
import type { Machine } from './state.ts';
import { FALLBACK_KEY, refreshStatus } from './status.ts';
import { storedConfigError } from './validate.ts';
import { isStateLocked } from './volumes.ts';
import { wipeSystemDisk } from './wipe.ts';
import {
  clusterOf,
  drawUuid,
  emit,
  endRun,
  logLine,
  machineOf,
  runOf,
  startJob,
  updateCluster,
  updateMachine,
  updateRun,
  type Turn,
} from './turn.ts';
import { swapDiskNames } from './disk-names.ts';
import { isHaltRemoved } from '../../catalog/boot.ts';
import { menuOf, panics } from './boot-loader.ts';
import { hasGrub, hasSystemdBoot, slotOf } from './grub.ts';
import { storedLog } from './stored-log.ts';

export function powerOn(turn: Turn): void {
  if (machineOf(turn).power) return;
  updateMachine(turn, { power: true });
  startJob(turn, 'kernel', turn.latencies.firmware + turn.latencies.kernel);
}

/** Cuts the power without an orderly shutdown. */
export function powerOff(turn: Turn): void {
  goDown(turn);
  updateMachine(turn, { power: false, jobs: {}, asksNetwork: undefined });
}

/** Reboots the machine, through the firmware or directly by kexec. */
export function restartMachine(turn: Turn, isKexec: boolean): void {
  const isPrepared = isKexec && canKexec(turn);
  goDown(turn);
  // The firmware follows its boot order, whereas a kexec starts the installed system.
  if (isPrepared) startJob(turn, 'kexec-kernel', turn.latencies.kernel);
  else startJob(turn, 'kernel', turn.latencies.firmware + turn.latencies.kernel);
}

/** machined loads the disk's active kernel for kexec, and writes a log line (KexecPrepare). */
export function prepareKexec(turn: Turn): void {
  const { installation } = machineOf(turn);
  if (installation === undefined || !canKexec(turn)) return;

  const folder = `/boot/${slotOf(installation.current)}`;
  const kernel = hasGrub(machineOf(turn))
    ? `kernel="${folder}/vmlinuz" initrd="${folder}/initramfs.xz"`
    : 'with kernel and initrd extracted from uki,';
  logLine(turn, `prepared kexec environment ${kernel} cmdline="talos.platform=metal"`);
}

function canKexec(turn: Turn): boolean {
  const { definition, run } = machineOf(turn);
  const isSkipped = definition.arch === 'arm64' && run !== undefined && skipsKexecOnArm(run.version);
  const isRefused =
    run?.sequence?.options.powerCycle === true || run?.config?.facts.sysctls['kernel.kexec_load_disabled'] === '1';
  return definition.canKexec !== false && definition.hasSecureBoot !== true && !isSkipped && !isRefused;
}

/** Marks the machine as down in its cluster, and discards its runtime state. */
function goDown(turn: Turn): void {
  markDownInCluster(turn);
  const { installation } = machineOf(turn);
  const log = storedLog(machineOf(turn)) ?? [];
  if (installation !== undefined && log.length > 0) updateMachine(turn, { installation: { ...installation, log } });
  if (machineOf(turn).run !== undefined) endRun(turn);
}

/**
 * Marks this machine's etcd, API server and kubelet as down. An orderly shutdown releases the VIP before it stops etcd; otherwise the VIP
 * stays blocked until its lease expires.
 */
export function markDownInCluster(turn: Turn, vipLeaseMs: number = turn.latencies.vipLease): void {
  const cluster = clusterOf(turn);
  if (cluster === undefined) return;

  const member = memberOf(cluster.etcd, turn.name);
  const etcd = member === undefined ? cluster.etcd : updateMember(cluster.etcd, member.id, { isUp: false });
  const kubernetes = withoutKubelet(setApiServer(cluster.kubernetes, turn.name, undefined), turn.name, turn.now);
  const released = releaseSharedAddress(kubernetes, turn.name, turn.now, vipLeaseMs === 0);
  updateCluster(turn, { ...cluster, etcd, kubernetes: withoutVips(released, turn.name, turn.now + vipLeaseMs) });
}

/** Boots from the first available source in the boot order. */
export function bootKernel(turn: Turn): void {
  const { nextBoot, definition } = machineOf(turn);
  const first = nextBoot?.source;
  readMenu(turn);
  if (nextBoot !== undefined) updateMachine(turn, { nextBoot: undefined });
  if (first !== 'setup')
    bootInOrder(turn, first === undefined ? definition.bootOrder : [first, ...definition.bootOrder]);
}

/** Restarts the machine, and chooses the image that is not the default in the boot menu. The default stays. */
export function bootPrevious(turn: Turn): void {
  const { installation } = machineOf(turn);
  if (installation?.previous === undefined) return;
  powerOff(turn);
  updateMachine(turn, { power: true });
  readMenu(turn);
  boot(turn, { source: 'disk', image: installation.previous });
}

function readMenu(turn: Turn): void {
  const { installation } = machineOf(turn);
  if (installation !== undefined && hasSystemdBoot(machineOf(turn)))
    updateMachine(turn, { installation: { ...installation, menu: menuOf(installation) } });
}

export function bootInstalled(turn: Turn): void {
  const choice = bootChoice(machineOf(turn), ['disk']);
  if (choice === undefined) bootInOrder(turn, machineOf(turn).definition.bootOrder);
  else boot(turn, { ...choice, isKexec: true });
}

/** The image, command line and lease that a network boot produced. */
export interface ServedBoot {
  readonly talos: string;
  readonly schematic: string;
  /** If absent, the image's built-in command line applies. */
  readonly commandLine?: readonly string[];
  readonly lease: Pick<InitialAddress, 'ip' | 'prefix' | 'gateway'>;
}

export function finishNetworkBoot(turn: Turn, served: ServedBoot | undefined): void {
  const { asksNetwork, leases, definition } = machineOf(turn);
  updateMachine(turn, { asksNetwork: undefined });

  // Only a signed image has its command line built in. Any other comes by iPXE, which is unsigned.
  if (served === undefined || (definition.hasSecureBoot === true && served.commandLine !== undefined)) {
    bootInOrder(turn, asksNetwork?.otherwise ?? []);
    return;
  }

  const { talos, schematic, commandLine, lease } = served;
  updateMachine(turn, { leases: leases.map((one) => (one.kind === 'dhcp' ? { ...one, ...lease } : one)) });
  const image = { talos, schematic, ...turn.world.images[schematic] };
  boot(turn, { source: 'media', image, ...(commandLine !== undefined && { commandLine }) });
}

interface BootChoice {
  readonly source: 'disk' | 'media';
  readonly image: BootImage;
  readonly commandLine?: readonly string[];
  readonly isKexec?: true;
}

/** Boots from the first available source. If there is none, firmware with network boot enabled tries again. */
function bootInOrder(turn: Turn, order: readonly BootSource[]): void {
  const at = order.indexOf('network');
  const choice = bootChoice(machineOf(turn), at < 0 ? order : order.slice(0, at));
  if (choice !== undefined) boot(turn, choice);
  else if (at >= 0) updateMachine(turn, { asksNetwork: { otherwise: order.slice(at + 1) } });
  else if (machineOf(turn).definition.bootOrder.includes('network')) startJob(turn, 'kernel', turn.latencies.firmware);
}

function boot(turn: Turn, choice: BootChoice): void {
  if (panics(choice.image) || isRefusedByFirmware(machineOf(turn), choice.image)) return;

  const { nextLease } = machineOf(turn);
  if (nextLease !== undefined) {
    updateMachine(turn, {
      leases: machineOf(turn).leases.map((lease) => (lease.kind === 'dhcp' ? { ...lease, ip: nextLease } : lease)),
    });
  }

  if (machineOf(turn).swapsDiskNames === true) swapDiskNames(turn);
  loadFallback(turn);

  // A medium's META values apply only if no disk has a META partition. The installer then persists them.
  const { installation, definition } = machineOf(turn);
  if (installation === undefined)
    updateMachine(turn, { meta: { ...definition.meta, ...metaOfMedium(choice.image.meta, choice.commandLine) } });
  const machine = machineOf(turn);
  const version = parseTalosVersion(choice.image.talos);
  updateMachine(turn, { boots: machine.boots + 1 });
  const bootId = drawUuid(turn, 'boot');
  updateMachine(turn, {
    run: {
      bootId,
      startedAt: turn.now,
      source: choice.source,
      image: choice.image,
      ...(choice.commandLine !== undefined && { commandLine: choice.commandLine }),
      ...(choice.source === 'disk' && choice.isKexec !== true && hasGrub(machine) && { isStartedByGrub: true }),
      version,
      api: { kind: 'down' },
      apiGeneration: 0,
      stage: 'booting',
      unmet: [],
      ready: false,
      services: {},
      events: [],
      etcd: 'absent',
      etcdDirectory: machine.installation?.etcd !== undefined,
      kubelet: 'down',
      hasRegistered: false,
      staticPods: {},
      following: {},
      isBootstrapping: false,
      images: [],
      log: [],
      hadVip: false,
      volumes: {},
      sequence: { name: 'initialize', options: {} },
    },
  });
  emit(turn, { kind: 'sequence', sequence: 'initialize', action: 'start' });
  emit(turn, { kind: 'phase', phase: 'machined', action: 'start' });
  emit(turn, { kind: 'phase', phase: 'machined', action: 'stop' });
  emit(turn, { kind: 'phase', phase: 'config', action: 'start' });
  for (const id of ['machined', 'containerd', 'udevd', 'syslogd', 'auditd', 'dashboard']) startBaseService(turn, id);

  // The API never starts if Talos halts or the command line requests a wipe.
  if (argumentOf(choice.commandLine ?? [], 'talos.experimental.wipe') === 'system')
    startJob(turn, 'wipe-boot', turn.latencies.wipe);
  else if (!haltsIfInstalled(machine, choice)) acquireConfig(turn);

  refreshStatus(turn);
}

/** The machine then waits at the firmware's error message. The installer has replaced the boot loader too, so no menu is left. */
function isRefusedByFirmware({ definition }: Machine, { isSigned }: BootImage): boolean {
  return definition.hasSecureBoot === true && isSigned === false;
}

/** machined reads META at startup, and only then sees the fallback marker that an installer wrote. */
function loadFallback(turn: Turn): void {
  const { installation, meta } = machineOf(turn);
  if (installation?.isUnbooted !== true) return;
  const { isUnbooted: _, fallback = 'A', ...rest } = installation;
  updateMachine(turn, { installation: rest, meta: { ...meta, [FALLBACK_KEY]: fallback } });
}

/** With `talos.halt_if_installed`, Talos stops before reading a config if it is installed but booted from another medium. */
function haltsIfInstalled(
  { installation, definition, missingDisks }: Machine,
  { source, image, commandLine = image.kernelArgs }: BootChoice,
): boolean {
  const hasHaltArgument =
    commandLine?.some((argument) => /^talos\.halt_if_installed=(?:1|true)$/.test(argument)) === true;
  // Every ISO sets `talos.halt_if_installed`, unless its schematic removes that argument.
  const isIso = image === definition.media && definition.platform !== 'container' && !isHaltRemoved(commandLine ?? []);
  const isInstalled = installation !== undefined && !missingDisks.includes(installation.disk);
  return isInstalled && source === 'media' && (hasHaltArgument || isIso);
}

/** Talos wipes the system disk, if there is one, and reboots through the firmware (ResetSystemDiskPartitions). */
export function wipeAndRestart(turn: Turn): void {
  wipeSystemDisk(turn);
  restartMachine(turn, false);
}

/** Loads the config from the STATE partition. */
export function loadStoredConfig(turn: Turn): void {
  const config = machineOf(turn).installation?.config;
  if (config === undefined || isStateLocked(machineOf(turn))) return;

  const { version } = runOf(turn);
  // Only an older Talos can refuse what was accepted and stored.
  const isOlder = compareVersions(version.text, machineOf(turn).installation?.previous?.talos ?? version.text) < 0;
  const error = isOlder ? storedConfigError(config, version) : undefined;
  if (error === undefined) activateConfig(turn, config);
  else emit(turn, { kind: 'config-error', error: `failed to load config from STATE: ${error}`, phase: 'load' });
}

export function enterMaintenance(turn: Turn): void {
  updateRun(turn, { stage: 'maintenance', api: { kind: 'maintenance' }, apiGeneration: 1 });
  startBaseService(turn, 'apid');
  emit(turn, { kind: 'task', task: 'runningMaintenance', action: 'start' });
  refreshStatus(turn);
}

function bootChoice(machine: Machine, order: readonly BootSource[]): BootChoice | undefined {
  const { installation, definition } = machine;
  const isUnplugged = definition.disks.some(
    ({ name, holds }) => holds?.kind === 'iso' && machine.missingDisks.includes(name),
  );

  for (const source of order) {
    if (source === 'media' && definition.media !== undefined && !isUnplugged)
      return { source, image: definition.media };
    const isPresent =
      installation !== undefined && presentDisks(machine).some((disk) => disk.name === installation.disk);
    if (source === 'disk' && installation !== undefined && isPresent) return { source, image: installation.current };
  }

  return undefined;
}
