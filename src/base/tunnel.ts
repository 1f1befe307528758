/** Opens TCP connections, directly or through an HTTP CONNECT (RFC 9110) or SOCKS5 proxy. TLS is end-to-end, so the proxy sees no credentials. */
import { once, addAbortListener } from 'node:events';
import { connect, isIP, type Socket } from 'node:net';
import { unescape } from 'node:querystring';
import { IchorError, messageOf } from './errors.ts';
import { parseProxy, type HttpProxy } from './proxy.ts';
import { socketKey, type SocketAddress } from './world.ts';
import { DUAL_STACK } from './network-policy.ts';
import { ADDRCONFIG, lookup } from 'node:dns';
import { wallClock } from './system.ts';
import { firstConnection } from './first-connection.ts';

export interface TunnelProxy {
  /** Includes the credentials: never print it. */
  readonly url: string;
  readonly origin: string;
  open(target: SocketAddress, signal: AbortSignal): Promise<Socket>;
}

/** Parses the proxy URL in `value`. `name` is its environment variable, used in error messages. */
export function tunnelProxy(name: string, value: string): TunnelProxy {
  if (/^socks5h?:\/\/./i.test(value) && URL.canParse(value)) {
    const url = new URL(value.replace(/^\w+/, 'socks5'));
    return {
      url: url.href,
      origin: `socks5://${url.host}`,
      open: (target, signal) => throughSocks(url, target, signal),
    };
  }

  if (/^(?!https?:)\w+:\/\//i.test(value))
    throw new IchorError('invalid-input', `${name} is not the address of an HTTP or SOCKS5 proxy`, {
      hint: 'Write it as http://HOST:PORT or socks5://HOST:PORT.',
    });

  const proxy = parseProxy(name, value);
  const url = value.includes('://') ? value : `http://${value}`;
  return { url, origin: proxy.origin, open: (target, signal) => throughHttp(proxy, target, signal) };
}

/** `signal` aborts the connection attempt, but not an established connection. */
export async function connectDirectly({ host, port }: SocketAddress, signal: AbortSignal): Promise<Socket> {
  if (isIP(host) !== 0) return connectToIp(host, port, signal);
  const addresses = await lookUp(host, signal);
  return firstConnection(addresses, (ip, attempt) => connectToIp(ip, port, attempt), { clock: wallClock, signal });
}

/** A lookup cannot be cancelled, so an abort only ends the wait for it. */
function lookUp(name: string, signal: AbortSignal): Promise<readonly string[]> {
  return new Promise((resolve, reject) => {
    const onAbort = addAbortListener(signal, () => reject(signal.reason));
    lookup(name, { all: true, hints: ADDRCONFIG }, (error, found) => {
      onAbort[Symbol.dispose]();
      if (error) reject(error);
      else resolve(found.map(({ address }) => address));
    });
  });
}

async function connectToIp(host: string, port: number, signal: AbortSignal): Promise<Socket> {
  const socket = connect({ host, port, noDelay: true }).on('error', () => undefined);
  try {
    await once(socket, 'connect', { signal });
    return socket;
  } catch (reason) {
    socket.destroy();
    throw reason;
  }
}

function hostOf({ hostname }: URL): string {
  return hostname.replace(/^\[|\]$/g, '');
}

async function throughHttp(proxy: HttpProxy, { host, port }: SocketAddress, signal: AbortSignal): Promise<Socket> {
  const url = new URL(proxy.origin);
  const { request } = await (url.protocol === 'https:' ? import('node:https') : import('node:http'));
  const path = socketKey(host, port);
  const headers = {
    host: path,
    ...(proxy.authorization !== undefined && { 'proxy-authorization': proxy.authorization }),
  };

  // Without `servername`, Node would use the Host header as the proxy's TLS name.
  const servername = isIP(hostOf(url)) === 0 ? url.hostname : '';
  const sent = request(url, { method: 'CONNECT', path, headers, servername, agent: false, ...DUAL_STACK }).on(
    'error',
    () => undefined,
  );

  try {
    const [{ statusCode }, socket] = await once(sent.end(), 'connect', { signal });
    if (statusCode >= 200 && statusCode < 300) return socket.on('error', () => undefined);
    socket.destroy();
    throw new Error(`it answered ${statusCode}`);
  } catch (reason) {
    sent.destroy();
    throw reason;
  }
}

/** Connects through a SOCKS5 proxy. The proxy resolves host names, as it does for talosctl. */
async function throughSocks(url: URL, destination: SocketAddress, signal: AbortSignal): Promise<Socket> {
  const { SocksClient } = await import('socks');
  const address = { host: hostOf(url), port: Number(url.port || 1080) };
  const socket = await connectDirectly(address, signal);
  const stop = (): void => void socket.destroy();
  signal.addEventListener('abort', stop, { once: true });
  const proxy = { ...address, type: 5, userId: unescape(url.username), password: unescape(url.password) } as const;

  // The library's error holds the password, so only its message is kept.
  const failure = await SocksClient.createConnection({
    command: 'connect',
    proxy,
    destination,
    existing_socket: socket,
  }).then(() => undefined, messageOf);
  signal.removeEventListener('abort', stop);
  if (failure === undefined) return socket;

  stop();
  throw new Error(failure);
}
