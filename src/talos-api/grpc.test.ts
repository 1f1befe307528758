import { connect, createServer, type ClientHttp2Session, type Http2Server, type ServerHttp2Stream } from 'node:http2';
import { create, toBinary } from '@bufbuild/protobuf';
import { Code, ConnectError, createClient, type Client } from '@connectrpc/connect';
import { afterEach, describe, expect, test } from 'vitest';
import { GetResponseSchema, ListResponseSchema, State } from '../gen/proto/cosi/state_pb.ts';
import { StatusError } from './errors.ts';
import { createGrpcCalls } from './grpc.ts';

const opened: { server: Http2Server; session: ClientHttp2Session }[] = [];

afterEach(() => {
  for (const { server, session } of opened.splice(0)) {
    session.destroy();
    server.close();
  }
});

/** Starts a server that handles every call with `answer`, and returns a client for it. */
async function against(
  answer: (stream: ServerHttp2Stream, path: string) => void,
  maxMessageBytes = 1024,
): Promise<Client<typeof State>> {
  const server = createServer();
  server.on('stream', (stream: ServerHttp2Stream, headers) => {
    stream.resume();
    stream.on('error', () => undefined);
    answer(stream, headers[':path'] ?? '');
  });
  const port = await new Promise<number>((resolve) => {
    server.listen(0, '127.0.0.1', () => {
      const address = server.address();
      resolve(typeof address === 'object' && address !== null ? address.port : 0);
    });
  });
  const session = connect(`http://127.0.0.1:${port}`);
  session.on('error', () => undefined);
  opened.push({ server, session });
  const connection = {
    request: async (method: string, path: string, headers: object) =>
      session.request({ ...headers, ':method': method, ':path': path }),
  };
  const uploads = (): never => expect.fail('no upload is made here');

  return createClient(State, createGrpcCalls({ connection, maxMessageBytes, uploads }));
}

function frame(message: Uint8Array, flag = 0): Buffer {
  const head = Buffer.alloc(5);
  head.writeUInt8(flag, 0);
  head.writeUInt32BE(message.length, 1);
  return Buffer.concat([head, message]);
}

const one = (id: string): Buffer =>
  frame(toBinary(GetResponseSchema, create(GetResponseSchema, { resource: { metadata: { id } } })));
const listed = (id: string): Buffer =>
  frame(toBinary(ListResponseSchema, create(ListResponseSchema, { resource: { metadata: { id } } })));

/** Sends the chunks one by one, then the status. */
function send(stream: ServerHttp2Stream, chunks: readonly Buffer[], status: Record<string, string>): void {
  stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers(status));
  for (const chunk of chunks) stream.write(chunk);
  stream.end();
}

async function failure(call: Promise<unknown>): Promise<ConnectError | StatusError> {
  return call.then(
    () => expect.fail('the call succeeded'),
    (reason: unknown) => (reason instanceof StatusError ? reason : ConnectError.from(reason)),
  );
}

describe('a unary call', () => {
  test('reassembles a message that arrives in chunks', async () => {
    const client = await against((stream, path) => {
      expect(path).toBe('/cosi.resource.State/Get');
      const bytes = one('machine');
      send(
        stream,
        [...bytes].map((byte) => Buffer.from([byte])),
        { 'grpc-status': '0' },
      );
    });

    const reply = await client.get({ id: 'machine' });

    expect(reply.resource?.metadata?.id).toBe('machine');
  });

  test('fails with the status and message from either the trailers or a headers-only response', async () => {
    const text = 'caf\u00e9 100% "quoted"';
    const inTrailers = await against((stream) =>
      send(stream, [], { 'grpc-status': '5', 'grpc-message': encodeURIComponent(text) }),
    );
    const inHeaders = await against((stream) => {
      stream.respond({ ':status': 200, 'grpc-status': '7', 'grpc-message': 'not%zzauthorized' }, { endStream: true });
    });

    expect(await failure(inTrailers.get({}))).toMatchObject({ code: Code.NotFound, rawMessage: text });
    expect(await failure(inHeaders.get({}))).toMatchObject({
      code: Code.PermissionDenied,
      rawMessage: 'not%zzauthorized',
    });
  });

  test.each([
    [503, Code.Unavailable],
    [404, Code.Unimplemented],
    [418, Code.Unknown],
  ])('fails if the response is not gRPC (HTTP %d)', async (status, code) => {
    const client = await against((stream) => stream.respond({ ':status': status }, { endStream: true }));

    expect(await failure(client.get({}))).toMatchObject({ code });
  });

  test('fails as Unavailable if the stream ends without a status', async () => {
    const torn = await against((stream) => stream.close(8));
    const short = await against((stream) => {
      stream.respond({ ':status': 200 });
      stream.end(one('machine'));
    });

    expect((await failure(torn.get({}))).code).toBe(Code.Unavailable);
    expect((await failure(short.get({}))).code).toBe(Code.Unavailable);
  });

  test('rejects a second, oversized or compressed message', async () => {
    const twice = await against((stream) => send(stream, [one('a'), one('b')], { 'grpc-status': '0' }));
    const large = await against((stream) => send(stream, [one('x'.repeat(2_000))], { 'grpc-status': '0' }));
    const packed = await against((stream) => send(stream, [frame(new Uint8Array(3), 1)], { 'grpc-status': '0' }));

    expect((await failure(twice.get({}))).code).toBe(Code.Internal);
    expect((await failure(large.get({}))).code).toBe(Code.ResourceExhausted);
    expect((await failure(packed.get({}))).code).toBe(Code.Internal);
  });

  test('ends on both client and server when aborted', async () => {
    const controller = new AbortController();
    let onClosed: (code: number | undefined) => void = () => undefined;
    const closed = new Promise<number | undefined>((resolve) => {
      onClosed = resolve;
    });
    const client = await against((stream) => {
      stream.on('close', () => onClosed(stream.rstCode));
      controller.abort(new Error('enough'));
    });

    await expect(client.get({}, { signal: controller.signal })).rejects.toThrow('enough');
    expect(await closed).toBe(8);
  });
});

describe('a server-streaming call', () => {
  test('yields all messages in order before it throws the error', async () => {
    const ids = Array.from({ length: 300 }, (_, index) => String(index));
    const client = await against((stream) =>
      send(stream, ids.map(listed), { 'grpc-status': '14', 'grpc-message': 'x' }),
    );

    const seen: (string | undefined)[] = [];
    const reading = (async () => {
      for await (const { resource } of client.list({})) seen.push(resource?.metadata?.id);
    })();

    expect((await failure(reading)).code).toBe(Code.Unavailable);
    expect(seen).toEqual(ids);
  });

  test('is cancelled on the server when the caller stops reading and aborts', async () => {
    const controller = new AbortController();
    let onClosed: (code: number | undefined) => void = () => undefined;
    const closed = new Promise<number | undefined>((resolve) => {
      onClosed = resolve;
    });
    const client = await against((stream) => {
      stream.respond({ ':status': 200 });
      stream.write(listed('first'));
      stream.on('close', () => onClosed(stream.rstCode));
    });

    for await (const _message of client.list({}, { signal: controller.signal })) break;
    controller.abort('left');

    expect(await closed).toBe(8);
  });
});
