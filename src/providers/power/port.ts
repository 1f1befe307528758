/**
 * The port to whatever powers one machine: a BMC, a plug, a hypervisor, a program. A method has only the calls that its device can do, and
 * each just sends its order. `control.ts` combines the methods of a node, compares the machine's identity and reads every action back.
 */
import type { IchorErrorCode } from '../../base/errors.ts';
import type { DeviceKind } from '../../spec/power.ts';

export type MethodName = DeviceKind | 'proxmox' | 'command' | 'wol' | 'netboot';

/** `cd` is virtual media, and `bios` the firmware's setup. */
export type BootSource = 'disk' | 'pxe' | 'http' | 'usb' | 'cd' | 'bios';

export interface BootChoice {
  readonly source: BootSource;
  /** Of the ISO for `cd`; of the boot file for `http`, where DHCP does not name it. */
  readonly url?: string | undefined;
}

/** Every failure is an `IchorError` without a secret. */
export interface PowerMethod {
  readonly name: MethodName;
  readonly read?: (signal: AbortSignal) => Promise<PowerReading>;
  readonly on?: Order | undefined;
  /** Cuts the power. */
  readonly off?: Order | undefined;
  /** Presses the power button, which makes Talos shut down. */
  readonly shutDown?: Order;
  /** Only plugs have it. */
  readonly outlet?: {
    readonly restore: Order;
    /** The plug itself switches on again, also if Ichor is killed or loses its network meanwhile. */
    cycle(offMs: number, signal: AbortSignal): Promise<void>;
  };
  readonly boot?: BootControl | undefined;
}

type Order = (signal: AbortSignal) => Promise<void>;

/** Chooses the source of the next start through the firmware, once. */
export interface BootControl {
  readonly sources: readonly BootSource[];
  /** `read` shows the choice as `nextBoot`. */
  readonly isReadBack: boolean;
  /** A reboot by the operating system may not use the choice. */
  readonly needsPowerOff?: true;
  readonly set?: (choice: BootChoice, signal: AbortSignal) => Promise<void>;
  readonly clear?: Order;
  readonly insert?: (url: string, signal: AbortSignal) => Promise<void>;
  readonly eject?: Order;
}

export type PowerState = 'on' | 'off' | 'unknown';

export interface PowerReading {
  readonly state: PowerState;
  /** What else the device says: `outlet on, 41 W`. */
  readonly detail?: string;
  /** The Proxmox host that has the VM now. */
  readonly host?: string;
  /** The outlet is off. */
  readonly isCut?: true;
  /** Absent where the device cannot tell which machine it controls. */
  readonly machine?: ControlledMachine;
  readonly nextBoot?: BootSource;
  /** The boot sources that this device offers, if it lists them. A report has them as its own `boots`. */
  readonly boots?: readonly BootSource[];
}

/** In lower case, but for the serial number. */
export interface ControlledMachine {
  readonly uuid?: string;
  readonly serial?: string;
  /** Some of its network cards. */
  readonly macs?: readonly string[];
  /** The file names this very system, or Ichor has created it. */
  readonly isPinned?: true;
}

export type PowerVerb = 'on' | 'off' | 'shutDown';

/** What one method can do at present, and what it says. Plain data. */
export interface MethodReport {
  readonly method: MethodName;
  readonly can: readonly PowerVerb[];
  readonly boots: readonly BootSource[];
  readonly reading?: PowerReading;
  readonly failure?: { readonly code: IchorErrorCode; readonly message: string; readonly hint?: string };
}

export interface PowerReport {
  /** The preferred one first. Empty: only a person can switch the machine. */
  readonly methods: readonly MethodReport[];
  /** How often the boot server has served the machine a wiping boot. */
  readonly wipes: number;
}

/** `ichor serve netboot`, as far as one machine is concerned. */
export interface BootServer {
  /** Holds for one boot, and ends by itself after `forMs`. False, and nothing is ordered, when no server takes it. */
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

/** By the first method that knows. */
export function powerStateOf({ methods }: Pick<PowerReport, 'methods'>): { state: PowerState; by?: MethodName } {
  const known = methods.find(({ reading }) => reading !== undefined && reading.state !== 'unknown');
  return known?.reading === undefined ? { state: 'unknown' } : { state: known.reading.state, by: known.method };
}
