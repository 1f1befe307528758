import { expect, test } from 'vitest';
import { evidenceWith, GIB, node } from '../../../test/support/doctor-evidence.ts';
import { diagnose } from '../diagnose.ts';
import { readLargestFolders } from './largest-folders.ts';

const TREE: Readonly<Record<string, readonly string[]>> = {
  '/var': ['lib', 'mnt'],
  '/var/lib': ['containerd', 'downloads', 'kubelet'],
  '/var/mnt': ['other-disk'],
};

/** The deadline passes while the kubelet's folder is measured. */
async function examine(availableBytes: number, imageBytes: number) {
  const mounts = [
    { mountedOn: '/var', sizeBytes: 20 * GIB, availableBytes },
    { mountedOn: '/var/mnt/other-disk', sizeBytes: 90 * GIB, availableBytes: 40 * GIB },
  ];
  const timers: (() => void)[] = [];
  const clock = {
    setTimer(_ms: number, fire: () => void) {
      timers.push(fire);
      return () => {};
    },
  };
  const session = {
    listFiles: async (folder: string) => TREE[folder]?.map((name) => ({ path: `${folder}/${name}`, isFolder: true })),
    async diskUsage(path: string, { signal }: { signal: AbortSignal }) {
      if (path.endsWith('kubelet')) timers[0]?.();
      signal.throwIfAborted();
      return path.endsWith('containerd') ? imageBytes : 7 * GIB;
    },
  };
  const known = evidenceWith(node({ mounts })).nodes[3];
  const read = await readLargestFolders(known, { session, clock } as never, new AbortController().signal);

  return { read, cause: diagnose(evidenceWith(node({ mounts, ...read })))[0] };
}

test('a full disk shows its own largest folders, and those that ran out of time', async () => {
  const { cause } = await examine(0, GIB);

  expect(cause?.evidence.at(-1)).toMatch(/^largest: \/var\/lib\/downloads 7.*containerd 1.*kubelet not measured[^/]*$/);
  expect(cause?.remedy).not.toContain('imageGC');
});

test('the fix is image cleanup if images take the most space', async () => {
  expect((await examine(0, 12 * GIB)).cause?.remedy).toContain('imageGCHighThresholdPercent');
});

test('a disk with room is not measured', async () => {
  expect((await examine(10 * GIB, GIB)).read).toEqual({});
});
