/** Serves all simulated Image Factories over plain HTTP on one loopback socket. `x-forwarded-host` selects the factory. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { getRequestListener } from '@hono/node-server';
import type { SocketAddress } from '../../base/world.ts';
import type { SimFactories } from '../factory/factories.ts';

export interface FactoryServer {
  readonly socket: SocketAddress;
  close(): void;
}

export async function openFactoryServer(factories: SimFactories): Promise<FactoryServer> {
  const server = createServer(
    getRequestListener((request) => {
      const { host, pathname, search } = new URL(request.url);
      const meant = request.headers.get('x-forwarded-host') ?? host;
      return factories.at(meant).app.fetch(new Request(`https://${meant}${pathname}${search}`, request));
    }),
  );
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address();
  const port = typeof address === 'object' && address !== null ? address.port : 0;

  return {
    socket: { host: '127.0.0.1', port },
    close() {
      server.close();
      server.closeAllConnections();
    },
  };
}
