import type { Rule } from '../../rule.ts';
import { hasAlarm, etcdSizeLines } from '../../facts.ts';
import { onCluster, controlPlaneEvidence } from '../../search.ts';
import { hasRoom } from '../../../observe/facts/etcd-room.ts';
import type { NodeEvidence } from '../../evidence.ts';
import { cure, inspect, thenApply, type Remedy } from '../../remedy.ts';
import { ETCD_QUOTA } from '../settings.ts';

export const RAISE_QUOTA: Remedy = [
  'The data itself fills the quota. Raise `quota-backend-bytes` in `cluster.etcd.extraArgs`',
  thenApply(),
  '. etcd must then restart on one control plane at a time. Or delete objects that you do not need, and run the doctor again. In the output of ',
  inspect('kubectl get --raw /metrics'),
  ', `apiserver_storage_objects` counts each kind.',
];

export const etcdFull: Rule = {
  id: 'etcd-full',
  component: 'etcd',
  reads: ['symptoms'],
  title: 'etcd is over its quota, and the cluster is rejecting writes',
  why: 'etcd has raised a NOSPACE alarm. The database grows with every change and only shrinks when it is defragmented.',
  settings: [],
  remedy: ['Run ', cure('ichor etcd alarms --clear'), ', which defragments the members and disarms the alarm.'],
  texts: { etcd: ['database space exceeded', 'NOSPACE'] },
  find: onCluster(
    (evidence) =>
      hasAlarm(evidence, 'NOSPACE') && {
        ...(evidence.nodes.some(isFilledByData) && { remedy: RAISE_QUOTA, settings: ETCD_QUOTA }),
        evidence: [
          'etcd lists the alarm NOSPACE',
          ...controlPlaneEvidence(evidence).flatMap((node) =>
            etcdSizeLines(node).map((size) => `${node.name}: ${size}`),
          ),
        ],
      },
  ),
};

function isFilledByData({ etcd, config }: NodeEvidence): boolean {
  return etcd !== undefined && config !== undefined && !hasRoom(etcd.usedBytes, config.etcdQuotaBytes);
}
