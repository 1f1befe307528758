import { defineRule } from '../../rule.ts';
import { byStorage, curesOfKind, remedyOf } from '../storage-health.ts';

const WAIT = 'Bring back or replace any node or disk that is missing, and wait for recovery.';

export const storageDegraded = defineRule({
  id: 'storage-degraded',
  component: 'services',
  severity: 'warning',
  reads: ['system-workloads'],
  needs: ['storage'],
  normalDuring: ['run'],
  title: 'Replicated storage cannot lose another node',
  why: 'Longhorn, Ceph or CloudNativePG lacks a copy, is recovering, is nearly full, or does not report its health. Ichor takes no node down meanwhile.',
  remedy: WAIT,
  texts: { assumed: ['PG_DEGRADED', 'Degraded data redundancy'] },
  find(evidence) {
    const troubles = evidence.storage.troubles.filter(
      ({ isOutage, isOtherError }) => !isOutage && isOtherError !== true,
    );
    const [count] = curesOfKind(evidence, 'too-few-nodes');

    return byStorage(troubles, evidence, {
      longhorn:
        count === undefined
          ? WAIT
          : ['Volumes request more replicas than Longhorn has nodes. ', remedyOf(count.steps)].flat(),
      ceph: `${WAIT} Add an OSD if one is nearly full, and unset any leftover maintenance flag.`,
      cnpg: WAIT,
    });
  },
});
