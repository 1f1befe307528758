/**
 * Shares a simulation's clock with other processes, over a loopback socket named in the world file. Each line is a JSON object: the simulator
 * sends `{"now": …}`, and the follower replies `{"next": …, "wasBusy": …}` once it is idle. Between polls, a follower sends `{"wake": true}`
 * if it has new work.
 */
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import type { SocketAddress } from '../../base/world.ts';
import { readLines } from './lines.ts';
import type { Follower, FollowerState, PacedClock } from './paced-clock.ts';

export interface ClockServer {
  readonly socket: SocketAddress;
  close(): void;
}

/** Timeout for a follower's reply, so that a suspended process cannot freeze the simulation. */
const REPLY_TIMEOUT_MS = 20_000;

const HOST = '127.0.0.1';

export async function openClockServer(clock: PacedClock): Promise<ClockServer> {
  const open = new Set<Socket>();
  const server = createServer({ noDelay: true }, (socket) => {
    open.add(socket);
    const { follower, end } = createSocketFollower(socket, clock);
    const leave = clock.join(follower);
    socket.on('error', () => socket.destroy());
    socket.once('close', () => {
      open.delete(socket);
      end();
      leave();
    });
  });
  server.listen(0, HOST);
  await once(server, 'listening');
  const address = server.address();

  return {
    socket: { host: HOST, port: typeof address === 'object' && address !== null ? address.port : 0 },
    close() {
      server.close();
      for (const socket of open) socket.destroy();
    },
  };
}

const IDLE_STATE: FollowerState = { wasBusy: false };

function createSocketFollower(socket: Socket, clock: PacedClock): { readonly follower: Follower; end(): void } {
  let answer: ((state: FollowerState) => void) | undefined;
  /** Set when the follower times out. It is skipped until it sends a message again. */
  let hasTimedOut = false;
  const settle = (state: FollowerState): void => {
    const settled = answer;
    answer = undefined;
    settled?.(state);
  };
  readLines(socket, clock.watch, (message) => {
    hasTimedOut = false;
    if ('wake' in message) clock.wake();
    else settle({ wasBusy: message['wasBusy'] === true, ...parseNextTimer(message['next']) });
  });

  return {
    end: () => settle(IDLE_STATE),
    follower: {
      ask(now) {
        if (hasTimedOut || socket.destroyed) return Promise.resolve(IDLE_STATE);
        return new Promise((resolve) => {
          const timer = setTimeout(() => {
            hasTimedOut = true;
            settle(IDLE_STATE);
          }, REPLY_TIMEOUT_MS);
          answer = (state) => {
            clearTimeout(timer);
            resolve(state);
          };
          socket.write(`${JSON.stringify({ now })}\n`);
        });
      },
    },
  };
}

function parseNextTimer(value: unknown): Pick<FollowerState, 'next'> {
  return typeof value === 'number' ? { next: value } : {};
}
