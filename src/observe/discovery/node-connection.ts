/** A connection to the machine of a node, or the reason why there is none. */
import type { TalosNodeSession } from '../../talos-api/port.ts';
import type { MachineStatus } from '../../talos-api/resources/machine-status.ts';
import type { MachineIdentity, ObservedLink, Reached } from '../facts/observation.ts';
import type { FailedContact } from './connect.ts';
import type { ResourceCache } from './resource-cache.ts';

export type NodeConnection = OpenConnection | { readonly kind: 'closed'; readonly reached: FailedContact };

export interface OpenConnection {
  readonly kind: 'open';
  readonly reached: Reached & { readonly kind: 'maintenance' | 'secure' };
  readonly session: TalosNodeSession;
  readonly identity: MachineIdentity;
  readonly talos: string | undefined;
  readonly status: MachineStatus | undefined;
  /** The links, if they were just read to identify the machine. Saves a second read in the same observation. */
  readonly links?: readonly ObservedLink[];
  /** The resources that were just read to identify the machine. */
  readonly resources?: ResourceCache;
}

const RANKS = ['secure', 'maintenance', 'mistaken', 'foreign', 'unreachable'] as const;

/** The most useful of several connections. Ties go to the first. */
export function bestConnection(connections: readonly NodeConnection[]): NodeConnection | undefined {
  // Among unreachable results, prefer one with a hint.
  const rank = ({ reached }: NodeConnection): number =>
    RANKS.indexOf(reached.kind) - (reached.kind === 'unreachable' && reached.hint !== undefined ? 0.5 : 0);
  return connections.toSorted((left, right) => rank(left) - rank(right))[0];
}

export type ClosedConnection = NodeConnection & { readonly kind: 'closed' };

export function closedConnection(reached: FailedContact): ClosedConnection {
  return { kind: 'closed', reached };
}
