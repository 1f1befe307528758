/** The config server's HTTP or HTTPS listener. It converts requests and responses to and from plain data. */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { messageOf } from '../../base/errors.ts';
import type { ConfigServer } from './config-server.ts';
import type { Answer, ConfigRequest } from './exchange.ts';

export interface ListenerOptions {
  readonly server: Pick<ConfigServer, 'answer'>;
  /** The certificate and key, as PEM. If absent, the server uses plain HTTP. */
  readonly tls?: { readonly cert: string; readonly key: string };
  /** Returns the MAC for an IP address, if known. */
  neighbourOf(address: string): Promise<string | undefined>;
  readonly onProblem: (reason: unknown) => void;
}

/** The size limit for a request's form body. Talos sends only a few hundred bytes. */
const MAX_FORM_BYTES = 8_192;

/** Creates the server. The caller must call `listen`. */
export function createConfigListener(options: ListenerOptions): Server {
  const listener = (request: IncomingMessage, response: ServerResponse): void => {
    void handleRequest(options, request, response).catch((reason: unknown) => {
      options.onProblem(reason);
      response.destroy();
    });
  };
  return options.tls === undefined
    ? createServer(listener)
    : createSecureServer({ ...options.tls, minVersion: 'TLSv1.2' }, listener);
}

async function handleRequest(
  { server, neighbourOf, tls }: ListenerOptions,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const form = await readForm(request);
  if (form === undefined) {
    response.writeHead(413, { connection: 'close' }).end();
    return;
  }

  // Strip the IPv6 prefix that a dual-stack socket adds to IPv4 clients.
  const address = (request.socket.remoteAddress ?? '').replace(/^::ffff:/, '');
  const path = (request.url ?? '').split('?')[0] ?? '';
  const bearer = /^Bearer (\S+)$/i.exec(request.headers.authorization ?? '')?.[1];
  const configRequest: ConfigRequest = {
    method: request.method ?? '',
    path,
    origin: `${tls === undefined ? 'http' : 'https'}://${request.headers.host ?? ''}`,
    form,
    address,
    bearer,
    // Look up the MAC only for the first request, which identifies the machine. The lookup may have to run a program.
    ...(path === '/device/code' && (await lookUpNeighbour(neighbourOf, address))),
  };
  await send(await server.answer(configRequest), response);
}

async function lookUpNeighbour(
  neighbourOf: ListenerOptions['neighbourOf'],
  address: string,
): Promise<Pick<ConfigRequest, 'neighbour' | 'neighbourError'>> {
  try {
    return { neighbour: await neighbourOf(address) };
  } catch (reason) {
    return { neighbourError: messageOf(reason) };
  }
}

async function readForm(request: IncomingMessage): Promise<URLSearchParams | undefined> {
  const chunks: Buffer[] = [];
  let length = 0;

  for await (const chunk of request) {
    length += chunk.length;
    if (length > MAX_FORM_BYTES) return undefined;
    chunks.push(Buffer.from(chunk));
  }

  return new URLSearchParams(Buffer.concat(chunks).toString('utf8'));
}

/**
 * Delivery cannot be confirmed, so a response counts as sent if all of it was written to an open socket. The socket is checked because a
 * response also finishes on a closed one.
 */
async function send({ status, type, body = '', settled }: Answer, response: ServerResponse): Promise<void> {
  const isSent =
    response.socket?.destroyed === false &&
    (await new Promise<boolean>((resolve) => {
      response.once('finish', () => resolve(true));
      response.once('close', () => resolve(response.writableFinished));
      response.writeHead(status, {
        'cache-control': 'no-store',
        ...(type !== undefined && { 'content-type': type, 'content-length': Buffer.byteLength(body) }),
      });
      response.end(type === undefined ? undefined : body);
    }));
  await settled?.(isSent);
}
