import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import * as fc from 'fast-check';
import { afterEach, describe, expect, it } from 'vitest';
import { createManualClock } from '../../../test/support/manual-clock.ts';
import { wallClock, type Clock } from '../../base/system.ts';
import { servedPath } from '../served-path.ts';
import { fileContent, textContent } from './content.ts';
import { parseTftpPacket } from './packet.ts';
import { startTftpServer, type TftpEvent, type TftpServer } from './server.ts';
import { negotiate, Transfer, type PacketsToSend } from './transfer.ts';

const asked = (options: Readonly<Record<string, string>>): ReadonlyMap<string, string> =>
  new Map(Object.entries(options));

describe('option negotiation', () => {
  it.each([
    ['no options', {}, {}, [512, 1]],
    [
      "EDK2's options",
      { tsize: '0', blksize: '1468', windowsize: '4' },
      { tsize: '700000', blksize: '1468', windowsize: '4' },
      [1468, 4],
    ],
    [
      'blocks larger than a frame',
      { blksize: '65464', windowsize: '9999' },
      { blksize: '1468', windowsize: '64' },
      [1468, 64],
    ],
    ['invalid options', { blksize: '7', windowsize: '-1', timeout: 'x', multicast: '' }, {}, [512, 1]],
  ])('handles %s', (_name, options, accepted, [blockSize, windowSize]) => {
    const agreed = negotiate(asked(options), 700_000);

    expect(Object.fromEntries(agreed.accepted)).toEqual(accepted);
    expect([agreed.blockSize, agreed.windowSize]).toEqual([blockSize, windowSize]);
  });
});

describe('a transfer', () => {
  /** Simulates a client with packet loss in both directions. It acknowledges the last block received in order, as RFC 7440 requires. */
  function deliver(sizeBytes: number, options: Readonly<Record<string, string>>, isLost: () => boolean): number {
    let time = 0;
    let has = 0;
    const transfer = new Transfer(negotiate(asked(options), sizeBytes), sizeBytes, time);
    const receive = (what: PacketsToSend | undefined): void => {
      if (what === undefined) return;
      if (what === 'options') {
        if (!isLost()) receive(transfer.acknowledge(0, time));
        return;
      }

      for (let block = what.from; block <= what.to; block += 1) {
        if (!isLost() && block === has + 1) has = block;
      }

      if (!isLost()) receive(transfer.acknowledge(has & 0xff_ff, time));
    };
    receive(transfer.start());

    while (transfer.state === 'open') {
      time += 1_000;
      receive(transfer.tick(time));
    }

    return transfer.state === 'done' ? has : -1;
  }

  it('delivers every block, even if some packets are lost', async () => {
    await fc.assert(
      fc.property(
        fc.nat({ max: 60_000 }),
        fc.constantFrom<Record<string, string>>(
          {},
          { blksize: '1468' },
          { blksize: '512', windowsize: '4' },
          { windowsize: '16' },
        ),
        fc.integer({ min: 1, max: 0xffff }),
        (size, options, start) => {
          let state = start;
          const isLost = (): boolean => {
            state = (state * 48_271) % 0x7fff_ffff;
            return state % 40 === 0;
          };
          const { blockSize } = negotiate(asked(options), size);
          expect(deliver(size, options, isLost)).toBe(Math.floor(size / blockSize) + 1);
        },
      ),
      { seed: 1 },
    );
  });

  it('ends with an empty block if the size is a multiple of the block size, and continues past block 65535', () => {
    expect(deliver(1_024, {}, () => false)).toBe(3);
    expect(deliver(512 * 140_000, { windowsize: '64' }, () => false)).toBe(140_001);
  });

  it('gives up on a client that is silent', () => {
    const transfer = new Transfer(negotiate(asked({}), 10), 10, 0);
    const sent = [1_000, 2_000, 3_000, 4_000, 5_000, 6_000].map((time) => transfer.tick(time));

    expect(sent.filter((what) => what !== undefined)).toHaveLength(4);
    expect(transfer.state).toBe('silent');
  });

  it('ignores a duplicate ACK in lock-step mode', () => {
    const transfer = new Transfer(negotiate(asked({}), 5_000), 5_000, 0);
    transfer.start();

    expect([transfer.acknowledge(1, 0), transfer.acknowledge(1, 0)]).toEqual([{ from: 2, to: 2 }, undefined]);
  });
});

describe('packets and paths', () => {
  it('never make the parsers throw', async () => {
    await fc.assert(fc.property(fc.uint8Array({ maxLength: 1_100 }), (bytes) => void parseTftpPacket(bytes)));
    await fc.assert(
      fc.property(fc.string({ maxLength: 600 }), (text) => {
        expect(servedPath(text)?.split('/') ?? []).not.toContain('..');
      }),
    );
  });

  it.each([
    ['/snponly.efi', 'snponly.efi'],
    ['\\arm64\\snponly.efi', 'arm64/snponly.efi'],
    ['../etc/passwd', undefined],
    ['a/../../b', undefined],
    ['a\0b', undefined],
    ['/', undefined],
  ])('the path %j resolves to %s', (text, path) => expect(servedPath(text)).toBe(path));
});

describe('the server', () => {
  let server: TftpServer | undefined;
  const events: TftpEvent[] = [];
  afterEach(() => {
    server?.close();
    events.length = 0;
  });

  async function start(clock: Clock = wallClock): Promise<number> {
    server = await startTftpServer({
      address: '127.0.0.1',
      port: 0,
      clock,
      async find(path) {
        if (path === 'away') throw new Error('ENOENT: /home/me/away');
        if (path === 'cut') return { ...fileContent('/dev/null'), sizeBytes: 3_000 };
        return path === 'autoexec.ipxe' ? textContent('x'.repeat(3_000)) : undefined;
      },
      emit: (event) => events.push(event),
    });
    return server.port;
  }

  /** Returns the file's content, or the TFTP error code. */
  async function fetchFile(port: number, request: string): Promise<string> {
    const socket = createSocket('udp4');
    let text = '';
    socket.send(Buffer.from(request, 'latin1'), port, '127.0.0.1');

    for (;;) {
      const [bytes, from]: [Buffer, { readonly port: number }] = await nextMessage(socket);
      if (bytes[1] === 5) {
        socket.close();
        return `error ${bytes[3]}`;
      }

      text += bytes.toString('latin1', 4);
      socket.send(Buffer.of(0, 4, bytes[2] ?? 0, bytes[3] ?? 0), from.port, '127.0.0.1');
      if (bytes.length < 516) {
        socket.close();
        return text;
      }
    }
  }

  async function nextMessage(socket: ReturnType<typeof createSocket>): Promise<[Buffer, { readonly port: number }]> {
    const [bytes, from] = await once(socket, 'message');
    return [bytes, from];
  }

  it('serves many clients at once, each from a separate port', async () => {
    const port = await start();
    const texts = await Promise.all(Array.from({ length: 40 }, () => fetchFile(port, '\0\x01/autoexec.ipxe\0octet\0')));

    expect(new Set(texts)).toEqual(new Set(['x'.repeat(3_000)]));
  });

  it('refuses unknown files, text mode and write requests', async () => {
    const port = await start();

    expect(await fetchFile(port, '\0\x01nothing\0octet\0')).toBe('error 1');
    expect(await fetchFile(port, '\0\x01../autoexec.ipxe\0octet\0')).toBe('error 1');
    expect(await fetchFile(port, '\0\x01autoexec.ipxe\0netascii\0')).toBe('error 4');
    expect(await fetchFile(port, '\0\x02autoexec.ipxe\0octet\0')).toBe('error 2');
  });

  it('aborts a transfer whose file cannot be read', async () => {
    const port = await start();

    expect(await fetchFile(port, '\0\x01away\0octet\0')).toBe('error 0');
    expect(await fetchFile(port, '\0\x01cut\0octet\0')).toBe('error 0');
    expect(await fetchFile(port, '\0\x01nothing\0octet\0')).toBe('error 1');
    expect(events).toMatchObject([
      { kind: 'refused', why: 'ENOENT: /home/me/away' },
      { kind: 'broken', file: 'cut', why: expect.stringContaining('was truncated') },
      { kind: 'refused', file: 'nothing' },
    ]);
  });

  it('does not reveal local paths to a client', async () => {
    const socket = createSocket('udp4');
    socket.send(Buffer.from('\0\x01away\0octet\0', 'latin1'), await start(), '127.0.0.1');
    const [reply] = await once(socket, 'message');
    socket.close();

    expect(events).toMatchObject([{ why: 'ENOENT: /home/me/away' }]);
    expect(reply.toString('latin1')).not.toContain('/home/me');
  });

  it('drops a client that stops responding', async () => {
    const clock = createManualClock();
    const port = await start(clock);
    const socket = createSocket('udp4');
    socket.send(Buffer.from('\0\x01autoexec.ipxe\0octet\0', 'latin1'), port, '127.0.0.1');
    await nextMessage(socket);
    for (let second = 0; second < 8; second += 1) await clock.advance(1_000);
    socket.close();

    expect(events).toMatchObject([{ kind: 'broken', file: 'autoexec.ipxe', isProbe: false }]);
  });
});
