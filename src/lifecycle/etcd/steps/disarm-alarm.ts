/** Clears etcd's NOSPACE alarm once every member has room again. etcd refuses writes until the alarm is explicitly cleared. */
import { changeNode } from '../../core/step/change-node.ts';
import { etcdAlarms, hasEtcd, isVoter } from '../../../observe/facts/node-state.ts';
import { valueOf, type Observation } from '../../../observe/facts/observation.ts';
import type { Draft } from '../../core/step/draft.ts';
import { ESTIMATES_MS } from '../../core/step/estimates.ts';
import { isRepair } from '../../core/step/repairs.ts';
import { traitsOf, defineStep, due, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { ClusterStep } from '../../core/step/step.ts';

export const disarmAlarm = defineStep<ClusterStep>({
  kind: 'disarm-alarm',
  scope: 'control-planes',
  reads: ['etcd', 'hasEtcdRoom'],
  deadlineMs: 5 * 60_000,
  traits: () => ({ isRoutine: true }),
  describe: () => 'clear the etcd NOSPACE alarm',
  judge,
  action: {
    run: (_step, context) =>
      changeNode(
        { node: context.observation.nodes.find(isVoter)?.node ?? '' },
        context,
        async ({ session, options }) => {
          // Check for a new CORRUPT alarm first, since disarming also clears alarms that were raised after the observation.
          if ((await session.etcdAlarms(options)).some(({ alarm }) => alarm === 'corrupt'))
            return { kind: 'retry', why: 'the alarm CORRUPT to be gone' };
          await session.etcdDisarmAlarms(options);
          return { kind: 'accepted' };
        },
      ),
  },
});

/** Disarms NOSPACE after the restarts that raise the quota, or at once if there is room. Skipped if that would also clear a CORRUPT alarm. */
export function planDisarming(draft: Draft): void {
  const { observation } = draft.input;
  if (etcdAlarms(observation).join() !== 'NOSPACE') return;

  const repairs = draft.steps.filter(
    (step) => isRepair(step) && (step.kind === 'reboot-for-config' || traitsOf(step).restartsEtcd === true),
  );
  if (!fullMembers(observation).every((name) => repairs.some(({ node }) => node === name))) return;

  disarmAlarm.add(draft, {
    because: 'etcd rejects writes until the alarm is cleared',
    impact: 'live',
    preconditions: ['every member is below its quota'],
    waitsFor: repairs.map(({ id }) => id),
    waitingFor: 'etcd to accept writes again',
    estimateMs: ESTIMATES_MS.apply,
  });
}

function fullMembers({ nodes }: Observation): readonly string[] {
  return nodes.filter((node) => hasEtcd(node) && valueOf(node.facts.hasEtcdRoom) !== true).map(({ node }) => node);
}

function judge(_step: ClusterStep, observation: Observation, _before?: Observation, accepted = 0): Judgement {
  if (!observation.nodes.some(isVoter)) return pending('etcd to answer');

  const alarms = etcdAlarms(observation);
  if (alarms.length === 0)
    return {
      kind: 'done',
      evidence: 'etcd has no alarms',
      steady: { ms: 10_000, waitingFor: 'the alarm to stay cleared', mark: '' },
    };

  const full = fullMembers(observation);
  if (alarms.join() === 'NOSPACE' && full.length === 0 && accepted < 2) return due('the alarm to be cleared');

  return {
    kind: 'failed',
    code: 'failed',
    message: `etcd still has the alarm ${alarms.join(', ')}${full.length === 0 ? '' : `: the database of ${full.join(', ')} is near its quota`}`,
    hint: 'Set a larger `quota-backend-bytes` under `cluster.etcd.extraArgs`. `ichor status` lists other remedies.',
  };
}
