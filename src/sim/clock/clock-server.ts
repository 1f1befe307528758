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
const LONGEST_ANSWER_MS = 20_000;

const HOST = '127.0.0.1';

export async function openClockServer(clock: PacedClock): Promise<ClockServer> {
  const open = new Set<Socket>();
  const server = createServer({ noDelay: true }, (socket) => {
    open.add(socket);
    const { follower, end } = followerAt(socket, clock);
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

const ABSENT: FollowerState = { wasBusy: false };

function followerAt(socket: Socket, clock: PacedClock): { readonly follower: Follower; end(): void } {
  let answer: ((state: FollowerState) => void) | undefined;
  /** Set when the follower times out. It is skipped until it sends a message again. */
  let isStopped = false;
  const settle = (state: FollowerState): void => {
    const settled = answer;
    answer = undefined;
    settled?.(state);
  };
  readLines(socket, clock.watch, (message) => {
    isStopped = false;
    if ('wake' in message) clock.wake();
    else settle({ wasBusy: message['wasBusy'] === true, ...nextOf(message['next']) });
  });
  return {
    end: () => settle(ABSENT),
    follower: {
      ask(now) {
        if (isStopped || socket.destroyed) return Promise.resolve(ABSENT);
        return new Promise((resolve) => {
          const timer = setTimeout(() => {
            isStopped = true;
            settle(ABSENT);
          }, LONGEST_ANSWER_MS);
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

function nextOf(value: unknown): Pick<FollowerState, 'next'> {
  return typeof value === 'number' ? { next: value } : {};
}
