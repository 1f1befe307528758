/**
 * A lightweight gRPC client for unary and server-streaming calls over one HTTP/2 connection. Uploads use Connect's transport. Observing a
 * hundred nodes takes thousands of small calls, and Connect's async generators and fetch Headers cost four times as much as the call itself.
 * Source: https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md
 */
import { constants, type ClientHttp2Stream, type IncomingHttpHeaders, type OutgoingHttpHeaders } from 'node:http2';
import {
  create,
  fromBinary,
  toBinary,
  type DescMessage,
  type DescMethod,
  type DescService,
  type MessageInitShape,
  type MessageShape,
} from '@bufbuild/protobuf';
import { Code, type Transport } from '@connectrpc/connect';
import { createMemo } from '../base/once.ts';
import { StatusError } from './errors.ts';

/** Opens HTTP/2 streams. Implemented by `NodeConnection`. */
export interface GrpcConnection {
  request(method: string, path: string, headers: OutgoingHttpHeaders): Promise<ClientHttp2Stream>;
}

export interface GrpcOptions {
  readonly connection: GrpcConnection;
  /** A larger message ends the call. */
  readonly maxMessageBytes: number;
  /** The transport for client-streaming methods. */
  readonly uploads: () => Transport;
}

type Metadata = ConstructorParameters<typeof Headers>[0];

export function createGrpcCalls({ connection, maxMessageBytes, uploads }: GrpcOptions): Transport {
  const open = async (
    method: DescMethod,
    header: Metadata,
    message: Uint8Array,
    signal: AbortSignal | undefined,
  ): Promise<ResponseReader> => {
    const stream = await connection.request('POST', `/${method.parent.typeName}/${method.name}`, {
      ...metadataOf(header),
      'content-type': 'application/grpc+proto',
      te: 'trailers',
      'user-agent': 'ichor',
    });
    const answer = new ResponseReader(stream, maxMessageBytes, signal);
    stream.end(frameOf(message));

    return answer;
  };
  return {
    async unary(method, signal, ...[, header, input]) {
      const answer = await open(method, header, encode(method.input, input), signal);
      const bytes = await answer.next();
      const more = bytes === undefined ? undefined : await answer.next();
      if (bytes === undefined || more !== undefined)
        throw new StatusError(`${method.name}: expected one message in the answer`, Code.Internal);

      const message = fromBinary(method.output, bytes);
      return new Reply(false, method, message);
    },
    async stream(method, signal, ...rest) {
      const [, header, input] = rest;
      if (method.methodKind !== 'server_streaming') return uploads().stream(method, signal, ...rest);
      const answer = await open(method, header, await encodeFirstMessage(method.input, input), signal);
      const message = messagesOf(method.output, answer);
      return new Reply(true, method, message);
    },
  };
}

/** Creates Headers lazily. Ichor never reads them, and the first instance loads all of fetch, which takes 50 ms. */
class Reply<IsStream extends boolean, Method extends DescMethod, Message> {
  readonly stream: IsStream;
  readonly method: Method;
  readonly service: DescService;
  readonly message: Message;

  constructor(stream: IsStream, method: Method, message: Message) {
    this.stream = stream;
    this.method = method;
    this.service = method.parent;
    this.message = message;
  }

  get header(): Headers {
    return new Headers();
  }

  get trailer(): Headers {
    return new Headers();
  }
}

async function* messagesOf<O extends DescMessage>(
  schema: O,
  answer: ResponseReader,
): AsyncGenerator<MessageShape<O>, void, undefined> {
  try {
    for (;;) {
      const bytes = await answer.next();
      if (bytes === undefined) return;
      yield fromBinary(schema, bytes);
    }
  } finally {
    answer.leave();
  }
}

async function encodeFirstMessage<I extends DescMessage>(
  schema: I,
  input: AsyncIterable<MessageInitShape<I>>,
): Promise<Uint8Array> {
  for await (const message of input) return encode(schema, message);
  throw new StatusError('the request has no message to send', Code.Internal);
}

/** Requests whose encoding is cached. They contain only names, and are the same for all nodes. */
const READS: ReadonlySet<string> = new Set(['cosi.resource.GetRequest', 'cosi.resource.ListRequest']);
const encodedReads = createMemo<Uint8Array>(256);

function encode<I extends DescMessage>(schema: I, message: MessageInitShape<I>): Uint8Array {
  const make = (): Uint8Array => toBinary(schema, create(schema, message));
  return READS.has(schema.typeName) ? encodedReads(schema.name + JSON.stringify(message), make) : make();
}

function metadataOf(header: Metadata): OutgoingHttpHeaders {
  if (header === undefined) return {};
  // Fast path: a session has few fixed headers, usually none.
  if (isPlain(header)) return header;
  return Object.fromEntries(new Headers(header));
}

function isPlain(header: Metadata): header is Record<string, string> {
  return typeof header === 'object' && Object.getPrototypeOf(header) === Object.prototype;
}

/** A frame starts with a compression flag (always off) and a four-byte length. */
const PREFIX_BYTES = 5;

function frameOf(message: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(PREFIX_BYTES + message.length);
  frame.writeUInt8(0, 0);
  frame.writeUInt32BE(message.length, 1);
  frame.set(message, PREFIX_BYTES);
  return frame;
}

/** Number of unread messages after which the node is asked to pause. */
const MESSAGES_AHEAD = 64;

/** Reads the response to one call: the messages in order, then the status. */
class ResponseReader {
  readonly #stream: ClientHttp2Stream;
  readonly #maxMessageBytes: number;
  readonly #signal: AbortSignal | undefined;
  readonly #messages: Uint8Array[] = [];
  #rest: Buffer = Buffer.alloc(0);
  #head: IncomingHttpHeaders | undefined;
  #trailers: IncomingHttpHeaders | undefined;
  #end: { readonly failure: unknown } | undefined;
  #wake: (() => void) | undefined;

  constructor(stream: ClientHttp2Stream, maxMessageBytes: number, signal: AbortSignal | undefined) {
    this.#stream = stream;
    this.#maxMessageBytes = maxMessageBytes;
    this.#signal = signal;
    stream.on('response', (headers) => {
      this.#head = headers;
    });
    stream.on('trailers', (headers) => {
      this.#trailers = headers;
    });
    stream.on('data', (chunk: Buffer) => this.#consumeChunk(chunk));
    stream.on('end', () => {
      if ((this.#trailers ?? this.#head)?.['grpc-status'] !== undefined) this.#finish(this.#finalStatusError());
    });
    stream.on('error', (reason) => this.#finish(reason));
    stream.on('close', () => {
      if (this.#end === undefined) this.#finish(this.#finalStatusError());
    });
    if (signal?.aborted === true) this.#onAbort();
    else signal?.addEventListener('abort', this.#onAbort, { once: true });
  }

  /** Returns undefined after the last message of a successful call. */
  async next(): Promise<Uint8Array | undefined> {
    for (;;) {
      const message = this.#messages.shift();
      if (message !== undefined) {
        if (this.#messages.length === MESSAGES_AHEAD / 2) this.#stream.resume();
        return message;
      }

      if (this.#end !== undefined) {
        if (this.#end.failure !== undefined) throw this.#end.failure;
        return undefined;
      }

      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  /** Ends the call when the caller stops reading. */
  leave(): void {
    if (this.#end === undefined) this.#stream.close(constants.NGHTTP2_CANCEL);
  }

  readonly #onAbort = (): void => {
    this.#stream.close(constants.NGHTTP2_CANCEL);
    this.#finish(this.#signal?.reason ?? new StatusError('the call was stopped', Code.Canceled));
  };

  #consumeChunk(chunk: Buffer): void {
    let rest = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    while (rest.length >= PREFIX_BYTES) {
      const length = rest.readUInt32BE(1);
      if (rest.readUInt8(0) !== 0 || length > this.#maxMessageBytes) {
        this.#stream.close(constants.NGHTTP2_CANCEL);
        this.#finish(frameError(length, this.#maxMessageBytes));
        return;
      }

      if (rest.length < PREFIX_BYTES + length) break;

      this.#messages.push(rest.subarray(PREFIX_BYTES, PREFIX_BYTES + length));
      rest = rest.subarray(PREFIX_BYTES + length);
    }

    this.#rest = rest;
    if (this.#messages.length >= MESSAGES_AHEAD) this.#stream.pause();
    if (this.#messages.length > 0) this.#wakeReader();
  }

  /** Records the outcome. Later calls are ignored. */
  #finish(failure: unknown): void {
    if (this.#end !== undefined) return;
    this.#end = { failure };
    this.#signal?.removeEventListener('abort', this.#onAbort);
    this.#wakeReader();
  }

  #wakeReader(): void {
    const wake = this.#wake;
    this.#wake = undefined;
    wake?.();
  }

  /** The error for the call's final status, or undefined if the status is OK. */
  #finalStatusError(): StatusError | undefined {
    const status = Number(this.#head?.[constants.HTTP2_HEADER_STATUS] ?? 200);
    if (status !== 200) return new StatusError(`HTTP ${status}`, HTTP_CODES[status] ?? Code.Unknown);

    const statusHeaders = this.#trailers ?? this.#head;
    const code = statusHeaders?.['grpc-status'];
    if (code === undefined)
      return new StatusError(
        `http/2 stream closed with error code 0x${(this.#stream.rstCode ?? 0).toString(16)}`,
        Code.Unavailable,
      );

    return code === '0'
      ? undefined
      : new StatusError(decodeStatusMessage(statusHeaders?.['grpc-message']), codeOf(Number(code)));
  }
}

/** Maps the HTTP status from a proxy to a gRPC code (gRPC's http-grpc-status-mapping). */
const HTTP_CODES: Readonly<Record<number, Code>> = {
  400: Code.Internal,
  401: Code.Unauthenticated,
  403: Code.PermissionDenied,
  404: Code.Unimplemented,
  429: Code.Unavailable,
  502: Code.Unavailable,
  503: Code.Unavailable,
  504: Code.Unavailable,
};

function codeOf(status: number): Code {
  return Object.values(Code).find((code): code is Code => code === status) ?? Code.Internal;
}

/** Percent-encoded UTF-8; malformed text is shown unchanged. */
function decodeStatusMessage(message: string | readonly string[] | undefined): string {
  const text = typeof message === 'string' ? message : (message?.join(', ') ?? '');
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

function frameError(length: number, limit: number): StatusError {
  return length > limit
    ? new StatusError(`a message of ${length} bytes is larger than ${limit}`, Code.ResourceExhausted)
    : new StatusError('the response is compressed, but compression was not requested', Code.Internal);
}
