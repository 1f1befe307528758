/** The simulator stores JSON, so only a real API server shows that Ichor reads the protobuf in etcd's file. */
import { readFileSync } from 'node:fs';
import { afterAll, expect, test, vi } from 'vitest';
import { verifySnapshot } from '../../src/backup/verify-snapshot.ts';
import { STORED_LOAD, storedLoad } from '../../src/kubernetes/drain/stored-load.ts';
import { objectsWithData } from '../support/pods-with-data.ts';
import { startRealKubernetes } from '../support/real-kubernetes.ts';

const kubernetes = await startRealKubernetes({ isBare: true });
const session = kubernetes?.session();

afterAll(async () => {
  session?.close();
  await kubernetes?.close();
});

test.skipIf(kubernetes === undefined)("etcd's file shows where pods keep their data", async () => {
  for (const object of Object.values(objectsWithData('cp-1'))) {
    const address = { apiVersion: 'v1', plural: `${object.kind.toLowerCase()}s`, ...object.metadata };
    await session?.objects.apply(address, object, { manager: 'test', force: true });
  }

  // etcd writes its file a moment after it has answered.
  await vi.waitFor(async () => {
    const database = await verifySnapshot([readFileSync(kubernetes?.database ?? '')], 'file', {
      selection: STORED_LOAD,
    });
    const selected = database.kind === 'whole' ? database.contents.selected : undefined;
    expect(selected && storedLoad(selected)).toMatchObject({
      pods: [
        { namespace: 'kube-system', name: 'db', node: 'cp-1', hostPaths: ['/var/lib/db'], claims: ['pinned', 'loose'] },
      ],
      localClaims: new Map([['kube-system/pinned', 'cp-1']]),
      claimPaths: new Map([
        ['kube-system/pinned', '/opt/pinned'],
        ['kube-system/loose', '/var/loose'],
      ]),
    });
  }, 30_000);
});
