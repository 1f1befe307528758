/** Serves all simulated BMCs and plugs on one loopback socket. In a simulation, Ichor sends its power requests here as JSON. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import type { SocketAddress } from '../../base/world.ts';
import type { PowerDevices } from '../power/devices.ts';

export async function openPowerServer(
  devices: PowerDevices,
): Promise<{ readonly socket: SocketAddress; close(): void }> {
  const server = createServer((request, response) => {
    text(request)
      .then((call) => devices(JSON.parse(call)))
      .then((answer) => response.setHeader('connection', 'close').end(JSON.stringify({ answer })))
      .catch(() => response.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = server.address();

  return {
    socket: { host: '127.0.0.1', port: typeof address === 'object' ? (address?.port ?? 0) : 0 },
    close: () => server.close().closeAllConnections(),
  };
}
