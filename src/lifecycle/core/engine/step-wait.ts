import type { Violation } from '../plan/invariants.ts';

/** Describes the condition that the step waits for while it is not done. */
export interface Wait {
  readonly what: string;
  readonly hint?: string;
  /** Follows `hint`, unless the machine boots from the network. */
  readonly isoHint?: string;
  /** Shown after `what`. It may change without restarting `patienceMs`. */
  readonly note?: string;
  readonly patienceMs?: number;
  readonly isFault?: true;
  /** The step waits for a DaemonSet that selects no node. */
  readonly runsNowhere?: true;
  /** The other nodes that are down, if the step waits for one of them to return. */
  readonly nodes?: readonly string[];
  /** Present while the step waits for its turn. It is true if it waits for steps of this run, which does not count towards its deadline. */
  readonly isQueued?: boolean;
}

/** The wait for recovery, during which pods restart and may pull images, and storage resynchronises. */
export const RECOVERY_WAIT = {
  hint: 'The node itself is back. Ichor takes no other node down until the cluster has recovered. `kubectl get pods -A` shows what is missing.',
  patienceMs: 45 * 60_000,
};

export function createWait(what: string, hint?: string): Wait {
  return hint === undefined ? { what } : { what, hint };
}

export function turnWait({ message, hint, endsInThisRun, absent }: Violation): Wait {
  return { ...createWait(`its turn: ${message}`, hint), isQueued: endsInThisRun === true, nodes: absent };
}
