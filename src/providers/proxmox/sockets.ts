/**
 * The port over TLS sockets. The server is judged before a byte of the request is written, since each carries the token: that is why
 * the connection is made here and not by Node's agent.
 */
import { request } from 'node:https';
import { isIP } from 'node:net';
import { checkServerIdentity, connect, type TLSSocket } from 'node:tls';
import { IchorError } from '../../base/errors.ts';
import type { Clock } from '../../base/system.ts';
import { socketKey, type Dialer } from '../../base/world.ts';
import type { ProxmoxConnector, ProxmoxTarget } from './port.ts';
import { createProxmoxConnector } from './session.ts';
import type { ProxmoxReply, ProxmoxRequest } from './transport.ts';

export interface SocketConnectorOptions {
  readonly clock: Clock;
  readonly dialer: Dialer;
}

export function createSocketProxmoxConnector({ clock, dialer }: SocketConnectorOptions): ProxmoxConnector {
  return createProxmoxConnector(clock, (target, token) => ({
    async send(call, signal) {
      const socket = await openSocket(target, dialer, signal);
      return exchange({ target, token, socket }, call, signal);
    },
  }));
}

interface Line {
  readonly target: ProxmoxTarget;
  readonly token: string;
  readonly socket: TLSSocket;
}

function exchange({ target, token, socket }: Line, call: ProxmoxRequest, signal: AbortSignal): Promise<ProxmoxReply> {
  const { method, path, form } = call;
  const headers = {
    host: socketKey(target.host, target.port),
    accept: 'application/json',
    authorization: `PVEAPIToken=${token}`,
    // Its server takes no chunked bodies (pve-http-server AnyEvent.pm).
    ...(form === undefined
      ? {}
      : { 'content-type': 'application/x-www-form-urlencoded', 'content-length': Buffer.byteLength(form) }),
  };
  return new Promise((resolve, reject) => {
    const sent = request(
      { method, path: `/api2/json${path}`, headers, signal, createConnection: () => socket },
      (response) => {
        const chunks: Buffer[] = [];
        response.on('data', (chunk: Buffer) => chunks.push(chunk));
        response.on('error', reject);
        response.on('end', () =>
          resolve({
            status: response.statusCode ?? 0,
            reason: response.statusMessage ?? '',
            body: Buffer.concat(chunks).toString('utf8'),
          }),
        );
      },
    );
    sent.on('error', reject);
    sent.end(form);
  });
}

async function openSocket(target: ProxmoxTarget, dialer: Dialer, signal: AbortSignal): Promise<TLSSocket> {
  const place = dialer.dial(target.host, target.port);
  const server = socketKey(target.host, target.port);
  if (place === undefined) throw new IchorError('unreachable', `Proxmox API at ${server}: nothing is there`);
  signal.throwIfAborted();
  const routed = await dialer.proxies?.connect(place, signal);
  return new Promise((resolve, reject) => {
    const socket = connect({
      ...(routed === undefined ? place : { socket: routed }),
      // Judged below, with more to say than a code.
      rejectUnauthorized: false,
      servername: isIP(target.host) === 0 ? target.host : '',
      checkServerIdentity: (_dialled, certificate) => checkServerIdentity(target.host, certificate),
      ...(target.trust.kind === 'authority' ? { ca: target.trust.pem } : {}),
    });
    const stop = (): void => {
      socket.destroy();
      reject(signal.reason);
    };
    signal.addEventListener('abort', stop, { once: true });
    socket.once('error', (reason) => {
      signal.removeEventListener('abort', stop);
      reject(reason);
    });
    socket.once('secureConnect', () => {
      signal.removeEventListener('abort', stop);
      const stranger = strangerAt(server, target, socket);
      if (stranger === undefined) resolve(socket);
      else {
        socket.destroy();
        reject(stranger);
      }
    });
  });
}

/** Why the server is not the one that is meant; undefined when it is. */
function strangerAt(server: string, { trust }: ProxmoxTarget, socket: TLSSocket): IchorError | undefined {
  const shown = socket.getPeerX509Certificate()?.fingerprint256 ?? '';
  if (trust.kind === 'fingerprint' ? shown.replaceAll(':', '').toLowerCase() === trust.sha256 : socket.authorized)
    return undefined;
  const why =
    trust.kind === 'fingerprint'
      ? 'its certificate has another fingerprint than `proxmox.fingerprint` says'
      : `its certificate is not trusted (${String(socket.authorizationError)})`;
  return new IchorError('identity-mismatch', `Proxmox API at ${server}: ${why}; the token was not sent`, {
    hint: `It showed ${shown}. If \`pvenode cert info\` on that host says the same, write it as \`proxmox.fingerprint\`; or name its authority as \`proxmox.ca\`.`,
  });
}
