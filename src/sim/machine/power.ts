/** Power, firmware, kernel: everything before machined has read a config, and the end of a run. */
import { compareVersions } from '../../catalog/version.ts';
import type { BootImage, BootSource, InitialAddress } from '../definition.ts';
import { parseTalosVersion, skipsKexecOnArm } from '../versions.ts';
import { withoutShared } from '../cluster/kube-vip.ts';
import { setApiServer, withoutKubelet, withoutVips } from '../cluster/kubernetes.ts';
import { memberOf, updateMember } from '../cluster/etcd.ts';
import { acquireConfig, argumentOf } from './acquire.ts';
import { activateConfig } from './boot.ts';
import { presentDisks } from './disk-selector.ts';
import { findLoadError, placeDocuments } from './load-error.ts';
import { metaOfMedium } from './meta-network.ts';
import { startBaseService } from './services.ts';
import type { Machine } from './state.ts';
import { FALLBACK_KEY, refreshStatus } from './status.ts';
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

export function powerOn(turn: Turn): void {
  if (machineOf(turn).power) return;
  updateMachine(turn, { power: true });
  startJob(turn, 'kernel', turn.latencies.firmware + turn.latencies.kernel);
}

/** As by pulling the plug: there is no notice to anybody. */
export function powerOff(turn: Turn): void {
  goDown(turn);
  updateMachine(turn, { power: false, jobs: {}, asksNetwork: undefined });
}

/** The run ends and another begins: through the firmware, or at once by kexec. */
export function restartMachine(turn: Turn, isKexec: boolean): void {
  const isPrepared = isKexec && canKexec(turn);
  goDown(turn);
  // The firmware goes by its boot order; a kexec starts what is installed.
  if (isPrepared) startJob(turn, 'kexec-kernel', turn.latencies.kernel);
  else startJob(turn, 'kernel', turn.latencies.firmware + turn.latencies.kernel);
}

/** machined loads the kernel that counts on the disk, and says so (KexecPrepare). */
export function prepareKexec(turn: Turn): void {
  const { installation } = machineOf(turn);
  if (installation !== undefined && canKexec(turn))
    logLine(
      turn,
      `prepared kexec environment with kernel and initrd extracted from uki, cmdline="talos.platform=metal"`,
    );
}

function canKexec(turn: Turn): boolean {
  const { definition, run } = machineOf(turn);
  const isSkipped = definition.arch === 'arm64' && run !== undefined && skipsKexecOnArm(run.version);
  const isRefused =
    run?.sequence?.options.powerCycle === true || run?.config?.facts.sysctls['kernel.kexec_load_disabled'] === '1';
  return definition.canKexec !== false && !isSkipped && !isRefused;
}

/** The effects on the other machines when a machine is gone. */
function goDown(turn: Turn): void {
  withdraw(turn);
  if (machineOf(turn).run !== undefined) endRun(turn);
}

/**
 * etcd, API server and kubelet of this machine no longer answer. The VIP is free at once only if it could still be given back, which a
 * machine that goes down in order does before it stops etcd.
 */
export function withdraw(turn: Turn, vipLeaseMs: number = turn.latencies.vipLease): void {
  const cluster = clusterOf(turn);
  if (cluster === undefined) return;
  const member = memberOf(cluster.etcd, turn.name);
  const etcd = member === undefined ? cluster.etcd : updateMember(cluster.etcd, member.id, { isUp: false });
  const kubernetes = withoutKubelet(setApiServer(cluster.kubernetes, turn.name, undefined), turn.name, turn.now);
  const released = withoutShared(kubernetes, turn.name, turn.now, vipLeaseMs === 0);
  updateCluster(turn, { ...cluster, etcd, kubernetes: withoutVips(released, turn.name, turn.now + vipLeaseMs) });
}

/** machined starts from the first in the boot order that there is. */
export function bootKernel(turn: Turn): void {
  const { nextBoot, definition } = machineOf(turn);
  const first = nextBoot?.source;
  if (nextBoot !== undefined) updateMachine(turn, { nextBoot: undefined });
  if (first !== 'setup') bootBy(turn, first === undefined ? definition.bootOrder : [first, ...definition.bootOrder]);
}

export function bootInstalled(turn: Turn): void {
  bootBy(turn, ['disk', ...machineOf(turn).definition.bootOrder]);
}

/** The answer of a boot server: an image with its command line, or nothing that this firmware boots. */
export interface ServedBoot {
  readonly talos: string;
  readonly schematic: string;
  /** Absent: what is built into the image. */
  readonly commandLine?: readonly string[];
  readonly lease: Pick<InitialAddress, 'ip' | 'prefix' | 'gateway'>;
}

export function takeNetworkAnswer(turn: Turn, served: ServedBoot | undefined): void {
  const { asksNetwork, leases } = machineOf(turn);
  updateMachine(turn, { asksNetwork: undefined });
  if (served === undefined) {
    bootBy(turn, asksNetwork?.otherwise ?? []);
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
}

/** The first that there is. Firmware that finds nothing begins again where the network may have something later. */
function bootBy(turn: Turn, order: readonly BootSource[]): void {
  const at = order.indexOf('network');
  const choice = bootChoice(machineOf(turn), at < 0 ? order : order.slice(0, at));
  if (choice !== undefined) boot(turn, choice);
  else if (at >= 0) updateMachine(turn, { asksNetwork: { otherwise: order.slice(at + 1) } });
  else if (machineOf(turn).definition.bootOrder.includes('network')) startJob(turn, 'kernel', turn.latencies.firmware);
}

function boot(turn: Turn, choice: BootChoice): void {
  const { nextLease } = machineOf(turn);
  if (nextLease !== undefined) {
    updateMachine(turn, {
      leases: machineOf(turn).leases.map((lease) => (lease.kind === 'dhcp' ? { ...lease, ip: nextLease } : lease)),
    });
  }
  if (machineOf(turn).swapsDiskNames === true) swapDiskNames(turn);
  loadFallback(turn);
  // A medium's values count only where no disk has a META partition; the installer then writes them to it.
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
  // On a halt nothing of the API ever starts, nor before a wipe that the command line asks for.
  if (argumentOf(choice.commandLine ?? [], 'talos.experimental.wipe') === 'system')
    startJob(turn, 'wipe-boot', turn.latencies.wipe);
  else if (!halts(machine, choice)) acquireConfig(turn);
  refreshStatus(turn);
}

/** machined reads META when it starts, and finds what an installer has written since the last time. */
function loadFallback(turn: Turn): void {
  const { installation, meta } = machineOf(turn);
  if (installation?.isUnbooted !== true) return;
  const { isUnbooted: _, ...rest } = installation;
  updateMachine(turn, { installation: rest, meta: { ...meta, [FALLBACK_KEY]: 'A' } });
}

/** Images for sticks say so: Talos stops before it reads a config when it is installed and was booted from somewhere else. */
function halts(
  { installation, definition }: Machine,
  { source, image, commandLine = image.kernelArgs }: BootChoice,
): boolean {
  const isTold = commandLine?.some((argument) => /^talos\.halt_if_installed=(?:1|true)$/.test(argument)) === true;
  // Every ISO has the argument, unless its schematic removes it.
  const isIso = image === definition.media && definition.platform !== 'container' && !isHaltRemoved(commandLine ?? []);
  return installation !== undefined && source === 'media' && (isTold || isIso);
}

/** Talos wipes the system disk, if there is one, and goes through the firmware once more (ResetSystemDiskPartitions). */
export function wipeAndRestart(turn: Turn): void {
  wipeSystemDisk(turn);
  restartMachine(turn, false);
}

/** The stored config is found on the STATE partition. */
export function loadStoredConfig(turn: Turn): void {
  const config = machineOf(turn).installation?.config;
  if (config === undefined) return;
  const { version } = runOf(turn);
  // Only a Talos that is older than the last one may not know a document.
  const isOlder = compareVersions(version.text, machineOf(turn).installation?.previous?.talos ?? version.text) < 0;
  const error = isOlder ? findLoadError(placeDocuments(config), version) : undefined;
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
  for (const source of order) {
    if (source === 'media' && definition.media !== undefined) return { source, image: definition.media };
    const isPresent =
      installation !== undefined && presentDisks(machine).some((disk) => disk.name === installation.disk);
    if (source === 'disk' && installation !== undefined && isPresent) return { source, image: installation.current };
  }
  return undefined;
}
