/** kube-apiserver of a simulated control plane over HTTPS. */
import { createServer } from 'node:https';
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { gzipSync } from 'node:zlib';
import { toOpenSslPem } from '../../pki/keys.ts';
import { answerWithFaults } from './kubernetes-faults.ts';
import type { Simulation } from '../simulation.ts';
import type { ServerIdentity } from './certificates.ts';
import type { ServerGeneration } from './listener.ts';

export interface KubernetesServerOptions {
  readonly simulation: Simulation;
  readonly machine: string;
  readonly identity: ServerIdentity;
}

/** Responses above this size are gzipped (k8s.io/apiserver pkg/endpoints/handlers/responsewriters/writers.go). */
const GZIP_BYTES = 128 * 1024;

export function createKubernetesServer({ simulation, machine, identity }: KubernetesServerOptions): ServerGeneration {
  const open = new Set<Socket>();
  const server = createServer(
    {
      cert: identity.pair.crt,
      key: toOpenSslPem(identity.pair.key),
      requestCert: true,
      rejectUnauthorized: false,
      ca: [...(identity.clientAuthorities ?? [])],
    },
    (request, response) => {
      if (simulation.view(machine).machine.isSilent) return;
      readBody(request)
        .then(async (body) => {
          const clientCertificate = certificateOf(request.socket);
          const contentType = request.headers['content-type'];
          const reply = await answerWithFaults(simulation, machine, {
            method: request.method ?? 'GET',
            path: request.url ?? '/',
            body,
            headers: request.headers,
            shownCertificate:
              request.socket instanceof TLSSocket ? request.socket.getPeerX509Certificate()?.toString() : undefined,
            clientCertificate,
            contentType,
          });
          const isPacked =
            Buffer.byteLength(reply.body) > GZIP_BYTES && /\bgzip\b/.test(request.headers['accept-encoding'] ?? '');
          response.writeHead(reply.status, {
            'content-type': reply.contentType,
            ...(isPacked && { 'content-encoding': 'gzip' }),
            ...(reply.retryAfterMs !== undefined && { 'retry-after': String(reply.retryAfterMs / 1_000) }),
          });
          response.end(isPacked ? gzipSync(reply.body, { level: 1 }) : reply.body);
        })
        .catch(() => response.destroy());
    },
  );
  server.on('tlsClientError', () => undefined);
  server.on('error', () => undefined);

  return {
    take: (socket) => {
      open.add(socket);
      socket.on('close', () => open.delete(socket));
      server.emit('connection', socket);
    },
    retire: () => server.closeIdleConnections(),
    destroy: () => {
      for (const socket of open) socket.destroy();
      server.close();
    },
  };
}

/** Only a certificate issued by the cluster's CA identifies a client. */
function certificateOf(socket: Socket): string | undefined {
  if (!(socket instanceof TLSSocket) || !socket.authorized) return undefined;
  return socket.getPeerX509Certificate()?.toString();
}

async function readBody(request: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of request) chunks.push(Buffer.from(chunk));
  return Buffer.concat(chunks).toString('utf8');
}
