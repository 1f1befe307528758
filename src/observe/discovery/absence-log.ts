/**
 * Tracks whether an unreachable machine is up with the Talos port closed, or does not respond at all. Up to Talos 1.12, nothing else is
 * visible between applying the config and the first boot from disk.
 */
import type { Barrier, PortState, AwayPhase } from '../facts/port-state.ts';

export class AbsenceLog {
  readonly #phases = new Map<string, readonly AwayPhase[]>();

  /** Records the port states at all addresses tried for the node. */
  note(node: string, ports: readonly PortState[], now: number): void {
    if (ports.length === 0) return;

    const isUp = ports.includes('refused');
    const barrier = barrierOf(ports);
    const phases = this.#phases.get(node) ?? [];
    const last = phases.at(-1);
    if (last !== undefined && last.isUp === isUp && last.barrier === barrier) return;

    this.#phases.set(node, [...phases, { isUp, barrier, since: now }]);
  }

  /** Clears the log once the node answers. */
  end(node: string): void {
    this.#phases.delete(node);
  }

  of(node: string): readonly AwayPhase[] {
    return this.#phases.get(node) ?? [];
  }
}

/** Why this computer cannot send packets to the machine. Undefined if a packet could be sent to at least one of its addresses. */
function barrierOf(ports: readonly PortState[]): Barrier | undefined {
  const barriers = ports.flatMap((state) => (state === 'no-route' || state === 'barred' ? [state] : []));
  return barriers.length === ports.length ? barriers[0] : undefined;
}
