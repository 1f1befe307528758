/** The HTTP server of `ichor watch` and `ichor ui`. */
import { createServer, type RequestListener } from 'node:http';
import { createServer as createTlsServer, type Server } from 'node:https';
import { getRequestListener } from '@hono/node-server';
import { Hono } from 'hono';
import type { Watch } from '../app/watch/watch.ts';
import { startListening, type ListenAddress } from '../base/listen.ts';
import type { Host } from '../app/environment/host.ts';

/** `/healthz` reports on the service only, since restarting it would not fix an unhealthy cluster. */
export function createApp(watch: Pick<Watch, 'whyUnhealthy'>, { redactor }: Pick<Host, 'redactor'>): Hono {
  return new Hono().get('/healthz', (request) => {
    const why = watch.whyUnhealthy();
    return why === undefined ? request.text('ok\n') : request.text(`${redactor.redact(why)}\n`, 503);
  });
}

export interface Listening {
  readonly port: number;
  /** Also ends open streams. */
  close(): Promise<void>;
}

export interface TlsFiles {
  readonly cert: string;
  readonly key: string;
}

/** `tls` is called for each connection, and returns a new object after a certificate renewal. */
export async function listen(
  app: Pick<Hono, 'fetch'>,
  address: ListenAddress,
  tls?: () => TlsFiles,
): Promise<Listening> {
  const listener = getRequestListener(app.fetch, { overrideGlobalObjects: false });
  const server = tls === undefined ? createServer(listener) : createRenewingServer(tls, listener);

  return {
    port: await startListening(server, address),
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

function createRenewingServer(tls: () => TlsFiles, listener: RequestListener): Server {
  let used = tls();
  const server = createTlsServer(used, listener);
  return server.prependListener('connection', () => {
    const now = tls();
    if (now !== used) server.setSecureContext((used = now));
  });
}
