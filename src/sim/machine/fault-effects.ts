/** The effect of a fault on a machine itself. */
import type { MachineFault } from '../faults.ts';
import { dropsWipedPartitions, parseTalosVersion, type TalosVersion } from '../versions.ts';
import { recreateContainer } from './container.ts';
import { corruptMember, resizeDatabase } from './etcd-quota.ts';
import { powerOff, restartMachine, bootPrevious } from './power.ts';
import { machineOf, updateMachine, updateRun, type Turn } from './turn.ts';
import type { InjectedVital } from './vitals.ts';
import { wipePartitions, wipeSystemDisk } from './wipe.ts';
import { writeFileOn } from './written-files.ts';

export function applyMachineFault(turn: Turn, fault: MachineFault): void {
  switch (fault.kind) {
    case 'dead':
      return powerOff(turn);
    case 'silent':
      return updateMachine(turn, { isSilent: true });
    case 'heal':
      return heal(turn);
    case 'restart':
      return restartMachine(turn, false);
    case 'wrong-certificate':
      updateMachine(turn, { hasWrongCertificate: true });
      return bumpApiGeneration(turn);
    case 'clock-skew':
      updateMachine(turn, { clockSkewMs: fault.ms });
      return bumpApiGeneration(turn);
    case 'keys-unavailable':
      return updateMachine(turn, { areKeysUnavailable: true });
    case 'config-ignored':
      return updateMachine(turn, { ignoresConfig: true });
    case 'images':
      return loadImages(turn, fault);
    case 'image-missing':
      return updateMachine(turn, { missingImages: [...machineOf(turn).missingImages, fault.image] });
    case 'file':
      return updateMachine(turn, { writtenFiles: writeFileOn(machineOf(turn), fault.path) });
    case 'disk-missing':
      return updateMachine(turn, { missingDisks: [...machineOf(turn).missingDisks, fault.disk] });
    case 'disk-names-swap':
      return updateMachine(turn, { swapsDiskNames: true });
    case 'zero-offsets':
      return updateMachine(turn, { hasZeroOffsets: true });
    case 'install-fails':
      return updateMachine(turn, { installError: fault.message });
    case 'boot-fails':
      return updateMachine(turn, { bootError: { talos: fault.talos, message: fault.message } });
    case 'boot-entry':
      return fault.entry === 'previous' ? bootPrevious(turn) : runResetBootEntry(turn, fault.entry);
    case 'recreate':
      recreateContainer(turn, fault);
      powerOff(turn);
      return;
    case 'etcd-corrupt':
      return corruptMember(turn);
    case 'etcd-size':
      return resizeDatabase(turn, fault.fileBytes, fault.usedBytes);
    case 'time-server-silent':
      return updateMachine(turn, { silentTimeServers: [...(machineOf(turn).silentTimeServers ?? []), fault.server] });
    case 'moved':
      return plugInto(turn, fault);
    case 'address':
      return changeAddress(turn, fault);
    default:
      return addVitalFault(turn, fault);
  }
}

function addVitalFault(turn: Turn, fault: InjectedVital): void {
  updateMachine(turn, { vitalFaults: [...(machineOf(turn).vitalFaults ?? []), { ...fault, since: turn.now }] });
}

function loadImages(turn: Turn, { unusedBytes = 0, pulling }: Extract<MachineFault, { kind: 'images' }>): void {
  updateMachine(turn, { imageLoad: { unusedBytes, pulling, since: turn.now } });
}

function heal(turn: Turn): void {
  forgetInstallError(turn);
  const { ignoresConfig, run } = machineOf(turn);
  if (ignoresConfig === true && run?.config !== undefined)
    updateRun(turn, { config: { ...run.config, facts: turn.read(run.config.text) } });
  updateMachine(turn, {
    isSilent: false,
    hasWrongCertificate: false,
    clockSkewMs: 0,
    missingDisks: [],
    swapsDiskNames: false,
    hasZeroOffsets: false,
    kernelLog: [],
    vitalFaults: undefined,
    bootError: undefined,
    missingImages: [],
    silentTimeServers: [],
    areKeysUnavailable: false,
    ignoresConfig: false,
    imageLoad: undefined,
  });
  bumpApiGeneration(turn);
}

/** Runs a reset entry of the boot menu: the installed system boots, wipes, and reboots (imager.go). */
function runResetBootEntry(turn: Turn, entry: 'reset' | 'reset-maintenance'): void {
  if (entry === 'reset') wipeSystemDisk(turn);
  else wipePartitions(turn, ['EPHEMERAL', 'STATE'], dropsWipedPartitions(installedVersion(turn)));
  restartMachine(turn, false);
  if (!machineOf(turn).power) updateMachine(turn, { power: true });
}

function installedVersion(turn: Turn): TalosVersion {
  return parseTalosVersion(machineOf(turn).installation?.current.talos ?? 'v1.12.0');
}

/** Changes the address of the machine's first DHCP lease. */
function plugInto(turn: Turn, { subnet, gateway, ip }: Extract<MachineFault, { kind: 'moved' }>): void {
  const { leases, surroundings } = machineOf(turn);
  const resolvers = [gateway, ...(surroundings?.resolvers ?? [])];
  updateMachine(turn, {
    surroundings: { vlans: [0], subnets: [{ cidr: subnet, vlan: 0 }], gateways: [gateway], resolvers },
    leases: leases.map((lease, index) => (index === 0 && ip !== undefined ? { ...lease, ip, gateway } : lease)),
  });
  bumpApiGeneration(turn);
}

function changeAddress(turn: Turn, { ip, atOnce }: Extract<MachineFault, { kind: 'address' }>): void {
  if (!atOnce && machineOf(turn).run !== undefined) return updateMachine(turn, { nextLease: ip });
  const { leases } = machineOf(turn);
  const index = leases.findIndex((lease) => lease.kind === 'dhcp');
  updateMachine(turn, { leases: leases.map((lease, position) => (position === index ? { ...lease, ip } : lease)) });
  bumpApiGeneration(turn);
}

function bumpApiGeneration(turn: Turn): void {
  const { run } = machineOf(turn);
  if (run !== undefined) updateRun(turn, { apiGeneration: run.apiGeneration + 1 });
}

function forgetInstallError(turn: Turn): void {
  const { installError: _, ...rest } = machineOf(turn);
  turn.world = { ...turn.world, machines: { ...turn.world.machines, [turn.name]: rest } };
}
