/** Serves a simulated Proxmox API over HTTPS on a loopback socket, with a generated certificate. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:https';
import { X509Certificate } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import type { Duplex } from 'node:stream';
import { createAuthority } from '../../pki/authority.ts';
import { issueServerCertificate } from '../../pki/issue.ts';
import { systemRandom, wallClock } from '../../base/system.ts';
import type { SocketAddress } from '../../base/world.ts';
import type { SimulatedProxmox } from '../proxmox/proxmox.ts';

export interface ProxmoxServer {
  readonly socket: SocketAddress;
  /** The certificate's SHA-256 in lower-case hex, which clients pin instead of the real server's. */
  readonly fingerprint: string;
  /** The CA that signed the certificate, as PEM. */
  readonly authority: string;
  close(): void;
}

export async function openProxmoxServer(proxmox: SimulatedProxmox): Promise<ProxmoxServer> {
  const { host } = proxmox.definition;
  const issue = { now: wallClock.date(), random: systemRandom };
  const authority = await createAuthority({
    ...issue,
    algorithm: 'ecdsa-p256',
    organization: 'PVE Cluster Manager CA',
  });
  const isAddress = isIP(host) !== 0;
  const pair = await issueServerCertificate(authority, {
    ...issue,
    dnsNames: isAddress ? [] : [host],
    ipAddresses: isAddress ? [host] : [],
  });
  const open = new Set<Duplex>();
  const server = createServer({ cert: pair.crt, key: pair.key }, (request, response) => {
    readBody(request)
      .then((form) =>
        proxmox.answer({
          method: request.method ?? 'GET',
          path: (request.url ?? '/').replace(/^\/api2\/json/, ''),
          form,
          authorization: request.headers.authorization,
        }),
      )
      .then(({ status, reason, body }) => {
        response.writeHead(status, reason, { 'content-type': 'application/json;charset=UTF-8' });
        response.end(body);
      })
      .catch(() => response.destroy());
  });
  server.on('connection', (socket) => {
    open.add(socket);
    socket.on('close', () => open.delete(socket));
  });
  server.on('tlsClientError', () => undefined);
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');

  return {
    socket: addressOf(server),
    fingerprint: new X509Certificate(pair.crt).fingerprint256.replaceAll(':', '').toLowerCase(),
    authority: authority.crt,
    close() {
      server.close();
      for (const socket of open) socket.destroy();
    },
  };
}

async function readBody(request: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of request) chunks.push(Buffer.from(chunk));
  return Buffer.concat(chunks).toString('utf8');
}

function addressOf(server: Server): SocketAddress {
  const address = server.address();
  return typeof address === 'object' && address !== null
    ? { host: address.address, port: address.port }
    : { host: '127.0.0.1', port: 0 };
}
