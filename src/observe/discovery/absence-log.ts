/**
 * What is seen of machines that do not answer: whether their system is up with Talos' port closed, or there is no sign of them. Up to
 * Talos 1.12 that is all that can be seen between the config and the first boot from disk.
 */
import type { AwayPhase, Barrier, PortState } from '../facts/observation.ts';

export class AbsenceLog {
  readonly #phases = new Map<string, readonly AwayPhase[]>();

  /** The states of the port at all addresses at which the node was looked for. */
  note(node: string, ports: readonly PortState[], now: number): void {
    if (ports.length === 0) return;
    const isUp = ports.includes('refused');
    const barrier = barrierOf(ports);
    const phases = this.#phases.get(node) ?? [];
    const last = phases.at(-1);
    if (last !== undefined && last.isUp === isUp && last.barrier === barrier) return;
    this.#phases.set(node, [...phases, { isUp, ...(barrier === undefined ? {} : { barrier }), since: now }]);
  }

  /** It answers. */
  end(node: string): void {
    this.#phases.delete(node);
  }

  of(node: string): readonly AwayPhase[] {
    return this.#phases.get(node) ?? [];
  }
}

/** Undefined when a packet got out to any of the addresses. */
function barrierOf(ports: readonly PortState[]): Barrier | undefined {
  const barriers = ports.flatMap((state) => (state === 'no-route' || state === 'barred' ? [state] : []));
  return barriers.length === ports.length ? barriers[0] : undefined;
}
