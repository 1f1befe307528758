/** Clears etcd's NOSPACE alarm: takes a backup, defragments every member, disarms the alarm and tests a write. */
import { decimalSize } from '../../base/byte-size.ts';
import { IchorError } from '../../base/errors.ts';
import { RECORD_NAMESPACE, RECORDS } from '../../kubernetes/records.ts';
import type { MemberReport } from '../../observe/facts/etcd-report.ts';
import { hasRoom } from '../../observe/facts/etcd-room.ts';
import { etcdAlarms } from '../../observe/facts/node-state.ts';
import { planOf } from '../core/plan/finish-plan.ts';
import { saveEtcd } from '../core/precautions/save-etcd.ts';
import type { Operation } from '../core/runner/operation.ts';
import { requireKubernetes, defineTask } from '../core/step/cluster-task.ts';
import { draftOf } from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import { planDefragmentation, readMembers } from './defrag-operation.ts';
import { disarmAlarm } from './steps/disarm-alarm.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

export function clearAlarms(): Operation<readonly MemberReport[]> {
  return {
    command: 'ichor etcd alarms --clear',
    goal: 'clear the etcd NOSPACE alarm',
    sends: 'none',
    withoutLease: 'runs',
    idle: 'etcd has no alarms',
    read: readMembers,
    plan(input, members) {
      const draft = draftOf(input);
      if (members.length === 0)
        throw new IchorError('unreachable', 'no member of etcd answers', { hint: '`ichor status` shows the members.' });

      const alarms = [
        ...etcdAlarms(input.observation),
        ...members.flatMap((one) => one.alarms.map(({ alarm }) => alarm)),
      ];
      if (alarms.length === 0) return planOf(draft);
      if (alarms.includes('CORRUPT')) throw corruptAlarmError(members);

      refuseWithoutRoom(members);
      const sketch = (waitingFor: string) => ({
        because: 'etcd has the alarm NOSPACE, and rejects writes',
        impact: 'live' as const,
        waitsFor: draft.steps.slice(-1).map(({ id }) => id),
        waitingFor,
        estimateMs: ESTIMATES_MS.apply,
      });
      saveEtcd.add(draft, { ...sketch('the backup'), args: { occasion: 'routine' } });
      planDefragmentation(draft, members);
      disarmAlarm.add(draft, sketch('the alarm to be cleared'));
      testWrite.add(draft, { ...sketch('a write to succeed'), args: { secrets: [] } });

      return planOf(draft);
    },
    end: () => ({ exit: 0, message: 'etcd has no alarms and is accepting writes again' }),
  };
}

/** The error for a CORRUPT alarm. Talos can only disarm all alarms at once, and a corrupt member would then serve its data again. */
function corruptAlarmError(members: readonly MemberReport[]): IchorError {
  const ids = members.flatMap(({ alarms }) =>
    alarms.flatMap(({ alarm, member }) => (alarm === 'CORRUPT' ? member : [])),
  );
  const names = [...new Set(ids)].map((id) => members.find((one) => one.id === id)?.node ?? `member ${id}`);

  return new IchorError(
    'refused',
    `etcd has the alarm CORRUPT, raised for ${names.join(', ')}. Disarming it would let it serve wrong data`,
    {
      hint: `${NOTHING_CHANGED} Replace that member as \`ichor doctor etcd-corrupt\` describes, or restore a backup.`,
    },
  );
}

/**
 * Throws if defragmenting would not free enough space. Compaction is not an option: Talos has no call for it, and the API server cannot
 * compact under NOSPACE.
 */
function refuseWithoutRoom(members: readonly MemberReport[]): void {
  const full = members.find(({ usedBytes, quotaBytes }) => !hasRoom(usedBytes, quotaBytes));
  if (full === undefined) return;

  const larger = 2 ** Math.ceil(Math.log2(2 * full.usedBytes));
  throw new IchorError(
    'refused',
    `etcd on ${full.node} uses ${decimalSize(full.usedBytes)} of its quota of ${decimalSize(full.quotaBytes)}, so defragmenting would not free enough space`,
    {
      hint: `${NOTHING_CHANGED} Patch \`cluster.etcd.extraArgs.quota-backend-bytes\` to "${larger}" and run \`ichor apply\`. That restarts etcd on one control plane at a time, and clears the alarm.`,
    },
  );
}

export const testWrite = defineTask({
  kind: 'test-write',
  does: 'test a write',
  evidence: 'etcd accepted a test write',
  needsApi: true,
  // A run that was blocked by the alarm may regain its Lease at this point.
  traits: { helpsLeaseHolder: true },
  async run(_, context) {
    const { objects } = requireKubernetes(context);
    const { signal, clock, observation } = context;
    const [alarm] = etcdAlarms(observation);
    if (alarm !== undefined)
      throw new IchorError('failed', `etcd has raised the ${alarm} alarm again`, {
        hint: '`ichor etcd status` shows the sizes.',
      });

    const metadata = { namespace: RECORD_NAMESPACE, name: RECORDS.writeTest.name };
    const place = { apiVersion: 'v1', plural: 'configmaps', ...metadata };
    const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { at: String(clock.now()) } };
    const answer = await objects.apply(place, object, { manager: 'ichor', force: true }, { signal });
    if (answer.kind !== 'applied') return 'a write to succeed';

    return objects.remove(place, answer.object.metadata.uid, { signal });
  },
});
