/**
 * The interface to whatever powers one machine: a BMC, plug, hypervisor or program. A method implements only the calls that its device
 * supports, and each just sends a command. `control.ts` combines a node's methods, verifies the machine's identity and reads every action
 * back.
 */
import type { IchorErrorCode } from '../../base/errors.ts';
import type { DeviceKind } from '../../spec/power.ts';

export type MethodName = DeviceKind | 'proxmox' | 'command' | 'wol' | 'netboot';

/** `cd` is virtual media, and `bios` the firmware's setup. */
export type BootSource = 'disk' | 'pxe' | 'http' | 'usb' | 'cd' | 'bios';

export interface BootChoice {
  readonly source: BootSource;
  /** The ISO's URL for `cd`. For `http`, the boot file's URL if DHCP does not supply it. */
  readonly url?: string;
}

/** Every failure is an `IchorError` without a secret. */
export interface PowerMethod {
  readonly name: MethodName;
  readonly read?: (signal: AbortSignal) => Promise<PowerReading>;
  readonly on?: DeviceCommand;
  /** Cuts the power. */
  readonly off?: DeviceCommand;
  /** Presses the power button, which makes Talos shut down. */
  readonly shutDown?: DeviceCommand;
  /** Outlet control, for plugs only. */
  readonly outlet?: {
    readonly restore: DeviceCommand;
    /** The plug's own timer restores power, even if Ichor is killed or loses its network meanwhile. */
    cycle(offMs: number, signal: AbortSignal): Promise<void>;
  };
  readonly boot?: BootControl;
}

type DeviceCommand = (signal: AbortSignal) => Promise<void>;

/** Sets a one-time boot source in the firmware. */
export interface BootControl {
  readonly sources: readonly BootSource[];
  /** True if `read` reports the chosen boot source as `nextBoot`. */
  readonly isReadBack: boolean;
  /** True if a warm reboot might ignore the boot override. */
  readonly needsPowerOff?: true;
  readonly set?: (choice: BootChoice, signal: AbortSignal) => Promise<void>;
  readonly clear?: DeviceCommand;
  readonly insert?: (url: string, signal: AbortSignal) => Promise<void>;
  readonly eject?: DeviceCommand;
}

export type PowerState = 'on' | 'off' | 'unknown';

export interface PowerReading {
  readonly state: PowerState;
  /** Additional status from the device: `outlet on, 41 W`. */
  readonly detail?: string;
  /** The Proxmox host that has the VM now. */
  readonly host?: string;
  /** The outlet is off. */
  readonly isCut?: true;
  /** Absent if the device cannot identify the machine that it controls. */
  readonly machine?: ControlledMachine;
  readonly nextBoot?: BootSource;
  /** The boot sources that this device offers, if it lists them. Reports expose these in their `boots` field. */
  readonly boots?: readonly BootSource[];
}

/** The machine's identifiers, in lower case except for the serial number. */
export interface ControlledMachine {
  readonly uuid?: string;
  readonly serial?: string;
  /** MAC addresses; the list may be incomplete. */
  readonly macs?: readonly string[];
  /** True if the cluster file pins this exact system, or Ichor created the machine. */
  readonly isPinned?: true;
}

export type PowerVerb = 'on' | 'off' | 'shutDown';

/** One method's current capabilities and reading, as plain data. */
export interface MethodReport {
  readonly method: MethodName;
  /** The power actions that this method can perform now. */
  readonly can: readonly PowerVerb[];
  /** The boot sources that this method can select. */
  readonly boots: readonly BootSource[];
  readonly reading?: PowerReading;
  readonly failure?: { readonly code: IchorErrorCode; readonly message: string; readonly hint?: string };
}

export interface PowerReport {
  /** The methods in order of preference. Empty if the machine can only be switched by hand. */
  readonly methods: readonly MethodReport[];
  /** The number of times that the boot server has served this machine the image that wipes its disk. */
  readonly wipes: number;
}

/** Controls what `ichor serve netboot` serves to one machine. */
export interface BootServer {
  /** Orders one boot; the order expires after `forMs`. Resolves with false if no server accepts it. */
  order(boot: 'talos' | 'wipe' | 'disk', forMs: number, signal: AbortSignal): Promise<boolean>;
  withdraw(): Promise<void>;
  read(): Promise<{ readonly order: 'talos' | 'wipe' | 'disk' | undefined; readonly wipes: number }>;
}

export const METHOD_TITLES: Readonly<Record<MethodName, string>> = {
  proxmox: 'Proxmox',
  redfish: 'Redfish',
  ipmi: 'IPMI',
  amt: 'Intel AMT',
  pikvm: 'PiKVM',
  command: 'your command',
  wol: 'Wake-on-LAN',
  shelly: 'Shelly',
  tasmota: 'Tasmota',
  netboot: 'the boot server',
};

/** Says how a machine is switched, as in "via the Shelly plug". `title` is one of `METHOD_TITLES`, or "hand". */
export function viaMethod(title: string): string {
  if (title === 'hand') return 'by hand';
  return title === METHOD_TITLES.shelly || title === METHOD_TITLES.tasmota ? `via the ${title} plug` : `via ${title}`;
}

/** The power state according to the first method that reports one. */
export function powerStateOf({ methods }: Pick<PowerReport, 'methods'>): { state: PowerState; by?: MethodName } {
  const known = methods.find(({ reading }) => reading !== undefined && reading.state !== 'unknown');
  return known?.reading === undefined ? { state: 'unknown' } : { state: known.reading.state, by: known.method };
}
