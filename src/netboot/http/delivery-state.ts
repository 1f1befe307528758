/**
 * Tracks which nodes may get their config without approval. The state is derived from events, so a restarted server knows which nodes were
 * armed and served.
 */
import type { ConfigServerFact } from './event.ts';
import { isSameMachine, type PartialMachineIdentity } from './machine.ts';

export interface DeliveryState {
  /** The end of the window in which the config is served without approval. Absent if the node was never armed. */
  readonly until?: number;
  /** When sending the config last began. If the server died meanwhile, the config may not have arrived. */
  readonly servedAt?: number;
  /** The machine that got the config. */
  readonly servedTo?: PartialMachineIdentity;
  /** True once the node was observed running from its disk. Its config is then no longer served. */
  readonly isInstalled?: true;
}

export type DeliveryStates = ReadonlyMap<string, DeliveryState>;

/** The subset of event fields used here, so that a journal record also fits. */
export interface DeliveryEvent {
  readonly kind: ConfigServerFact['kind'];
  readonly time: number;
  readonly node?: string;
  readonly until?: number;
  readonly machine?: PartialMachineIdentity;
  readonly by?: 'window' | 'code';
}

/** Applies one event. All servers apply the events in stored order, and so reach the same state. */
export function applyDeliveryEvent(before: DeliveryStates, event: DeliveryEvent): DeliveryStates {
  const { kind, time, node, until, machine, by } = event;
  if (node === undefined) return before;

  const { servedTo } = before.get(node) ?? {};
  // If two machines claim the same node, the first gets the config, whichever servers they asked.
  const isOther = servedTo !== undefined && machine !== undefined && !isSameMachine(servedTo, machine);

  switch (kind) {
    case 'armed':
      return new Map(before).set(node, until === undefined ? {} : { until });
    case 'sending':
      if (isOther && by === 'window') return before;
      return new Map(before).set(node, {
        ...before.get(node),
        servedAt: time,
        ...(machine !== undefined && { servedTo: machine }),
      });
    case 'installed':
      return new Map(before).set(node, { ...before.get(node), isInstalled: true });
    case 'not-delivered': {
      if (isOther) return before;
      const { servedAt: _at, servedTo: _to, ...rest } = before.get(node) ?? {};
      return new Map(before).set(node, rest);
    }
    default:
      return before;
  }
}

export function isArmed(delivery: DeliveryState | undefined, now: number): boolean {
  return delivery?.until !== undefined && delivery.until > now && delivery.isInstalled !== true;
}

/** True if this machine already received the config. A machine that restarts before installation loses its config and requests it again. */
export function isGivenTo({ servedTo }: DeliveryState, machine: PartialMachineIdentity): boolean {
  return servedTo !== undefined && isSameMachine(servedTo, machine);
}
