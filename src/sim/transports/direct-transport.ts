/**
 * Calls service implementations directly in this process. Messages are normalised to their schema but not encoded, which saves a third of a
 * call's time. Connect's in-memory transport is slower (async generators, headers, linked abort signals) and is used only for client-streaming
 * calls.
 */
import { create, isMessage, type DescMessage } from '@bufbuild/protobuf';
import type { MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import {
  Code,
  ConnectError,
  createContextValues,
  createRouterTransport,
  type ConnectRouter,
  type Transport,
} from '@connectrpc/connect';
import { contextOf, methodsOf } from './grpc-methods.ts';

const NO_METADATA = new Headers();

export function createDirectTransport(routes: (router: ConnectRouter) => void): Transport {
  const methods = methodsOf(routes);
  let router: Transport | undefined;

  return {
    async unary(method, signal, ...[, header, input, values = createContextValues()]) {
      const path = `/${method.parent.typeName}/${method.name}`;
      const spec = methods.get(path);
      if (spec?.kind !== 'unary') throw new ConnectError(`unknown method ${path}`, Code.Unimplemented);

      const call = new Call(signal);
      try {
        const request = create(spec.method.input, input);
        const context = contextOf(spec, { path, metadata: () => new Headers(header), values, signal: call.signal });
        const reply = await call.unlessAborted(async () => spec.impl(request, context));
        const message = replyOf(method.output, create(spec.method.output, reply));
        return { stream: false, service: method.parent, method, header: NO_METADATA, message, trailer: NO_METADATA };
      } finally {
        call.end();
      }
    },
    async stream(method, signal, ...rest) {
      const [, header, input, values = createContextValues()] = rest;
      const path = `/${method.parent.typeName}/${method.name}`;
      const spec = methods.get(path);
      if (spec?.kind !== 'server_streaming') {
        router ??= createRouterTransport(routes);
        return router.stream(method, signal, ...rest);
      }

      const call = new Call(signal);
      const open = async (): Promise<AsyncIterator<MessageInitShape<DescMessage>>> => {
        const request = create(spec.method.input, await firstOf(input));
        const context = contextOf(spec, { path, metadata: () => new Headers(header), values, signal: call.signal });
        return spec.impl(request, context)[Symbol.asyncIterator]();
      };
      const { output } = method;
      const replies = async function* (): AsyncGenerator<MessageShape<typeof output>> {
        try {
          const messages = await call.unlessAborted(open);
          // Aborting the signal is a client's only way to end a stream early. A generator suspended between messages must still clean up.
          call.onAbort = () => void messages.return?.().catch(() => undefined);

          for (;;) {
            const next = await call.unlessAborted(() => messages.next());
            if (next.done === true) return;
            yield replyOf(output, create(spec.method.output, next.value));
          }
        } finally {
          call.end();
        }
      };

      return {
        stream: true,
        service: method.parent,
        method,
        header: NO_METADATA,
        message: replies(),
        trailer: NO_METADATA,
      };
    },
  };
}

/** Tracks one call until it ends or the caller aborts. */
class Call {
  /** The caller's signal is passed on as is, because creating a new one costs as much as a small call. */
  readonly signal: AbortSignal;
  /** Cleans up when the caller aborts or the call ends. */
  onAbort: () => void = () => undefined;
  #reject: (reason: ConnectError) => void = () => undefined;

  constructor(signal = new AbortController().signal) {
    this.signal = signal;
    signal.addEventListener('abort', this.#abort, { once: true });
  }

  /** Resolves with the method's result, or rejects as soon as the caller aborts. */
  unlessAborted<T>(ask: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#reject = reject;
      if (this.signal.aborted) this.#abort();
      else
        ask().then(resolve, (reason: unknown) =>
          reject(reason instanceof ConnectError ? reason : new ConnectError('internal error', Code.Internal)),
        );
    });
  }

  end(): void {
    this.signal.removeEventListener('abort', this.#abort);
    this.onAbort();
  }

  readonly #abort = (): void => {
    this.onAbort();
    this.#reject(ConnectError.from(this.signal.reason, Code.Canceled));
  };
}

/** Narrows the reply to the client's message type. No conversion is needed, since client and server share the generated code. */
function replyOf<T extends DescMessage>(schema: T, message: MessageShape<DescMessage>): MessageShape<T> {
  if (isMessage(message, schema)) return message;
  throw new ConnectError(`the reply is not a ${schema.typeName}`, Code.Internal);
}

async function firstOf<T>(items: AsyncIterable<T>): Promise<T | undefined> {
  for await (const item of items) return item;
  return undefined;
}
