/** External load balancers for endpoints that are not a machine's address. They forward TCP to the API servers round-robin. */
import { once } from 'node:events';
import { connect, createServer, type Server } from 'node:net';
import type { SocketAddress } from '../../base/world.ts';

export class OutsideBalancers {
  readonly #backendsOf: (endpoint: string) => readonly SocketAddress[];
  readonly #servers = new Map<string, Server>();
  #nextBackend = 0;

  constructor(backendsOf: (endpoint: string) => readonly SocketAddress[]) {
    this.#backendsOf = backendsOf;
  }

  /** Undefined until the endpoint's balancer is listening. */
  address(endpoint: string): SocketAddress | undefined {
    const address = this.#servers.get(endpoint)?.address();
    return typeof address === 'object' && address !== null ? { host: address.address, port: address.port } : undefined;
  }

  async open(endpoint: string): Promise<void> {
    if (this.#servers.has(endpoint)) return;

    const server = createServer({ noDelay: true }, (client) => {
      client.on('error', () => client.destroy());
      const backends = this.#backendsOf(endpoint);
      const backend = backends[this.#nextBackend++ % backends.length];
      if (backend === undefined) return client.destroy();

      const upstream = connect({ ...backend, noDelay: true });
      upstream.on('error', () => client.destroy());
      upstream.on('close', () => client.destroy());
      client.on('close', () => upstream.destroy());
      client.pipe(upstream).pipe(client);
    });
    this.#servers.set(endpoint, server);
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
  }

  close(): void {
    for (const server of this.#servers.values()) server.close();
  }
}
