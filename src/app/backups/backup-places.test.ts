import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CommandFolder } from '../../../test/support/cli-in-process.ts';
import { SOUND } from '../../../test/support/cluster-file.ts';
import { systemRandom } from '../../base/system.ts';
import { issueServerCertificate } from '../../pki/issue.ts';
import { decodePair, generateBundle } from '../../secrets/bundle.ts';

const folder = new CommandFolder();
const store = createServer((_, reply) =>
  reply.end('<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>'),
);

beforeAll(async () => {
  const issue = { now: new Date(), random: systemRandom };
  const ca = decodePair(
    (await generateBundle({ ...issue, talos: 'v1.13', serviceAccountKey: 'ecdsa-p256' })).certs.k8s,
  );
  const { key, crt } = await issueServerCertificate(ca, {
    ...issue,
    subject: { commonName: 'store' },
    dnsNames: [],
    ipAddresses: ['127.0.0.1'],
  });
  writeFileSync(folder.path('ca.pem'), ca.crt);
  writeFileSync(folder.path('key.pem'), key);
  store.setSecureContext({ key, cert: crt });
  await once(store.listen(0, '127.0.0.1'), 'listening');
});

afterAll(() => {
  store.close().closeAllConnections();
  folder.remove();
});

test.each([
  ['`backup.s3.ca`, which wins over the variable', 'ca: ca.pem', 'absent.pem', undefined],
  ['AWS_CA_BUNDLE', '', 'ca.pem', undefined],
  ['neither', '', '', '`backup.s3.ca` or AWS_CA_BUNDLE'],
  ['a file that is missing', 'ca: absent.pem', '', 'absent.pem cannot be read'],
  ['a key in place of the certificate', 'ca: key.pem', '', 'has no PEM certificate'],
])('an S3 store with a private CA is listed, or the error gives the fix: %s', async (_, keys, AWS_CA_BUNDLE, error) => {
  const endpoint = `https://127.0.0.1:${(store.address() as AddressInfo).port}`;
  writeFileSync(
    folder.path('cluster.yaml'),
    `${SOUND}backup: { to: s3://backups/home, s3: { endpoint: "${endpoint}", ${keys} } }\n`,
  );

  const { code, stderr } = await folder.run(['backup', 'list'], {
    AWS_ACCESS_KEY_ID: 'id',
    AWS_SECRET_ACCESS_KEY: 'key',
    AWS_CA_BUNDLE,
  });

  expect(code === 0, stderr).toBe(error === undefined);
  expect(stderr).toContain(error ?? '');
});
