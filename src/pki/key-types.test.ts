import { once } from 'node:events';
import { connect, createServer } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { systemRandom } from '../base/system.ts';
import { createAuthority } from './authority.ts';
import { isIssuedBy, readCertificate } from './inspect.ts';
import { issueServerCertificate, issueTalosClientCertificate } from './issue.ts';
import { algorithmOf } from './key-types.ts';
import { toOpenSslPem } from './keys.ts';

test.each([
  ['ed25519', 'ED25519', 'ED25519 PRIVATE KEY'],
  ['ecdsa-p256', 'ecdsa-with-SHA256', 'EC PRIVATE KEY'],
  ['ecdsa-p384', 'ecdsa-with-SHA384', 'EC PRIVATE KEY'],
  ['ecdsa-p521', 'ecdsa-with-SHA512', 'EC PRIVATE KEY'],
  ['rsa-2048', 'sha512WithRSAEncryption', 'RSA PRIVATE KEY'],
] as const)(
  'a CA of type %s issues certificates of its type, which work for mutual TLS',
  async (algorithm, signature, label) => {
    const options = { now: new Date(), random: systemRandom };
    const authority = await createAuthority({ algorithm, organization: 'talos', ...options });
    const client = await issueTalosClientCertificate(authority, { roles: ['os:admin'], ...options });
    const own = await issueServerCertificate(authority, { dnsNames: [], ipAddresses: ['127.0.0.1'], ...options });

    expect(algorithmOf(readCertificate(client.crt).publicKey)).toBe(algorithm);
    expect(readCertificate(client.crt).signatureAlgorithm).toBe(signature);
    expect(client.key).toContain(`BEGIN ${label}-`);
    expect(isIssuedBy(client.crt, authority.crt)).toBe(true);

    const server = createServer(
      { cert: own.crt, key: toOpenSslPem(own.key), ca: authority.crt, requestCert: true },
      (socket) => socket.end(socket.getPeerX509Certificate()?.subject ?? ''),
    ).listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');

    const { port } = server.address() as { port: number };
    const socket = connect({
      host: '127.0.0.1',
      port,
      cert: client.crt,
      key: toOpenSslPem(client.key),
      ca: authority.crt,
    });

    expect((await socket.toArray()).join('')).toBe('O=os:admin');
  },
);
