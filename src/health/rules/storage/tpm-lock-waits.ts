import { holdsTpmLock, TPM_LOCK_CONDITION } from '../../../catalog/tpm-lock.ts';
import { inspect, thenApply } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';
import { onNodes, serviceOf } from '../../search.ts';
import { THE_FILE } from '../../file-terms.ts';

export const tpmLockWaits: Rule = {
  id: 'tpm-lock-waits',
  component: 'disk',
  reads: ['observation'],
  title: 'A volume with a TPM key keeps the node from starting containers',
  why: 'From Talos 1.14.9 on, containerd and the kubelet start only when every volume with a TPM key is ready.',
  settings: [],
  remedy: [
    inspect('ichor discover'),
    ` lists the disks. Repair or reconnect the volume's disk, or remove the volume from ${THE_FILE}`,
    thenApply(),
    '.',
  ],
  texts: { other: [TPM_LOCK_CONDITION] },
  normalDuring: ['boot'],
  find: onNodes((node, _, matches) => {
    const runtime = serviceOf(node, 'cri');
    if (runtime?.state !== 'Waiting' || !matches(runtime.message ?? '')) return false;

    const sealed = node.facts.configKinds?.sealed;
    const pending = (node.facts.volumes ?? []).filter(
      ({ id, phase }) => holdsTpmLock(phase) && sealed?.some((volume) => volume.id === id) !== false,
    );

    return {
      evidence: pending.map(({ id, phase, error = phase }) => `containerd waits for the volume ${id}: ${error}`),
    };
  }),
};
