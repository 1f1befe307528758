/** The resources by which Talos 1.15 and later report etcd's life cycle. */
import type { EtcdPhase } from '../state.ts';
import { singleResource, type Projection, type RunningView } from './resource.ts';

const PHASES: Partial<Record<EtcdPhase, string>> = { absent: 'preparing', waiting: 'joining', left: 'left' };

const JOIN_ERROR = 'error getting etcd member list: context deadline exceeded';

export const MEMBERSHIP_PROJECTIONS: Readonly<Record<string, Projection>> = {
  'EtcdMembershipStatuses.etcd.talos.dev': (view) =>
    view.run.config?.facts.isComplete === true && view.run.config.facts.role === 'controlplane'
      ? singleResource('etcd', 'etcd.MembershipController', membershipOf(view))
      : [],
  'EtcdBootstrapRequests.etcd.talos.dev': ({ run: { bootstrapRequest, recoversEtcd } }) => {
    if (bootstrapRequest === undefined) return [];

    const spec = {
      recoverFromSnapshot: recoversEtcd !== undefined,
      recoverSkipHashCheck: recoversEtcd?.skipsHashCheck === true,
    };

    return [{ id: 'bootstrap', spec, finalizers: bootstrapRequest === 'handled' ? ['etcd.MembershipController'] : [] }];
  },
};

function membershipOf({ run, member }: RunningView): object {
  const phase = PHASES[run.etcd];
  if (phase === undefined) return { phase: member?.isLearner === true ? 'learner' : 'member', memberID: member?.id };

  const errors = run.recoveryError === undefined ? [JOIN_ERROR] : [run.recoveryError, JOIN_ERROR];

  return { phase, error: phase === 'joining' ? errors.join('; ') : undefined };
}
