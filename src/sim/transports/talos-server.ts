/** One generation of a machine's Talos API or trustd: HTTP/2 over TLS with a fixed certificate and client authentication mode. */
import { createSecureServer, type ServerHttp2Session } from 'node:http2';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { createContextValues, type ConnectRouter } from '@connectrpc/connect';
import { toOpenSslPem } from '../../pki/keys.ts';
import { hasOnlyClientAuth, rolesOf, type Caller } from '../api/caller.ts';
import { PEER_KEY, type Peer } from '../api/call.ts';
import { requiresTls13, type TalosVersion } from '../versions.ts';
import type { ServerIdentity } from './certificates.ts';
import { createGrpcHandler } from './grpc-server.ts';
import type { ServerGeneration } from './listener.ts';
import { queueForLaterTurn } from './turns.ts';

export interface TalosServerOptions {
  readonly routes: (router: ConnectRouter) => void;
  readonly identity: ServerIdentity;
  readonly version: TalosVersion;
}

/** Talos' maximum gRPC message size, for requests and responses. */
const MESSAGE_LIMIT = 32 * 2 ** 20;

export function createTalosServer({ routes, identity, version }: TalosServerOptions): ServerGeneration {
  const handler = createGrpcHandler({ routes, maxMessageBytes: MESSAGE_LIMIT });
  const asksClients = identity.clientAuthorities !== undefined;
  const server = createSecureServer({
    cert: identity.pair.crt,
    key: toOpenSslPem(identity.pair.key),
    minVersion: requiresTls13(version) ? 'TLSv1.3' : 'TLSv1.2',
    requestCert: asksClients,
    rejectUnauthorized: asksClients,
    ca: identity.clientAuthorities && [...identity.clientAuthorities],
  });
  const sessions = new Set<ServerHttp2Session>();
  server.on('session', (session) => {
    sessions.add(session);
    session.on('close', () => sessions.delete(session));
    session.on('error', () => session.destroy());

    // The caller is the same for all streams of a connection.
    const peer: Peer = { caller: callerOf(session.socket), break: () => session.destroy() };
    const values = createContextValues().set(PEER_KEY, peer);
    session.on('stream', (stream, headers) => {
      stream.on('error', () => undefined);
      queueForLaterTurn(session, () => {
        if (!stream.destroyed) handler(stream, headers, values);
      });
    });
  });

  if (asksClients) {
    server.prependListener('secureConnection', (socket) => {
      const certificate = socket.getPeerX509Certificate();
      if (certificate === undefined || !hasOnlyClientAuth(certificate)) socket.destroy();
    });
  }

  // A failed handshake must not stop the server.
  server.on('tlsClientError', () => undefined);
  server.on('error', () => undefined);

  return {
    take: (socket) => {
      server.emit('connection', socket);
    },
    retire: () => {
      for (const session of sessions) session.close();
    },
    destroy: () => {
      for (const session of sessions) session.destroy();
      server.close();
    },
  };
}

function callerOf(socket: Socket | TLSSocket): Caller {
  if (!(socket instanceof TLSSocket)) return { kind: 'anonymous' };
  const certificate = socket.getPeerX509Certificate();
  return certificate === undefined ? { kind: 'anonymous' } : { kind: 'certificate', roles: rolesOf(certificate) };
}
