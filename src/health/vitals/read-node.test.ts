import { expect, test } from 'vitest';
import { NOT_PERMITTED } from '../../base/not-permitted.ts';
import { TalosApiError } from '../../talos-api/errors.ts';
import type { NodeEvidence } from '../evidence.ts';
import type { NodeReading } from '../gather/node-state.ts';
import { sampleNode } from './read-node.ts';

test.each([true, false])(
  'a mount that hung before a reader could list it still counts as hung in the next sample (paused: %s)',
  async (isStillHung) => {
    const node = { isContainer: true, facts: {} } as NodeEvidence;
    let calls = 0;
    const session = {
      readFile: () => Promise.reject(new TalosApiError('permission-denied', NOT_PERMITTED)),
      mounts() {
        calls += 1;
        return Promise.reject(new TalosApiError('deadline', 'Mounts timed out'));
      },
    };
    const source = { session, options: {}, onUnread() {} } as unknown as NodeReading;

    const earlier = await sampleNode(node, source, {});
    const next = await sampleNode(node, source, { earlier, isStillHung });

    expect(next.vitals.hasHungMount).toBe(true);
    expect(calls).toBe(isStillHung ? 1 : 2);
  },
);

const PATH = '/var/lib/kubelet/pods/1/volumes/kubernetes.io~csi/pvc-1/mount';

test.each([
  ['mountinfo', 'unreachable', 'connection reset', true],
  ['mountinfo', 'deadline', 'timed out', true],
  ['mountinfo', 'permission-denied', 'not authorized', true],
  ['mountinfo', 'permission-denied', NOT_PERMITTED, false],
  ['state', 'unreachable', 'connection reset', true],
  ['state', 'deadline', 'timed out', true],
  ['state', 'permission-denied', NOT_PERMITTED, false],
  ['state', 'not-found', 'no such file or directory', false],
] as const)('a read of %s that fails with %s (%s) makes the mounts unknown: %s', async (file, code, why, isUnknown) => {
  const node = { isContainer: false, facts: {} } as NodeEvidence;
  const session = {
    dmesg: () => ['kern: err: [2027-01-10T12:00:00Z]:  connection1:0: detected conn error (1020)'],
    mounts: async () => [{ filesystem: '/dev/sdc', mountedOn: PATH, sizeBytes: 10, availableBytes: 5 }],
    async readFile(path: string) {
      if (path.endsWith(file)) throw new TalosApiError(code, why);

      return Buffer.from('');
    },
  };

  const { vitals } = await sampleNode(node, { session, options: {}, onUnread() {} } as unknown as NodeReading, {});

  expect(vitals.unread?.mounts).toBe(isUnknown ? why : undefined);
});
