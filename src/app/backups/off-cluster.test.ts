import { expect, test } from 'vitest';
import { silentContext } from '../../../test/support/cli-in-process.ts';
import { loadSound, SOUND } from '../../../test/support/cluster-file.ts';
import { openPlaceOffCluster } from './off-cluster.ts';
import { realEnvironment } from '../environment/environment.ts';

const POD = { KUBERNETES_SERVICE_HOST: '10.96.0.1', AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret' };
const s3 = (host: string): string => `{ to: "s3://safe", s3: { endpoint: "http://${host}:9000" } }`;

test.each([
  ['a computer', '{}', '/volume/snapshots/'],
  ['a pod', '{}', 'may lie on that node'],
  ['a pod', '{ to: /volume }', 'may lie on that node'],
  ['a pod', s3('minio.storage.svc'), 'is inside the cluster'],
  ['a pod', s3('10.96.3.4'), 'is inside the cluster'],
  ['a pod', s3('192.0.2.9'), 's3://safe/snapshots/'],
])('%s with a volume and `backup: %s` gives "%s"', async (where, backup, expected) => {
  const { context } = silentContext('/', where === 'a pod' ? POD : {});
  const cluster = await loadSound(`${SOUND}backup: ${backup}\n`);

  const opened = openPlaceOffCluster(
    context,
    cluster,
    { ...realEnvironment(context), stateFolder: '/state', volume: '/volume' },
    true,
  );

  expect(await opened.then((place) => place.locate('x'), String)).toContain(expected);
});
