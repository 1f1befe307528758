import type { IncomingMessage } from 'node:http';
import { createServer, type Server } from 'node:https';
import { TLSSocket } from 'node:tls';
import { afterAll, describe, expect, test } from 'vitest';
import { createInProcessKubernetesConnector } from '../../../src/kubernetes/in-process.ts';
import type { KubernetesCredentials, KubernetesSession } from '../../../src/kubernetes/port.ts';
import { createSocketKubernetesConnector } from '../../../src/kubernetes/sockets.ts';
import type { KubernetesReply, KubernetesRequest } from '../../../src/kubernetes/transport.ts';
import { createAuthority } from '../../../src/pki/authority.ts';
import { issueKubernetesClientCertificate, issueServerCertificate } from '../../../src/pki/issue.ts';
import type { PemPair } from '../../../src/pki/pem.ts';
import { wallClock, systemRandom } from '../../../src/base/system.ts';
import type { Dialer } from '../../../src/base/world.ts';
import { createManualClock } from '../../support/manual-clock.ts';
import { describeKubernetes, type Replies } from './kubernetes.ts';

const clock = wallClock;
const issue = { now: new Date(), random: systemRandom };
const authority = await createAuthority({ ...issue, algorithm: 'ecdsa-p256', organization: 'kubernetes' });
const client = await issueKubernetesClientCertificate(authority, issue);
const credentials: KubernetesCredentials = { caPem: authority.crt, certPem: client.crt, keyPem: client.key };
const target = { host: '10.0.4.101', port: 6443 };
const servers: Server[] = [];

afterAll(() => {
  for (const server of servers) {
    server.closeAllConnections();
    server.close();
  }
});

describeKubernetes('in process', {
  session: async (replies) =>
    createInProcessKubernetesConnector(clock, { send: (request) => answer(replies, request) }).connect(
      target,
      credentials,
    ),
});

describeKubernetes('sockets', { session: (replies) => socketSession(replies) });

describe('sockets', () => {
  const replies = new Map([['/version', { status: 200, body: '{"gitVersion":"v1.36.3"}' }]]);

  test('the certificate is checked against the address of the spec, not of the socket', async () => {
    const session = await socketSession(replies, { ips: ['127.0.0.1'] });

    await expect(session.version()).rejects.toMatchObject({ code: 'identity-mismatch' });
    session.close();
  });

  test("another cluster's API is told from a broken one", async () => {
    const other = await createAuthority({ ...issue, algorithm: 'ecdsa-p256', organization: 'kubernetes' });
    const session = await socketSession(replies, { signer: other });

    await expect(session.version()).rejects.toMatchObject({ code: 'identity-mismatch' });
    session.close();
  });

  test('a client certificate of another authority is refused with its reason', async () => {
    const other = await createAuthority({ ...issue, algorithm: 'ecdsa-p256', organization: 'kubernetes' });
    const stranger = await issueKubernetesClientCertificate(other, issue);
    const session = await socketSession(replies, {
      credentials: { caPem: authority.crt, certPem: stranger.crt, keyPem: stranger.key },
    });

    await expect(session.version()).rejects.toMatchObject({ code: 'permission-denied' });
    session.close();
  });

  test('nothing there, and nothing listening, are unreachable', async () => {
    const nowhere = createSocketKubernetesConnector({ clock, dialer: { dial: () => undefined } }).connect(
      target,
      credentials,
    );
    const closed = createSocketKubernetesConnector({
      clock,
      dialer: { dial: () => ({ host: '127.0.0.1', port: 1 }) },
    }).connect(target, credentials);

    await expect(nowhere.version()).rejects.toMatchObject({ code: 'unreachable' });
    await expect(closed.version()).rejects.toMatchObject({ code: 'unreachable' });
  });

  test('the wait for a socket does not count for the deadline while the server answers', async () => {
    const own = createManualClock();
    const held: (() => void)[] = [];

    // The calls of all four sockets are answered together, after three of their five seconds.
    const slowly = (): Promise<KubernetesReply> =>
      new Promise((resolve) => {
        if (held.push(() => resolve({ status: 200, body: 'ok' })) < 4) return;
        const batch = held.splice(0);
        void own.advance(3_000).then(() => batch.map((release) => release()));
      });
    const server = await listen(new Map([['/readyz', slowly]]));
    const dialer: Dialer = { dial: () => ({ host: '127.0.0.1', port: portOf(server) }) };
    const session = createSocketKubernetesConnector({ clock: own, dialer }).connect(target, credentials);

    await expect(Promise.all(Array.from({ length: 16 }, () => session.ready()))).resolves.toHaveLength(16);
    session.close();
  });

  test('with a silent server, all calls that wait for a socket end within two deadlines', async () => {
    const own = createManualClock();
    const server = await listen(new Map());
    const dialer: Dialer = { dial: () => ({ host: '127.0.0.1', port: portOf(server) }) };
    const session = createSocketKubernetesConnector({ clock: own, dialer }).connect(target, credentials);

    const calls = Promise.allSettled(Array.from({ length: 16 }, () => session.ready()));
    await own.advance(10_000);

    expect(await calls).toMatchObject(Array.from({ length: 16 }, () => ({ reason: { code: 'deadline' } })));
    session.close();
  });

  test('a server that died between two calls is met again', async () => {
    let dialled = 0;
    const first = await listen(replies);
    const second = await listen(replies);
    const dialer: Dialer = { dial: () => ({ host: '127.0.0.1', port: portOf((dialled += 1) === 1 ? first : second) }) };
    const session = createSocketKubernetesConnector({ clock, dialer }).connect(target, credentials);
    await session.version();
    first.closeAllConnections();

    expect(await session.version()).toBe('v1.36.3');
    session.close();
  });
});

interface SocketOptions {
  readonly ips?: readonly string[];
  readonly signer?: PemPair;
  readonly credentials?: KubernetesCredentials;
}

async function socketSession(replies: Replies, options: SocketOptions = {}): Promise<KubernetesSession> {
  const server = await listen(replies, options);
  const dialer: Dialer = { dial: () => ({ host: '127.0.0.1', port: portOf(server) }) };
  return createSocketKubernetesConnector({ clock, dialer }).connect(target, options.credentials ?? credentials);
}

async function listen(replies: Replies, options: SocketOptions = {}): Promise<Server> {
  const pair = await issueServerCertificate(options.signer ?? authority, {
    ...issue,
    dnsNames: ['kubernetes'],
    ipAddresses: options.ips ?? [target.host],
  });
  const server = createServer(
    { key: pair.key, cert: pair.crt, ca: authority.crt, requestCert: true, rejectUnauthorized: false },
    (request: IncomingMessage, response) => {
      // As kube-apiserver: a foreign certificate is no matter of TLS.
      const isKnown = request.socket instanceof TLSSocket && request.socket.authorized;
      void (
        isKnown
          ? requestOf(request).then((sent) => answer(replies, sent))
          : Promise.resolve({ status: 401, body: '{"message":"Unauthorized"}' })
      ).then(({ status, body, retryAfterMs }: KubernetesReply) =>
        response
          .writeHead(status, retryAfterMs === undefined ? {} : { 'retry-after': String(retryAfterMs / 1_000) })
          .end(body),
      );
    },
  );
  server.on('tlsClientError', (_: Error, socket: TLSSocket) => socket.destroy());
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));

  return server;
}

function portOf(server: Server): number {
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('the server does not listen');
  return address.port;
}

async function requestOf(
  request: IncomingMessage,
): Promise<Pick<KubernetesRequest, 'path' | 'body'> & { method: string }> {
  const parts: Buffer[] = [];
  for await (const part of request) parts.push(Buffer.from(part));
  return { method: request.method ?? '', path: request.url ?? '', body: Buffer.concat(parts).toString('utf8') };
}

function answer(
  replies: Replies,
  { method, path, body = '' }: { readonly method: string; readonly path: string; readonly body?: string },
): Promise<KubernetesReply> {
  const reply = replies.get(method === 'GET' ? path.replace(/[?&]limit=500$/, '') : `${method} ${path}`);
  if (reply === undefined) return new Promise(() => undefined);
  return Promise.resolve(typeof reply === 'function' ? reply(body) : reply);
}
