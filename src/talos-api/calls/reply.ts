/**
 * Unwraps replies from the older services. A reply is a list with one element, since Ichor never uses `nodes` fan-out. The element may carry an
 * error (from Copy on ≤1.13, or from a failed node). Also splits byte streams into lines.
 */
import type { Metadata } from '../../gen/proto/common/common_pb.ts';
import type { Caller, UnaryCall } from '../caller.ts';
import { redactServerMessage, TalosApiError } from '../errors.ts';

interface Element {
  readonly metadata?: Metadata;
}

/** Makes a unary call and returns the only element of its reply. */
export async function callUnary<T extends Element>(
  caller: Caller,
  request: UnaryCall<{ readonly messages: readonly T[] }>,
): Promise<T> {
  return onlyElement(await caller.unary(request), request.call);
}

/** Returns the element, or throws the error in its metadata. */
export function throwIfFailed<T extends Element>(element: T, call: string): T {
  const error = element.metadata?.error ?? '';
  if (error !== '') throw new TalosApiError('failed', `${call}: ${redactServerMessage(error)}`);
  return element;
}

export interface DataMessage extends Element {
  readonly bytes: Uint8Array;
}

export async function* bytesOf(
  messages: AsyncIterable<DataMessage>,
  call: string,
): AsyncGenerator<Uint8Array, void, undefined> {
  for await (const message of messages) {
    throwIfFailed(message, call);
    if (message.bytes.length > 0) yield message.bytes;
  }
}

export async function collect(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  for await (const chunk of chunks) parts.push(chunk);
  return new Uint8Array(Buffer.concat(parts));
}

/** Messages hold at most 1024 bytes and may end mid-line. A final line without a newline is yielded too. */
export async function* linesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string, void, undefined> {
  const decoder = new TextDecoder();
  let rest = '';

  for await (const chunk of chunks) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n');
    rest = lines.pop() ?? '';
    yield* lines;
  }

  rest += decoder.decode();
  if (rest !== '') yield rest;
}

/** Use only for sizes and counts, which a double holds exactly. Ids stay BigInt. */
export function toNumber(value: bigint): number {
  return Number(value);
}

function onlyElement<T extends Element>(reply: { readonly messages: readonly T[] }, call: string): T {
  const [element, ...more] = reply.messages;
  if (element === undefined || more.length > 0) {
    throw new TalosApiError('failed', `${call}: expected one answer, got ${reply.messages.length}`);
  }
  return throwIfFailed(element, call);
}
