import { once } from 'node:events';
import { createSecureServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { systemRandom } from '../base/system.ts';
import { issueServerCertificate } from '../pki/issue.ts';
import { decodePair, generateBundle } from '../secrets/bundle.ts';
import { proxiedFetch } from './proxied-fetch.ts';

test('a server that prefers HTTP/2 is asked in HTTP/1.1', async () => {
  const issue = { now: new Date(), random: systemRandom };
  const bundle = await generateBundle({ ...issue, talos: 'v1.13', serviceAccountKey: 'ecdsa-p256' });
  const ca = decodePair(bundle.certs.k8s);
  const names = { subject: { commonName: 'store' }, dnsNames: [], ipAddresses: ['127.0.0.1'] };
  const { key, crt } = await issueServerCertificate(ca, { ...issue, ...names });

  const server = createSecureServer({ key, cert: crt, allowHTTP1: true }, (request, reply) =>
    reply.end(request.httpVersion),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());

  const fetch = proxiedFetch(() => undefined, ca.crt);
  const reply = await fetch(`https://127.0.0.1:${(server.address() as AddressInfo).port}/`);

  expect(await reply.text()).toBe('1.1');
});
