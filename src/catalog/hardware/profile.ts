/** A hardware profile: one name for a piece of hardware, with everything that Talos needs for it. */
import type { Probe } from '../probes/probe.ts';

export type HardwareGroup = 'cpu' | 'gpu' | 'nic' | 'accelerator' | 'media' | 'guest' | 'storage' | 'board' | 'feature';

export interface HardwareProfile {
  /** As written under `hardware:`. */
  readonly name: string;
  readonly group: HardwareGroup;
  readonly title: string;
  /** Short extension names. Empty if none is needed or none exists. */
  readonly extensions: readonly string[];
  readonly kernelArgs?: readonly string[];
  /** Entries for `machine.kernel.modules`. */
  readonly modules?: readonly KernelModule[];
  readonly sysctls?: Readonly<Record<string, string>>;
  /** Extra requirements on Talos versions older than `before`. */
  readonly older?: {
    readonly before: string;
    readonly sysctls?: Readonly<Record<string, string>>;
    readonly modules?: readonly KernelModule[];
  };
  /** The schematic overlay with the board's boot files. */
  readonly overlay?: { readonly image: string; readonly name: string };
  /** The first Talos minor that supports the hardware. */
  readonly since?: string;
  readonly arch?: 'amd64' | 'arm64';
  readonly detect?: Detection;
  /** Extra checks after boot. Checks for extensions, services, modules, kernel arguments and sysctls are generated automatically. */
  readonly checks?: readonly Probe[];
  readonly notes?: readonly string[];
  /** Other software that must run in the cluster. */
  readonly inCluster?: string;
  /** URL of the profile's source. */
  readonly source: string;
}

export interface KernelModule {
  readonly name: string;
  readonly parameters?: readonly string[];
}

/** Patterns that identify the hardware in Talos' resources. Product ids are hints; vendor and class decide. */
export interface Detection {
  /** Part of `Processors.manufacturer`. */
  readonly cpu?: string;
  /** Part of `SystemInformations.manufacturer`. */
  readonly machine?: string;
  readonly pci?: readonly PciPattern[];
}

/** Lower-case hexadecimal without `0x`. */
export interface PciPattern {
  readonly vendor: string;
  readonly products?: readonly string[];
  /** The first and last product id, for a vendor whose ids rise with each generation. */
  readonly productRange?: readonly [first: string, last: string];
  /** Class and subclass: `0300`. */
  readonly classes?: readonly string[];
}
