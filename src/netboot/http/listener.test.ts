import { once } from 'node:events';
import { connect } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import type { Answer, ConfigRequest } from './exchange.ts';
import { createConfigListener } from './listener.ts';
import { neighboursIn, neighboursInArpOutput } from './neighbours.ts';

const listeners: ReturnType<typeof createConfigListener>[] = [];

async function open(
  answer: (asked: ConfigRequest) => Promise<Answer>,
  neighbourOf = async () => '02:00:00:00:00:01',
): Promise<number> {
  const listener = createConfigListener({
    server: { answer },
    neighbourOf,
    onProblem: () => undefined,
  });
  listeners.push(listener);
  listener.listen(0, '127.0.0.1');
  await once(listener, 'listening');
  const address = listener.address();

  return address !== null && typeof address === 'object' ? address.port : 0;
}

afterEach(() => {
  for (const listener of listeners.splice(0)) {
    listener.closeAllConnections();
    listener.close();
  }
});

describe('the listener of the config server', () => {
  it("passes on the request and the client's address, and forbids caching of the response", async () => {
    const asked: ConfigRequest[] = [];
    const settled: boolean[] = [];
    const port = await open(async (question) => {
      asked.push(question);
      return { status: 200, type: 'application/yaml', body: 'ü', settled: async (isSent) => void settled.push(isSent) };
    });

    const answer = await fetch(`http://127.0.0.1:${port}/device/code?x=1`, {
      headers: { authorization: 'Bearer abc' },
    });

    expect(await answer.text()).toBe('ü');
    expect(answer.headers.get('cache-control')).toBe('no-store');
    expect(asked).toMatchObject([
      {
        method: 'GET',
        path: '/device/code',
        origin: `http://127.0.0.1:${port}`,
        bearer: 'abc',
        address: '127.0.0.1',
        neighbour: '02:00:00:00:00:01',
      },
    ]);
    expect(settled).toEqual([true]);
  });

  it('reports the response as not sent if the machine disconnects first', async () => {
    let tell: (isSent: boolean) => void = () => undefined;
    const isSent = new Promise<boolean>((resolve) => (tell = resolve));
    const port = await open(async () => {
      client.destroy();
      await gone;
      return { status: 200, type: 'application/yaml', body: 'secret', settled: async (sent) => tell(sent) };
    });
    const gone = new Promise((resolve) => {
      listeners.at(-1)?.once('connection', (socket) => socket.once('close', resolve));
    });
    const client = connect(port, '127.0.0.1');
    client.write('GET /config HTTP/1.1\r\nhost: x\r\n\r\n');

    expect(await isSent).toBe(false);
  });

  it('rejects an oversized request body', async () => {
    const port = await open(async () => ({ status: 200 }));

    const answer = await fetch(`http://127.0.0.1:${port}/token`, { method: 'POST', body: 'x'.repeat(10_000) });

    expect(answer.status).toBe(413);
  });

  it('finds the MAC for an IP address if its ARP entry is complete', () => {
    const table = `IP address       HW type     Flags       HW address            Mask     Device
10.0.4.250       0x1         0x2         00:23:24:00:00:AA     *        eth0
10.0.4.251       0x1         0x0         00:00:00:00:00:00     *        eth0
`;

    expect(['10.0.4.250', '10.0.4.251', '10.0.4.25'].map((address) => neighboursIn(table).get(address))).toEqual([
      '00:23:24:00:00:aa',
      undefined,
      undefined,
    ]);
  });
});

describe('the ARP table on non-Linux systems', () => {
  it.each([
    ['macOS', '? (10.0.4.25) at (incomplete) on en0\n? (10.0.4.250) at 0:23:24:0:a:11 on en0 ifscope [ethernet]\n'],
    ['Windows', 'Interface: 10.0.4.25 --- 0xb\r\n  10.0.4.250            00-23-24-00-0a-11     dynamic\r\n'],
  ])('is read from the output of arp on %s', (_, output) => {
    expect(neighboursInArpOutput(output).get('10.0.4.250')).toBe('00:23:24:00:0a:11');
    expect(neighboursInArpOutput(output).get('10.0.4.25')).toBeUndefined();
  });

  it('is reported to the server as an error if it is empty', async () => {
    const port = await open(
      async ({ neighbourError = '' }) => ({ status: 200, type: 'text/plain', body: neighbourError }),
      async () => neighboursInArpOutput('').get('10.0.4.250') ?? '',
    );

    expect(await (await fetch(`http://127.0.0.1:${port}/device/code`)).text()).toBe('`arp` lists no entry');
  });
});
