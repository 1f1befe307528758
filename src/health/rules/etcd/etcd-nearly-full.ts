import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { hasAlarm, etcdSizeLines } from '../../facts.ts';
import { hasRoom } from '../../../observe/facts/etcd-room.ts';
import { RAISE_QUOTA } from './etcd-full.ts';
import { cure } from '../../remedy.ts';
import { ETCD_QUOTA } from '../settings.ts';

const WARNING_SHARE = 0.8;

export const etcdNearlyFull: Rule = {
  id: 'etcd-nearly-full',
  component: 'upkeep',
  severity: 'warning',
  reads: ['node-state'],
  needsEtcdSize: true,
  fails: 'status',
  title: 'etcd is near its quota',
  why: 'Once etcd reaches its quota, the cluster rejects writes.',
  settings: [],
  remedy: ['Run ', cure('ichor etcd defrag'), '.'],
  find: onNodes((node, evidence) => {
    const size = node.etcd?.sizeBytes ?? 0;
    const quota = node.config?.etcdQuotaBytes ?? Infinity;

    return (
      !hasAlarm(evidence, 'NOSPACE') &&
      size > WARNING_SHARE * quota && {
        severity: hasRoom(size, quota) ? 'warning' : 'error',
        ...((node.etcd?.usedBytes ?? 0) > WARNING_SHARE * quota && { remedy: RAISE_QUOTA, settings: ETCD_QUOTA }),
        evidence: etcdSizeLines(node),
      }
    );
  }),
};
