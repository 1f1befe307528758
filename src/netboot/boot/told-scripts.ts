/**
 * Deduplicates script requests. A machine asks once per boot, but anybody on the network can repeat its request, so repeats are neither
 * printed nor stored.
 */
import type { BootListenerEvent } from '../http/boot-listener.ts';
import { ExpiringMap } from '../recent.ts';

type ScriptEvent = BootListenerEvent & { readonly kind: 'script' };

/** Fallback timeout for detecting a new boot if the machine's DHCP requests do not reach this server. */
const SAME_START_MS = 60_000;

interface ServedScript {
  readonly event: ScriptEvent;
  /** Repeats are suppressed until this time. A new boot resets it to 0. */
  until: number;
}

export class ServedScripts {
  /** The last script served to each MAC. */
  readonly #last = new ExpiringMap<ServedScript>(Infinity);

  /** Call on a DHCP request, which marks a new boot. */
  recordNewBoot(mac: string): void {
    const last = this.#last.get(mac, 0);
    if (last !== undefined) last.until = 0;
  }

  isNew(event: ScriptEvent, now: number): boolean {
    const { address, machine, script } = event;
    if (machine.mac === undefined) return true;

    const previous = this.#last.get(machine.mac, 0);
    const last = previous !== undefined && now < previous.until ? previous.event : undefined;
    if (last?.address === address && last.script.gives === script.gives && last.script.why === script.why) return false;

    this.#last.set(machine.mac, { event, until: now + SAME_START_MS }, 0);
    return true;
  }
}
