/** Tests that images arrive intact over HTTP and TFTP, using real sockets. */
import { createCipheriv } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { EventEmitter, on, once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { wallClock } from '../base/system.ts';
import { FileCache } from './http/held-files.ts';
import { sendFile } from './http/served-file.ts';
import { fileContent } from './tftp/content.ts';
import { startTftpServer } from './tftp/server.ts';

const folder = mkdtempSync(join(tmpdir(), 'ichor-send-'));
const path = join(folder, 'image');
// The content never repeats, and is larger than a socket's buffer.
const image = createCipheriv('aes-128-ctr', Buffer.alloc(16), Buffer.alloc(16)).update(Buffer.alloc(12_000_001));
writeFileSync(path, image);
afterAll(() => rmSync(folder, { recursive: true }));

async function serve(sizeBytes = image.length) {
  const held = new FileCache(wallClock);
  const ends = new EventEmitter();
  const server = createServer((request, response) => {
    sendFile(request, response, { path, sizeBytes, tag: 'a' }, held).catch((reason: unknown) => {
      response.destroy();
      ends.emit('failed', reason);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close().closeAllConnections();
    held.close();
  });
  const address = server.address();
  const port = typeof address === 'object' ? (address?.port ?? 0) : 0;

  return { port, url: `http://127.0.0.1:${port}/`, failure: once(ends, 'failed') };
}

/** Downloads the image as EDK2 does. The block numbered `lost` is dropped once. */
async function fetchByTftp(sizeBytes: number, window: number, lost = 0) {
  return fetchFrom(await serveTftp(sizeBytes), window, lost);
}

async function serveTftp(sizeBytes: number) {
  const find = async () => ({ ...fileContent(path), sizeBytes });
  const server = await startTftpServer({
    address: '127.0.0.1',
    port: 0,
    clock: wallClock,
    find,
    emit() {},
  });
  onTestFinished(() => server.close());

  return server;
}

async function fetchFrom(server: { readonly port: number }, window: number, lost = 0) {
  const socket = createSocket('udp4');
  const blocks: Buffer[] = [];
  let unanswered = 0;
  let isLost = false;
  socket.send(
    ['', '\x01image', 'octet', 'blksize', 1468, 'windowsize', window, ''].join('\0'),
    server.port,
    '127.0.0.1',
  );

  for await (const [bytes, from] of on(socket, 'message')) {
    const block = bytes[1] === 3 ? bytes.readUInt16BE(2) : undefined;
    if (block === lost && !isLost) isLost = true;
    else if (block === blocks.length + 1) blocks.push(bytes.subarray(4));
    if ((blocks.at(-1)?.length ?? 1468) !== 1468) break;
    unanswered = block === undefined ? 0 : (unanswered + 1) % window;
    if (unanswered === 0) socket.send(Buffer.of(0, 4, 0, blocks.length), from.port, from.address);
  }

  socket.close();
  return Buffer.concat(blocks);
}

describe('image downloads', () => {
  test('HTTP serves a whole image and then a pipelined range request on the same connection', async () => {
    const socket = connect((await serve()).port, '127.0.0.1');
    const head = 'GET / HTTP/1.1\r\nHost: a\r\n';
    socket.write(`${head}\r\n${head}Range: bytes=70001-5000000\r\nConnection: close\r\n\r\n`);
    const answers = await buffer(socket);
    const first = answers.indexOf('\r\n\r\n') + 4;
    const second = answers.indexOf('\r\n\r\n', first + image.length) + 4;

    expect(answers.subarray(first, first + image.length).equals(image)).toBe(true);
    expect(answers.toString('latin1', first + image.length, second)).toMatch(/^HTTP\/1.1 206/);
    expect(answers.subarray(second).equals(image.subarray(70_001, 5_000_001))).toBe(true);
  });

  test('HTTP keeps serving after a machine disconnects in mid-download', async () => {
    const { port } = await serve();
    const socket = connect(port, '127.0.0.1');
    socket.once('data', () => socket.resetAndDestroy()).write('GET / HTTP/1.1\r\nHost: a\r\n\r\n');

    expect((await (await fetch(`http://127.0.0.1:${port}/`)).arrayBuffer()).byteLength).toBe(image.length);
  });

  test('HTTP aborts the download if the image was truncated', async () => {
    const { url, failure } = await serve(image.length + 1);

    await expect(fetch(url).then((answer) => answer.arrayBuffer())).rejects.toThrow(/terminated|fetch failed/);
    expect(await failure).toMatchObject([{ message: `${path} was truncated` }]);
  });

  test.each([
    [100_000, 1, 0],
    [100_000, 4, 0],
    [100_000, 4, 6],
    [1468 * 6, 4, 0],
    [1468 * 8, 4, 0],
    [200_000, 48, 0],
    [0, 4, 0],
  ])('TFTP delivers %i bytes with window size %i (lost block: %i)', async (size, window, lost) => {
    expect((await fetchByTftp(size, window, lost)).equals(image.subarray(0, size))).toBe(true);
  });
});
