/**
 * Reads a node's etcd membership from the resources of Talos 1.15 and later. These versions list no etcd service until the node has data, has
 * been bootstrapped or has joined, so a missing service proves nothing.
 */
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';
import { etcdBootstrapRequestKind, etcdMembershipKind, type EtcdMembership } from '../../talos-api/resources/etcd.ts';
import { readIfKnown, readOne } from '../../talos-api/resources/kind.ts';

export interface Membership extends EtcdMembership {
  /** The node is a member, or will start etcd because of a Bootstrap call that it has accepted. */
  readonly isStarting: boolean;
}

const FAILED_RECOVERY = 'failed to recover etcd from the snapshot';

/** Undefined before Talos 1.15, and on a node that has no etcd settings or has not loaded them yet. */
export async function readMembership(session: TalosNodeSession, options: CallOptions): Promise<Membership | undefined> {
  const first = await readIfKnown(session, etcdMembershipKind, options);
  if (first?.phase !== 'joining') return first && { ...first, isStarting: isMember(first) };

  const request = await readOne(session, etcdBootstrapRequestKind, undefined, options);
  if (request === undefined) return { ...first, isStarting: false };

  // The error is still that of an earlier attempt.
  if (request.isPending) return { ...first, error: '', isStarting: true };

  // Talos has acted on the request, perhaps only after the first read. Unless that has failed, etcd is starting.
  const current = (await readOne(session, etcdMembershipKind, undefined, options)) ?? first;

  return { ...current, isStarting: !current.error.includes(FAILED_RECOVERY) };
}

function isMember({ phase }: EtcdMembership): boolean {
  return phase === 'member' || phase === 'learner';
}
