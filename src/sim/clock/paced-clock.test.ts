import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { afterEach, describe, expect, test } from 'vitest';
import { sleep, withDeadline, type Clock } from '../../base/system.ts';
import { createPacedClock, type Follower, type PacedClock } from './paced-clock.ts';

/** At this speed, five simulated seconds take five real milliseconds. */
const SPEED = 1_000;

const ends: (() => void)[] = [];
afterEach(() => {
  for (const end of ends.splice(0)) end();
});

function paced(): PacedClock {
  const clock = createPacedClock(SPEED);
  ends.push(() => clock.close());
  return clock;
}

/** Blocks the event loop, to imitate a busy computer. */
function work(ms: number): void {
  const end = performance.now() + ms;
  while (performance.now() < end);
}

/** Starts a server that stays busy for longer than the simulated deadlines before it replies. Returns its port. */
async function slowServer(): Promise<number> {
  const server = createServer((socket) => {
    socket.on('data', () => {
      work(40);
      socket.end('here');
    });
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  ends.push(() => server.close());

  return (server.address() as AddressInfo).port;
}

async function ask(port: number, clock: Clock, deadlineMs: number): Promise<string> {
  const deadline = withDeadline(clock, deadlineMs);
  const socket = connect(port, '127.0.0.1');

  try {
    socket.write('who?');
    const [answer] = await once(socket, 'data', { signal: deadline.signal });
    return String(answer);
  } finally {
    deadline[Symbol.dispose]();
    socket.destroy();
  }
}

describe('a simulated clock that pauses while a process is busy', () => {
  test('a deadline does not expire while the server is busy with the reply', async () => {
    expect(await ask(await slowServer(), paced(), 5_000)).toBe('here');
  });

  test('a deadline expires if the server never replies', async () => {
    const server = createServer();
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    ends.push(() => server.close());
    const { port } = server.address() as AddressInfo;

    await expect(ask(port, paced(), 5_000)).rejects.toThrow();
  });

  test('timers fire in order of their due time, even if all are overdue', async () => {
    const clock = paced();
    const fired: number[] = [];
    const waits = [3_000, 1_000, 2_000].map((ms) => sleep(clock, ms).then(() => fired.push(ms)));
    clock.setTimer(1_500, () => fired.push(1_500))();
    work(20);
    await Promise.all(waits);

    expect(fired).toEqual([1_000, 2_000, 3_000]);
  });

  test("the clock pauses until a follower is idle, and polls it when the follower's timer is due", async () => {
    const clock = paced();
    const start = clock.now();
    const asked: number[] = [];
    let release: (() => void) | undefined;
    const follower: Follower = {
      async ask(now) {
        asked.push(now - start);
        if (asked.length === 1) await new Promise<void>((resolve) => (release = resolve));
        return { wasBusy: false, ...(now < start + 700 ? { next: start + 700 } : {}) };
      },
    };
    clock.join(follower);
    const rest = sleep(clock, 1_000);
    await new Promise((resolve) => setTimeout(resolve, 30));
    const whileItWorks = clock.now() - start;
    release?.();
    await rest;

    expect(whileItWorks).toBeLessThan(700);
    expect(asked).toContain(700);
  });
});
