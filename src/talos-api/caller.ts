/** Runs the calls of a session: deadlines, `node` metadata, error translation, heartbeats for followed streams, and dead connection detection. */
import { createClient, type Client } from '@connectrpc/connect';
import type {
  DescMessage,
  DescMethodServerStreaming,
  DescService,
  MessageInitShape,
  MessageShape,
} from '@bufbuild/protobuf';
import { MachineService } from '../gen/proto/machine/machine_pb.ts';
import { DeadlineExceeded, withDeadline, type Clock } from '../base/system.ts';
import type { NodeChannel } from './channel.ts';
import { DEADLINES_MS } from './deadlines.ts';
import { isTalosError, TalosApiError, talosErrorFrom } from './errors.ts';
import type { CallOptions } from './port.ts';

export interface CallerOptions {
  readonly clock: Clock;
  readonly channel: NodeChannel;
  /** For messages: `cp-1 (10.0.4.101:50000)`. */
  readonly node: string;
  /** The target address for the `node` metadata, if calls are proxied through another node. */
  readonly routeTo?: string;
}

/** The options of a generated client's method. */
export interface RpcOptions {
  readonly signal: AbortSignal;
  readonly headers: Readonly<Record<string, string>>;
}

export interface UnaryCall<T> {
  readonly call: string;
  readonly deadlineMs: number;
  readonly options: CallOptions | undefined;
  run(rpc: RpcOptions): Promise<T>;
}

export interface StreamCall<T> {
  readonly call: string;
  /** A `followed` stream may be idle, so a separate heartbeat checks that the node is alive. */
  readonly kind: 'finite' | 'followed';
  readonly silenceMs?: number;
  readonly options: CallOptions | undefined;
  run(rpc: RpcOptions): AsyncIterable<T>;
}

interface OpenStream {
  /** Aborts when the caller stops, or the node is silent for too long. */
  readonly controller: AbortController;
  readonly watch: { heard(): void };
  readonly end: () => void;
}

/** A constant abort reason. Without one, every abort would allocate an exception with a stack trace. */
const STREAM_ENDED_REASON = 'the caller stopped reading the stream';

export class Caller {
  readonly #options: CallerOptions;
  readonly #headers: Readonly<Record<string, string>>;
  #probe: Promise<void> | undefined;
  #closed = false;

  constructor(options: CallerOptions) {
    this.#options = options;
    // Use the `node` header, never `nodes`, because COSI and the newer services reject fan-out.
    this.#headers = options.routeTo === undefined ? {} : { node: options.routeTo };
  }

  client<S extends DescService>(service: S): Client<S> {
    return createClient(service, this.#options.channel.transport);
  }

  /**
   * Collects a short stream into a list. Most calls that observe a node come through here, so this bypasses the generated client, which
   * costs four async generators per call.
   */
  async list<I extends DescMessage, O extends DescMessage>(
    method: DescMethodServerStreaming<I, O>,
    input: MessageInitShape<I>,
    request: Omit<StreamCall<never>, 'kind' | 'run'>,
  ): Promise<readonly MessageShape<O>[]> {
    const messages: MessageShape<O>[] = [];
    await this.#waitForProbe(request);
    const { controller, watch, end } = this.#open({ ...request, kind: 'finite' });
    const { signal } = controller;
    const read = async (): Promise<void> => {
      const reply = await this.#options.channel.transport.stream(
        method,
        signal,
        undefined,
        this.#headers,
        singleMessageStream(input),
      );
      for await (const message of reply.message) {
        watch.heard();
        messages.push(message);
      }
    };

    try {
      signal.throwIfAborted();
      await raceWithSignal(signal, read());
      return messages;
    } catch (reason) {
      throw this.#handleFailure(reason, request.call, signal);
    } finally {
      end();
    }
  }

  async unary<T>(request: UnaryCall<T>): Promise<T> {
    await this.#waitForProbe(request);
    const { clock } = this.#options;
    using deadline = withDeadline(clock, request.options?.timeoutMs ?? request.deadlineMs, request.options?.signal);

    try {
      deadline.signal.throwIfAborted();
      return await raceWithSignal(deadline.signal, request.run({ signal: deadline.signal, headers: this.#headers }));
    } catch (reason) {
      throw this.#handleFailure(reason, request.call, deadline.signal);
    }
  }

  async *stream<T>(request: StreamCall<T>): AsyncGenerator<T, void, undefined> {
    await this.#waitForProbe(request);
    const { controller, watch, end } = this.#open(request);
    let isOver = false;

    try {
      controller.signal.throwIfAborted();
      const messages = request.run({ signal: controller.signal, headers: this.#headers })[Symbol.asyncIterator]();

      for (;;) {
        const next = await raceWithSignal(controller.signal, messages.next());
        if (next.done === true) {
          isOver = true;
          return;
        }

        watch.heard();
        yield next.value;
      }
    } catch (reason) {
      throw this.#handleFailure(reason, request.call, controller.signal);
    } finally {
      end();
      if (!isOver) controller.abort(STREAM_ENDED_REASON); // The consumer broke out of its loop.
    }
  }

  close(): void {
    this.#closed = true;
    this.#options.channel.close();
  }

  #open(request: Omit<StreamCall<unknown>, 'run'>): OpenStream {
    const controller = new AbortController();
    const parent = request.options?.signal;
    const onParent = (): void => controller.abort(parent?.reason);
    if (parent?.aborted) onParent();
    parent?.addEventListener('abort', onParent, { once: true });
    const watch = this.#watchSilence(request, controller);
    const end = (): void => {
      watch.stop();
      parent?.removeEventListener('abort', onParent);
    };

    return { controller, watch, end };
  }

  #handleFailure(reason: unknown, call: string, signal: AbortSignal | undefined): TalosApiError {
    const { node } = this.#options;
    if (this.#closed)
      return new TalosApiError('cancelled', `${node}: ${call} was stopped: the session was closed`, { cause: reason });

    const error = talosErrorFrom(reason, signal === undefined ? { node, call } : { node, call, signal });
    // If a peer dies silently, every call on its connection hangs. But etcd calls also hang on healthy nodes, and dropping the connection would
    // end other streams. So probe before dropping.
    if (isTalosError(error, 'deadline', 'unreachable') && this.#options.channel.isOpen()) this.#startProbe();

    return error;
  }

  /** Waits for a running liveness probe. The wait does not count towards the call's deadline. */
  async #waitForProbe({ call, options }: Pick<UnaryCall<unknown>, 'call' | 'options'>): Promise<void> {
    const probe = this.#probe;
    if (probe === undefined) return;

    const signal = options?.signal;
    try {
      await (signal === undefined ? probe : raceWithSignal(signal, probe));
    } catch (reason) {
      throw this.#handleFailure(reason, call, signal);
    }
  }

  #startProbe(): void {
    this.#probe ??= this.#isAlive(DEADLINES_MS.probe)
      .then((alive) => {
        if (!alive && !this.#closed) this.#options.channel.drop();
      })
      .finally(() => {
        this.#probe = undefined;
      });
  }

  /**
   * Checks with a Version call that the node is alive. Even an error reply counts, since Talos ≤1.12 does not serve Version in maintenance mode.
   * HTTP/2 pings are avoided because nodes limit them.
   */
  async #isAlive(timeoutMs: number): Promise<boolean> {
    using deadline = withDeadline(this.#options.clock, timeoutMs);
    try {
      await raceWithSignal(deadline.signal, this.client(MachineService).version({}, { signal: deadline.signal }));
      return true;
    } catch (reason) {
      const error = talosErrorFrom(reason, { node: this.#options.node, call: 'Version', signal: deadline.signal });
      return !isTalosError(error, 'deadline', 'unreachable');
    }
  }

  #watchSilence(
    request: Omit<StreamCall<unknown>, 'run'>,
    controller: AbortController,
  ): { heard(): void; stop(): void } {
    const { clock, node } = this.#options;
    let cancel: () => void = () => {};
    let stopped = false;
    const limitMs =
      request.options?.timeoutMs ??
      (request.kind === 'finite' ? (request.silenceMs ?? DEADLINES_MS.silence) : undefined);
    const giveUp = (why: string): void => controller.abort(new DeadlineExceeded(why));
    const arm = (): void => {
      cancel();
      if (stopped) return;
      if (limitMs !== undefined) {
        cancel = clock.setTimer(limitMs, () => giveUp(`no data arrived for ${Math.round(limitMs)} ms`));
        return;
      }

      cancel = clock.setTimer(DEADLINES_MS.heartbeatEvery, () => {
        void this.#isAlive(DEADLINES_MS.heartbeat).then((alive) => {
          if (alive || stopped) arm();
          else
            controller.abort(
              new TalosApiError('unreachable', `${node} stopped answering while streaming ${request.call}`),
            );
        });
      });
    };
    arm();

    return {
      heard: () => {
        if (limitMs !== undefined || request.kind === 'followed') arm();
      },
      stop() {
        stopped = true;
        cancel();
      },
    };
  }
}

async function* singleMessageStream<T>(message: T): AsyncGenerator<T> {
  yield message;
}

/**
 * Waits for the promise, but rejects as soon as the signal aborts, because a transport may be slow to notice. A later rejection of `promise`
 * is still handled.
 */
function raceWithSignal<T>(signal: AbortSignal, promise: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(signal.reason);
    if (signal.aborted) onAbort();
    signal.addEventListener('abort', onAbort, { once: true });
    void promise.then(resolve, reject).then(() => signal.removeEventListener('abort', onAbort));
  });
}
