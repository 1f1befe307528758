/** Boot server events, printed as text lines or NDJSON. They contain no secrets. */
import type { MachineSelfReport } from '../http/boot-listener.ts';

export type NetbootEvent = { readonly v: 1; readonly time: number } & NetbootFact;

/** The machine that the event is about, as far as it is known. */
export interface Subject {
  readonly node?: string;
  readonly mac?: string;
  /** IP address. */
  readonly address?: string;
}

export type NetbootFact =
  /** A machine asked where to boot from. `file` is a name or URL, empty for a disk boot, and absent if no reply was sent. */
  | (Subject & {
      readonly kind: 'asked';
      readonly firmware?: string;
      readonly port: 67 | 4011;
      readonly file?: string;
      readonly why: string;
    })
  /** The machine got an address from the network's DHCP server. */
  | (Subject & { readonly kind: 'address'; readonly by: string })
  | (Subject & {
      readonly kind: 'script';
      readonly gives: 'talos' | 'wipe' | 'disk' | 'hold';
      readonly machine: MachineSelfReport;
      readonly why: string;
    })
  | (Subject & { readonly kind: 'fetched'; readonly file: string; readonly sizeBytes: number; readonly ms: number })
  | (Subject & { readonly kind: 'not-fetched'; readonly file: string; readonly why: string })
  /** The stage that Talos on the machine reports. */
  | (Subject & { readonly kind: 'stage'; readonly stage: MachineStage })
  /** The machine is stuck at this step. `symptom` is an id such as `PXE-4`, for `ichor doctor netboot`. */
  | (Subject & { readonly kind: 'stuck'; readonly step: string; readonly why: string; readonly symptom?: string })
  | { readonly kind: 'problem'; readonly why: string };

/** `installed` means that the machine runs from its disk. */
export type MachineStage = 'maintenance' | 'installing' | 'installed';

/** The `why` of a script that starts Talos only if the disk does not boot. */
export const DISK_IS_TRIED_FIRST = 'it gets Talos unless its disk boots';
