import type { StorageTrouble } from '../../../kubernetes/gates/storage.ts';
import { defineRule } from '../../rule.ts';
import { byStorage } from '../storage-health.ts';
import type { With } from '../../needs.ts';

const ADVICE = {
  longhorn:
    'Bring back a node or disk that has a replica. Do not delete any replica. If none is left, replace the volume from a backup.',
  ceph: 'If Ceph is full, add an OSD or delete data. If daemons are down, bring back their nodes and disks.',
  cnpg: 'Bring back the node or volume of an instance, or restore the database from its backup.',
};

const OTHER_ADVICE = {
  ceph: "Ceph may still serve all data. Look the error up in Ceph's manual, under health checks.",
};

/** It follows nothing, so that the storage's own reason is shown beside a node that is down. */
export const storageUnavailable = defineRule({
  id: 'storage-unavailable',
  component: 'services',
  produces: [],
  reads: ['system-workloads'],
  needs: ['storage'],
  fails: 'status',
  title: 'Replicated storage is unavailable or full',
  why: 'Longhorn, Ceph or CloudNativePG reports an error, or data that pods cannot read or write. Ichor takes no node down meanwhile.',
  remedy: 'If it is full, add a disk or delete data. Otherwise bring back its nodes and disks, and delete no replica.',
  texts: { assumed: ['OSD_FULL', 'full osd(s)', 'PG_AVAILABILITY'] },
  find(evidence) {
    const { troubles } = evidence.storage;
    const reported = troubles.filter(({ isOutage }) => isOutage);
    const unnoticed = strandedVolumes(evidence).filter(({ name }) => reported.every((one) => one.name !== name));
    const otherErrors = troubles.filter(({ isOtherError }) => isOtherError);

    return [
      ...byStorage([...reported, ...unnoticed], evidence, ADVICE),
      ...byStorage(otherErrors, evidence, OTHER_ADVICE).map((found) => ({
        ...found,
        message: 'Ceph reports an error',
      })),
    ];
  },
});

/** Longhorn finds out only when it attaches such a volume. */
function strandedVolumes({ storage }: With<'storage'>): readonly StorageTrouble[] {
  const { disks = [], volumes = [] } = storage.longhorn ?? {};
  return volumes.flatMap(({ name: shown, id: name = shown, replicas, isIdle }) => {
    if (isIdle !== true || replicas.length === 0 || !replicas.every(({ isInDoubt }) => isInDoubt)) return [];

    const own = disks.filter((disk) => disk.replicas.some(({ volume }) => volume === name));
    return {
      gate: 'longhorn',
      namespace: disks[0]?.namespace ?? 'longhorn-system',
      name,
      text: `the Longhorn volume ${name} has no complete replica on a Ready disk`,
      quotes: own.flatMap(({ notReady }) => notReady?.message ?? []),
      isOutage: true,
    };
  });
}
