/** A port of the loopback address for a program that cannot choose its own, or one at which nothing may answer. */
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';

/**
 * Below the ports that the system gives to `listen(0)` and to outgoing connections. One of those would be free for any other test again
 * in the seconds that a program needs to start.
 */
const FIRST = 20_000;
const PAIRS = 5_000;

/** No other test is given the port while this process lives: it holds the next port as its claim. */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = FIRST + 2 * randomInt(PAIRS);
    const claim = await listenIfFree(port + 1);
    if (claim === undefined) continue;

    claim.unref();
    const trial = await listenIfFree(port);
    if (trial === undefined) continue;

    await once(trial.close(), 'close');
    return port;
  }
}

async function listenIfFree(port: number): Promise<Server | undefined> {
  const server = createServer().listen(port, '127.0.0.1');
  try {
    await once(server, 'listening');
    return server;
  } catch (reason) {
    if (reason instanceof Error && 'code' in reason && reason.code === 'EADDRINUSE') return undefined;
    throw reason;
  }
}
