import { expect, test } from 'vitest';
import { readSpotChecks } from './spot-checks.ts';

const POD = 'kube-system/kube-proxy-abcde';
const LOG = [
  '2026-01-01T10:00:00.1Z stderr F I0101 "Syncing rules"',
  '2026-01-01T10:00:05.1Z stderr F E0101 "Failed to watch" err="failed to list *v1.Service: Unauthorized"',
];

test('only the refusals of system pods are kept, and no log of another pod is read', async () => {
  const asked: string[] = [];
  const session = {
    containers: async () => [POD, 'app/web-1'].map((pod) => ({ pod, id: `${pod}:main` })),
    async *logs({ id }: { id: string }) {
      asked.push(id);
      yield* LOG;
    },
  };

  const { refusedPods } = await readSpotChecks({ session, options: {}, onUnread: () => undefined } as never);

  expect(asked).toEqual([`${POD}:main`]);
  expect(refusedPods).toMatchObject([{ pod: POD, lines: [{ at: Date.parse('2026-01-01T10:00:05Z') }] }]);
});
