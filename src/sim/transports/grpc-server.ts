/**
 * A minimal gRPC-only server for Connect service implementations, on HTTP/2 streams. Connect's own adapter serves three protocols
 * through fetch Headers and a pipeline of async generators. With a hundred machines, that overhead takes most of the simulator's time.
 * Source: https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md
 */
import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import {
  create,
  fromBinary,
  isMessage,
  toBinary,
  type DescMessage,
  type MessageInitShape,
  type MessageShape,
} from '@bufbuild/protobuf';
import {
  Code,
  ConnectError,
  type ConnectRouter,
  type ContextValues,
  type HandlerContext,
  type MethodImplSpec,
} from '@connectrpc/connect';
import { contextOf, methodsOf } from './grpc-methods.ts';

export interface GrpcServerOptions {
  readonly routes: (router: ConnectRouter) => void;
  /** A larger request is refused. */
  readonly maxMessageBytes: number;
}

/** Handles one HTTP/2 stream. */
export type GrpcHandler = (stream: ServerHttp2Stream, headers: IncomingHttpHeaders, values: ContextValues) => void;

export function createGrpcHandler({ routes, maxMessageBytes }: GrpcServerOptions): GrpcHandler {
  const methods = methodsOf(routes);
  return (stream, headers, values) => {
    const path = headers[':path'] ?? '';
    stream.on('error', () => undefined);
    if (headers['content-type']?.startsWith('application/grpc') !== true) {
      stream.respond({ ':status': 415 }, { endStream: true });
      return;
    }

    const reply = new Reply(stream);
    const spec = methods.get(path);
    if (spec === undefined) {
      const [, service = '', method = ''] = path.split('/');
      const isKnown = [...methods.keys()].some((known) => known.startsWith(`/${service}/`));
      const why = isKnown ? `unknown method ${method} for service ${service}` : `unknown service ${service}`;
      reply.end(new ConnectError(why, Code.Unimplemented));
      return;
    }

    const lifetime = callLifetime(stream, headers);
    const context = contextOf(spec, {
      path,
      metadata: () => metadataOf(headers),
      values,
      signal: lifetime.signal,
    });
    answer(spec, { stream, reply, context, maxMessageBytes })
      .then(
        () => undefined,
        (reason: unknown) => statusOf(reason, lifetime.signal),
      )
      .then((failure) => reply.end(failure))
      .catch(() => stream.close())
      .finally(() => lifetime.end());
  };
}

interface Exchange {
  readonly stream: ServerHttp2Stream;
  readonly reply: Reply;
  readonly context: HandlerContext;
  readonly maxMessageBytes: number;
}

async function answer(spec: MethodImplSpec, exchange: Exchange): Promise<void> {
  const { context, reply } = exchange;
  const { input } = spec.method;

  switch (spec.kind) {
    case 'unary':
      return reply.send(spec.method.output, await spec.impl(await readSingleMessage(input, exchange), context));
    case 'client_streaming':
      return reply.send(spec.method.output, await spec.impl(messagesOf(input, exchange), context));
    case 'server_streaming':
      return reply.sendAll(spec.method.output, spec.impl(await readSingleMessage(input, exchange), context));
    case 'bidi_streaming':
      return reply.sendAll(spec.method.output, spec.impl(messagesOf(input, exchange), context));
  }
}

/** A gRPC frame starts with a one-byte compression flag and a four-byte length. */
const PREFIX_BYTES = 5;

/** Reads the single request message of a method without client streaming. */
async function readSingleMessage(
  schema: DescMessage,
  { stream, maxMessageBytes }: Exchange,
): Promise<MessageShape<DescMessage>> {
  const chunks: Buffer[] = [];
  let size = 0;
  await new Promise<void>((resolve, reject) => {
    stream.on('data', (chunk: Buffer) => {
      size += chunk.length;
      if (size <= maxMessageBytes + PREFIX_BYTES) chunks.push(chunk);
    });
    const onClose = (): void => reject(new ConnectError('the client went away', Code.Canceled));
    stream.once('close', onClose);
    stream.once('end', () => {
      stream.off('close', onClose);
      resolve();
    });
  });
  const [first, ...more] = chunks;
  const request = first !== undefined && more.length === 0 ? first : Buffer.concat(chunks);
  const length = lengthOfFrame(request, maxMessageBytes);
  if (length === undefined || request.length !== PREFIX_BYTES + length)
    throw new ConnectError('expected exactly one request message', Code.Internal);

  return fromBinary(schema, request.subarray(PREFIX_BYTES));
}

/** Reads the message length from a gRPC frame's prefix. Returns undefined until the whole prefix has arrived. */
function lengthOfFrame(bytes: Buffer, maxMessageBytes: number): number | undefined {
  if (bytes.length < PREFIX_BYTES) return undefined;
  if (bytes.readUInt8(0) !== 0) throw new ConnectError('compressed requests are not served', Code.Unimplemented);

  const length = bytes.readUInt32BE(1);
  if (length <= maxMessageBytes) return length;

  throw new ConnectError(
    `grpc: received message larger than max (${length} vs. ${maxMessageBytes})`,
    Code.ResourceExhausted,
  );
}

async function* messagesOf(
  schema: DescMessage,
  { stream, maxMessageBytes }: Exchange,
): AsyncGenerator<MessageShape<DescMessage>> {
  let rest: Buffer = Buffer.alloc(0);
  for await (const chunk of chunksOf(stream)) {
    rest = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    for (;;) {
      const length = lengthOfFrame(rest, maxMessageBytes);
      if (length === undefined || rest.length < PREFIX_BYTES + length) break;
      yield fromBinary(schema, rest.subarray(PREFIX_BYTES, PREFIX_BYTES + length));
      rest = rest.subarray(PREFIX_BYTES + length);
    }
  }
}

async function* chunksOf(stream: ServerHttp2Stream): AsyncGenerator<Buffer> {
  // Leaving this loop must not destroy the stream, which is still needed for the response.
  for await (const chunk of stream.iterator({ destroyOnReturn: false })) yield Buffer.from(chunk);
}

const HEAD = { ':status': 200, 'content-type': 'application/grpc+proto' };
const BATCH_BYTES = 16 * 2 ** 10;

/** Caches encoded frames by message object, since an unchanged resource yields the same object. */
const frames = new WeakMap<object, Buffer>();

function frameOf<O extends DescMessage>(schema: O, message: MessageInitShape<O>): Buffer {
  const known = frames.get(message);
  if (known !== undefined) return known;

  const bytes = toBinary(schema, create(schema, message));
  const frame = Buffer.allocUnsafe(PREFIX_BYTES + bytes.length);
  frame.writeUInt8(0, 0);
  frame.writeUInt32BE(bytes.length, 1);
  frame.set(bytes, PREFIX_BYTES);
  if (isMessage(message)) frames.set(message, frame);

  return frame;
}

/** The response to one call. Writes are dropped once the stream is closed. */
class Reply {
  readonly #stream: ServerHttp2Stream;
  #failure: ConnectError | undefined;
  #hasBegun = false;
  /** Messages that are ready together go in one write. */
  readonly #frames: Buffer[] = [];
  #waitingBytes = 0;

  constructor(stream: ServerHttp2Stream) {
    this.#stream = stream;
  }

  async send<O extends DescMessage>(schema: O, message: MessageInitShape<O>): Promise<void> {
    if (this.#isStreamClosed()) return;

    const frame = frameOf(schema, message);
    this.#frames.push(frame);
    this.#waitingBytes += frame.length;
    if (this.#waitingBytes >= BATCH_BYTES) this.#flush();
    else if (this.#frames.length === 1) process.nextTick(() => this.#flush());
    if (this.#stream.writableNeedDrain) await waitForDrain(this.#stream);
  }

  async sendAll<O extends DescMessage>(schema: O, messages: AsyncIterable<MessageInitShape<O>>): Promise<void> {
    for await (const message of messages) {
      await this.send(schema, message);
      if (this.#isStreamClosed()) return;
    }
  }

  end(failure: ConnectError | undefined): void {
    if (this.#isStreamClosed()) return;

    this.#failure = failure;
    // A response without messages carries just the status, as in gRPC-Go (Trailers-Only).
    if (!this.#hasBegun && this.#frames.length === 0)
      return this.#stream.respond({ ...HEAD, ...this.#trailers() }, { endStream: true });

    this.#flush();
    this.#stream.end();
  }

  #flush(): void {
    if (this.#frames.length === 0 || this.#isStreamClosed()) return;
    this.#begin();
    this.#waitingBytes = 0;
    this.#stream.write(Buffer.concat(this.#frames.splice(0)));
  }

  #isStreamClosed(): boolean {
    return this.#stream.destroyed || this.#stream.closed;
  }

  #begin(): void {
    if (this.#hasBegun) return;
    this.#hasBegun = true;
    const stream = this.#stream;
    stream.on('wantTrailers', () => stream.sendTrailers(this.#trailers()));
    stream.respond(HEAD, { waitForTrailers: true });
  }

  #trailers(): Record<string, string> {
    if (this.#failure === undefined) return { 'grpc-status': '0' };
    return {
      'grpc-status': String(this.#failure.code),
      'grpc-message': encodeURIComponent(this.#failure.rawMessage),
    };
  }
}

function waitForDrain(stream: ServerHttp2Stream): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      stream.off('drain', end);
      stream.off('close', end);
      resolve();
    };
    stream.once('drain', end);
    stream.once('close', end);
  });
}

/** A constant abort reason. Without it, `abort()` would create an exception with a stack trace for every call. */
const CALL_ENDED_REASON = 'the call has ended';

interface CallLifetime {
  readonly signal: AbortSignal;
  end(): void;
}

/** Creates a signal that aborts if the client disconnects or its deadline passes during the call. */
function callLifetime(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): CallLifetime {
  const controller = new AbortController();
  const timeoutMs = timeoutOf(headers['grpc-timeout']);
  const timer =
    timeoutMs === undefined
      ? undefined
      : setTimeout(
          () => controller.abort(new ConnectError('context deadline exceeded', Code.DeadlineExceeded)),
          timeoutMs,
        );
  const leave = (): void => controller.abort(CALL_ENDED_REASON);
  stream.on('close', leave);

  return {
    signal: controller.signal,
    end() {
      clearTimeout(timer);
      stream.off('close', leave);
    },
  };
}

const UNITS_MS: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1_000, m: 1, u: 1e-3, n: 1e-6 };

/** The longest delay that Node's timers accept, about 24 days. */
const MAX_TIMER_MS = 2 ** 31 - 1;

function timeoutOf(header: string | readonly string[] | undefined): number | undefined {
  const [, count, unit = ''] = /^(\d{1,8})([HMSmun])$/.exec(String(header)) ?? [];
  const unitMs = UNITS_MS[unit];
  return count === undefined || unitMs === undefined ? undefined : Math.min(Number(count) * unitMs, MAX_TIMER_MS);
}

function statusOf(reason: unknown, signal: AbortSignal): ConnectError {
  if (signal.reason instanceof ConnectError) return signal.reason;
  return reason instanceof ConnectError ? reason : new ConnectError('internal error', Code.Internal);
}

const PROTOCOL_HEADERS: ReadonlySet<string> = new Set(['content-type', 'te', 'user-agent']);
/** Shared empty headers, since nearly all calls have no metadata. */
let noMetadata: Headers | undefined;

/** Joins repeated values of a key as fetch does, because Connect's handlers receive them in that form. */
function metadataOf(headers: IncomingHttpHeaders): Headers {
  const keys = Object.keys(headers).filter((key) => !key.startsWith(':') && !PROTOCOL_HEADERS.has(key));
  if (keys.length === 0) return (noMetadata ??= new Headers());
  const metadata = new Headers();
  for (const key of keys) for (const item of [headers[key] ?? []].flat()) metadata.append(key, item);
  return metadata;
}
