/** Looks up hardware profiles, and suggests profiles from a machine's inventory. */
import { nearest } from '../nearest.ts';
import { isAtLeastMinor } from '../version.ts';
import { BOARD_PROFILES, guessBoard } from './boards.ts';
import { GUEST_AND_STORAGE_PROFILES } from './guests-and-storage.ts';
import { MACHINE_PROFILES } from './machines.ts';
import type { Detection, HardwareProfile, KernelModule, PciPattern } from './profile.ts';

export const HARDWARE: readonly HardwareProfile[] = [
  ...MACHINE_PROFILES,
  ...GUEST_AND_STORAGE_PROFILES,
  ...BOARD_PROFILES,
];

const BY_NAME: ReadonlyMap<string, HardwareProfile> = new Map(HARDWARE.map((profile) => [profile.name, profile]));

export type HardwareLookup =
  | { readonly kind: 'exact'; readonly profile: HardwareProfile }
  | { readonly kind: 'unknown'; readonly name: string; readonly nearest?: string };

/** Matches exact names only. */
export function findHardware(name: string): HardwareLookup {
  const profile = BY_NAME.get(name);
  if (profile !== undefined) return { kind: 'exact', profile };
  const guess = guessBoard(name) ?? nearest(name, BY_NAME.keys()) ?? guessProfile(name);
  return guess === undefined ? { kind: 'unknown', name } : { kind: 'unknown', name, nearest: guess };
}

/** Guesses a profile from one of its extensions (`i915`), a chip number (`rtl8125`), or a word in its title (`Radeon`, `Proxmox`). */
function guessProfile(word: string): string | undefined {
  const written = word.toLowerCase();
  const withExtension = HARDWARE.filter(({ extensions }) => extensions.includes(written)).toSorted(
    (left, right) => left.extensions.length - right.extensions.length,
  );
  const byTitle = HARDWARE.filter(({ title }) => {
    const words = title.toLowerCase().split(/[^a-z0-9]+/);
    const numbers = words.filter((part) => /^\d{4,}$/.test(part));
    return words.includes(written) || numbers.some((number) => written.includes(number));
  });

  return [...withExtension, ...byTitle][0]?.name;
}

/** The modules that the profile needs under `machine.kernel.modules` on that Talos. */
export function modulesOf(profile: HardwareProfile, talos: string): readonly KernelModule[] {
  return [...(profile.modules ?? []), ...(legacyRequirements(profile, talos)?.modules ?? [])];
}

export function sysctlsOf(profile: HardwareProfile, talos: string): Readonly<Record<string, string>> {
  return { ...profile.sysctls, ...legacyRequirements(profile, talos)?.sysctls };
}

function legacyRequirements({ older }: HardwareProfile, talos: string): HardwareProfile['older'] {
  return older === undefined || isAtLeastMinor(talos, older.before) ? undefined : older;
}

/** Facts about a machine from Talos' hardware resources; see `Processors`, `SystemInformations`, `PCIDevices`. */
export interface MachineInventory {
  readonly cpuManufacturer?: string;
  readonly machineManufacturer?: string;
  readonly pci: readonly PciDevice[];
}

/** Lower-case hexadecimal without `0x`; `classId` is class and subclass (`0300`). */
export interface PciDevice {
  readonly vendorId: string;
  readonly productId: string;
  readonly classId: string;
}

/**
 * Returns the profiles that match the machine, preferring specific ones (`amd-strix-halo` over `amd-gpu`). Microcode is omitted for VMs,
 * because the hypervisor loads it.
 */
export function suggestHardware(inventory: MachineInventory): readonly HardwareProfile[] {
  const guests = GUEST_AND_STORAGE_PROFILES.filter(
    ({ detect }) => detect !== undefined && matchesInventory(detect, inventory),
  );
  const machines = MACHINE_PROFILES.filter(
    ({ detect, group }) =>
      detect !== undefined && (group !== 'cpu' || guests.length === 0) && matchesInventory(detect, inventory),
  );
  const covered = machines.filter(
    (profile) => !machines.some((other) => other !== profile && isMoreSpecific(other, profile, inventory)),
  );

  return [...covered, ...guests];
}

function matchesInventory(detect: Detection, inventory: MachineInventory): boolean {
  if (detect.cpu !== undefined) return matchesManufacturer(inventory.cpuManufacturer, detect.cpu);
  if (detect.machine !== undefined) return matchesManufacturer(inventory.machineManufacturer, detect.machine);
  return (detect.pci ?? []).some((pattern) => inventory.pci.some((device) => matchesPciDevice(pattern, device)));
}

/** AMD has two spellings: `Advanced Micro Devices, Inc.` in SMBIOS, and `AuthenticAMD` in CPUID. */
function matchesManufacturer(reported: string | undefined, maker: string): boolean {
  if (reported === undefined) return false;
  return reported.includes(maker) || (maker === 'AMD' && reported.includes('Advanced Micro Devices'));
}

function matchesPciDevice(pattern: PciPattern, device: PciDevice): boolean {
  if (pattern.vendor !== device.vendorId) return false;
  if (pattern.products !== undefined && !pattern.products.includes(device.productId)) return false;
  const [first, last] = pattern.productRange ?? [device.productId, device.productId];
  if (device.productId < first || device.productId > last) return false;
  return pattern.classes === undefined || pattern.classes.includes(device.classId);
}

/** True if both profiles match the same device, but only `other` matches by product id. */
function isMoreSpecific(other: HardwareProfile, profile: HardwareProfile, inventory: MachineInventory): boolean {
  const general = profile.detect?.pci?.filter(({ products }) => products === undefined) ?? [];
  const particular = other.detect?.pci?.filter(({ products }) => products !== undefined) ?? [];

  return inventory.pci.some(
    (device) =>
      general.some((pattern) => matchesPciDevice(pattern, device)) &&
      particular.some((pattern) => matchesPciDevice(pattern, device)),
  );
}
