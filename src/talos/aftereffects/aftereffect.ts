/**
 * Defines what outlives an edit of the machine config: a restart that completes it, or something that the node keeps
 * until its next boot.
 */
import type { Memory } from '../settings/row.ts';

/** A transition is the change of one value that a node keeps after the config has changed. */
export interface Transition {
  readonly memory: Memory;
  /** Unique within the memory: `proc.sys.vm.nr_hugepages`, `eth0`. */
  readonly key: string;
  /**
   * A keyed digest of the value. It is absent if the config does not set the value, and empty if the value is.
   */
  readonly from?: string;
  readonly to?: string;
  /** The values themselves, where a consequence depends on them and they may be shown. */
  readonly shown?: { readonly from?: string; readonly to?: string };
  /** The text of a kernel value before Talos first wrote it. It is read only if the setting goes. */
  readonly original?: string;
  /** The kernel has not loaded the module, or has it built in. */
  readonly isUnloaded?: true;
  /** `machine.files` has this file too, in the running or in the wanted config. */
  readonly isMounted?: true;
}

export type Consequence =
  /** `text` names the setting that needs the restart. */
  | { readonly kind: 'restart-kubelet' | 'restart-dns'; readonly text: string }
  /** `text` is a clause that "until a reboot" can follow. `instead` is a sentence that says how to end it sooner. */
  | { readonly kind: 'stays'; readonly text: string; readonly instead?: string }
  /** A reboot does not end it either, so only the plan says it. */
  | { readonly kind: 'needs-registration'; readonly text: string; readonly instead: string };

export type Aftereffect = Consequence & Pick<Transition, 'memory' | 'key' | 'from' | 'to'>;

export function isSameSubject(one: Pick<Transition, 'memory' | 'key'>, other: typeof one): boolean {
  return one.memory === other.memory && one.key === other.key;
}
