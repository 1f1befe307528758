import { once } from 'node:events';
import { createSecureServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { createSecureContext } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { toOpenSslPem } from '../../../src/pki/keys.ts';
import { NodeConnection } from '../../../src/talos-api/connection.ts';
import { makeCluster } from '../sim/sim-support.ts';

const CALLS = 6;
type Answer = (streams: readonly ServerHttp2Stream[]) => void;

const { talos } = await makeCluster('https://10.0.4.100:6443');

/** A connection to a server that waits for all calls, and then answers them at once. */
async function connectTo(answer: Answer): Promise<NodeConnection> {
  const server = createSecureServer({ cert: talos.crt, key: toOpenSslPem(talos.key) });
  const streams: ServerHttp2Stream[] = [];
  server.on('stream', (stream: ServerHttp2Stream) => {
    stream.on('error', () => undefined).resume();
    if (streams.push(stream) === CALLS) setImmediate(answer, streams.splice(0));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const identity = { mode: 'maintenance', context: () => createSecureContext() } as const;
  const connection = new NodeConnection({ ...address, node: 'cp-1', identity }, { dial: () => address });
  onTestFinished(() => {
    connection.close();
    server.close();
  });

  return connection;
}

// A session that is destroyed at once can end the process with an uncaught error in Node.js, so the test checks the order.
test.each<[string, Answer]>([
  ['fails', (streams) => streams.forEach((stream) => stream.respond({ 'grpc-status': 14 }, { endStream: true }))],
  ['refuses', ([first]) => first?.session?.goaway(0, 1)],
])('a connection can be dropped at the first answer of a node that %s several calls', async (_, answer) => {
  const connection = await connectTo(answer);
  for (let round = 0; round < 2; round += 1) {
    const streams = await Promise.all(Array.from({ length: CALLS }, () => connection.request('POST', '/', {})));
    const session = streams[0]?.session;
    const closed = streams.map((stream) => new Promise((resolve) => stream.on('close', resolve)));
    await new Promise((resolve) => {
      for (const stream of streams) stream.on('error', resolve).on('end', resolve).resume().end('request');
    });

    connection.drop();

    const wasDestroyedAtOnce = session?.destroyed;
    await Promise.all(closed);
    expect(wasDestroyedAtOnce).toBe(false);
    await expect.poll(() => session?.destroyed, { interval: 1 }).toBe(true);
  }
});

test('a call that has not been sent when its connection closes is never sent', async () => {
  const connection = await connectTo(() => undefined);
  (await connection.request('POST', '/', {})).on('error', () => undefined);

  const call = connection.request('POST', '/', {});
  connection.close();

  await expect(call).rejects.toThrow('the connection was dropped');
});
