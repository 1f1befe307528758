/** The state of a node's etcd member, as Talos 1.15 and later report it. */
import * as z from 'zod';
import { defineKind, text, type ResourceKind } from './kind.ts';

export interface EtcdMembership {
  /** `preparing`, `joining`, `learner`, `member`, `leaving` or `left`. */
  readonly phase: string;
  /** Empty while the node has no member, or has not learned its id yet. */
  readonly memberId: string;
  /** Why the last attempt to join or to recover has failed, or empty. */
  readonly error: string;
}

export const etcdMembershipKind: ResourceKind<EtcdMembership> = defineKind({
  namespace: 'etcd',
  type: 'EtcdMembershipStatuses.etcd.talos.dev',
  id: 'etcd',
  schema: z.object({ phase: text, memberID: text, error: text }),
  map: ({ phase, memberID, error }) => ({ phase, memberId: memberID, error }),
});

/** The Bootstrap call only stores this request. Talos marks it with a finalizer once it has acted on it. */
export const etcdBootstrapRequestKind: ResourceKind<{ readonly isPending: boolean }> = defineKind({
  namespace: 'etcd',
  type: 'EtcdBootstrapRequests.etcd.talos.dev',
  id: 'bootstrap',
  schema: z.unknown(),
  map: (_, { finalizers }) => ({ isPending: finalizers.length === 0 }),
});
