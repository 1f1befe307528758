/** Opens the port of a server. */
import { once } from 'node:events';
import type { Server } from 'node:net';
import { IchorError } from './errors.ts';

export interface ListenAddress {
  readonly host: string;
  readonly port: number;
}

/** Resolves with the bound port, which the system chooses if `port` is 0. */
export async function startListening(server: Server, { host, port }: ListenAddress): Promise<number> {
  server.listen(port, host);
  try {
    await once(server, 'listening');
  } catch (reason) {
    const code = reason instanceof Error && 'code' in reason ? String(reason.code) : '';
    throw new IchorError('failed', `cannot listen at ${hostAndPort(host, port)}: ${code}`, {
      cause: reason,
      hint: code === 'EADDRINUSE' ? 'The port is in use. Choose another one.' : 'Use an address of this machine.',
    });
  }

  const address = server.address();
  return address !== null && typeof address === 'object' ? address.port : port;
}

export function hostAndPort(host: string, port: number): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`;
}
