/** The HTTP server of `ichor watch` and `ichor ui`. */
import { createServer } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { getRequestListener } from '@hono/node-server';
import { Hono } from 'hono';
import type { Watch } from '../app/watch/watch.ts';
import { startListening, type ListenAddress } from '../base/listen.ts';

/** `/healthz` tells of the service and not of its clusters: a restart would not heal those. */
export function createApp(watch: Pick<Watch, 'whyUnwell'>): Hono {
  return new Hono().get('/healthz', (request) => {
    const why = watch.whyUnwell();
    return why === undefined ? request.text('ok\n') : request.text(`${why}\n`, 503);
  });
}

export interface Listening {
  readonly port: number;
  /** Also ends open streams. */
  close(): Promise<void>;
}

export async function listen(
  app: Pick<Hono, 'fetch'>,
  address: ListenAddress,
  tls?: { readonly cert: string; readonly key: string },
): Promise<Listening> {
  const listener = getRequestListener(app.fetch, { overrideGlobalObjects: false });
  const server = tls === undefined ? createServer(listener) : createTlsServer(tls, listener);
  return {
    port: await startListening(server, address),
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}
