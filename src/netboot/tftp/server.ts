/** The TFTP server. Transfers run concurrently, each on its own port, and get their content from `find`. */
import { createSocket, type RemoteInfo, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { messageOf } from '../../base/errors.ts';
import { monotonic, type Clock } from '../../base/system.ts';
import { servedPath } from '../served-path.ts';
import type { TftpContent } from './content.ts';
import {
  acknowledgedBlock,
  DATA_HEADER,
  errorPacket,
  optionAckPacket,
  parseTftpPacket,
  TFTP_ERROR,
  writeDataHeader,
} from './packet.ts';
import { negotiate, Transfer, type PacketsToSend } from './transfer.ts';

export type TftpEvent = { readonly address: string; readonly file: string } & (
  | { readonly kind: 'sent'; readonly sizeBytes: number; readonly ms: number }
  | { readonly kind: 'refused'; readonly why: string }
  /** `isProbe` marks a client that only asked for the size and then aborted, which many do. */
  | { readonly kind: 'broken'; readonly why: string; readonly isProbe: boolean }
);

export interface TftpServerOptions {
  /** The IPv4 address to listen on and send from. */
  readonly address: string;
  readonly port?: number;
  /** The file descriptor of an already bound socket. */
  readonly descriptor?: number;
  readonly clock: Clock;
  /** Looks up the content for a request. The path is relative and contains no `..`. */
  find(path: string, options: ReadonlyMap<string, string>): Promise<TftpContent | undefined>;
  emit(event: TftpEvent): void;
}

export interface TftpServer {
  readonly port: number;
  close(): void;
}

const TICK_MS = 250;
/** Enough for a whole rack booting at once. */
const MAX_TRANSFERS = 4_096;

const CANNOT_BE_READ = 'the file cannot be read';

interface ActiveTransfer {
  readonly transfer: Transfer;
  readonly content: TftpContent;
  readonly socket: Socket;
  readonly file: string;
  readonly address: string;
  readonly startedAt: number;
}

export async function startTftpServer(options: TftpServerOptions): Promise<TftpServer> {
  const core = new TftpCore(options);
  const socket = createSocket({ type: 'udp4', recvBufferSize: 4 * 2 ** 20 });
  socket.on('message', (bytes, from) => {
    // Ignore packets from source port 0, because Node.js would throw when replying to that port.
    if (from.port !== 0) core.receive(socket, bytes, from);
  });

  // Subscribe first: with a descriptor, the event fires synchronously inside `bind`.
  const listening = once(socket, 'listening');
  try {
    if (options.descriptor === undefined) socket.bind(options.port ?? 69, options.address);
    else socket.bind({ fd: options.descriptor });
    await listening;
  } catch (reason) {
    socket.close();
    throw reason;
  }

  socket.on('error', () => undefined);
  return {
    port: socket.address().port,
    close() {
      core.close();
      socket.close();
    },
  };
}

class TftpCore {
  readonly #options: TftpServerOptions;
  /** Transfers by client address and port, so that a retransmitted request starts no second transfer. */
  readonly #running = new Map<string, ActiveTransfer | undefined>();
  #cancelTick: (() => void) | undefined;
  #isClosed = false;

  constructor(options: TftpServerOptions) {
    this.#options = options;
  }

  receive(socket: Socket, bytes: Uint8Array, from: RemoteInfo): void {
    const packet = parseTftpPacket(bytes);
    if (packet === undefined || packet.kind === 'ack' || packet.kind === 'error') return;

    const file = packet.kind === 'read' ? packet.file : '';
    /** `clientMessage` is sent to the client instead of a `why` that would reveal local paths. */
    const refuse = (code: number, why: string, clientMessage = why): void => {
      if (this.#isClosed) return;
      socket.send(errorPacket(code, clientMessage), from.port, from.address);
      this.#options.emit({ kind: 'refused', address: from.address, file, why });
    };
    if (packet.kind === 'write') return refuse(TFTP_ERROR.denied, 'this TFTP server is read-only');
    if (packet.mode !== 'octet')
      return refuse(TFTP_ERROR.illegal, `transfer mode ${packet.mode} is not supported; use octet`);

    const key = `${from.address}:${from.port}`;
    if (this.#running.has(key)) return;
    if (this.#running.size >= MAX_TRANSFERS) return refuse(TFTP_ERROR.undefined, 'too many transfers at once');

    this.#running.set(key, undefined);
    void this.#open(key, packet, from).then(
      (isFound) => {
        if (isFound) return;
        this.#running.delete(key);
        refuse(TFTP_ERROR.notFound, 'there is no such file');
      },
      (reason: unknown) => {
        this.#running.delete(key);
        refuse(TFTP_ERROR.undefined, messageOf(reason), CANNOT_BE_READ);
      },
    );
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTick?.();
    for (const [key, running] of this.#running) if (running !== undefined) this.#end(key, running);
  }

  async #open(
    key: string,
    { file, options: requestedOptions }: { readonly file: string; readonly options: ReadonlyMap<string, string> },
    from: RemoteInfo,
  ): Promise<boolean> {
    const { clock, address, find } = this.#options;
    const path = servedPath(file);
    const content = path === undefined ? undefined : await find(path, requestedOptions);
    if (content === undefined) return false;

    const socket = createSocket('udp4');
    try {
      await connect(socket, address, from);
      if (this.#isClosed) throw new Error('the server was closed');
    } catch (reason) {
      socket.close();
      content.close();
      throw reason;
    }

    const now = monotonic(clock);
    const negotiatedOptions = negotiate(requestedOptions, content.sizeBytes);
    const transfer = new Transfer(negotiatedOptions, content.sizeBytes, now);
    const running: ActiveTransfer = {
      transfer,
      content,
      socket,
      file: content.name ?? file,
      address: from.address,
      startedAt: now,
    };
    this.#running.set(key, running);
    socket.on('message', (bytes) => this.#answer(key, running, bytes));
    socket.on('error', (reason) => this.#abortTransfer(key, running, messageOf(reason)));
    this.#send(key, running, transfer.start());
    this.#keepTicking();

    return true;
  }

  #answer(key: string, running: ActiveTransfer, bytes: Uint8Array): void {
    const block = acknowledgedBlock(bytes);
    if (block === undefined) {
      const packet = parseTftpPacket(bytes);
      if (packet?.kind === 'error') this.#abortTransfer(key, running, packet.message || `error ${packet.code}`, true);
      return;
    }

    const { transfer, file, address, content, startedAt } = running;
    const now = monotonic(this.#options.clock);
    this.#send(key, running, transfer.acknowledge(block, now));
    if (transfer.state !== 'done') return;

    this.#end(key, running);
    this.#options.emit({ kind: 'sent', address, file, sizeBytes: content.sizeBytes, ms: now - startedAt });
  }

  #send(key: string, running: ActiveTransfer, what: PacketsToSend | undefined): void {
    try {
      if (what === 'options') running.socket.send(optionAckPacket(running.transfer.options.accepted));
      else if (what !== undefined)
        for (let block = what.from; block <= what.to; block += 1) running.socket.send(readBlock(running, block));
    } catch (reason) {
      // The disk failed, or the file was cut off.
      running.socket.send(errorPacket(TFTP_ERROR.undefined, CANNOT_BE_READ));
      this.#abortTransfer(key, running, messageOf(reason));
    }
  }

  #abortTransfer(key: string, running: ActiveTransfer, why: string, isByClient = false): void {
    if (!this.#running.has(key)) return;
    const { file, address, transfer } = running;
    this.#end(key, running);
    const isProbe = isByClient && transfer.options.accepted.has('tsize');
    this.#options.emit({ kind: 'broken', address, file, why, isProbe });
  }

  #end(key: string, { socket, content }: ActiveTransfer): void {
    this.#running.delete(key);
    socket.close();
    content.close();
  }

  /** All transfers share one timer, which runs only while a transfer is active. */
  #keepTicking(): void {
    if (this.#cancelTick !== undefined) return;
    this.#cancelTick = this.#options.clock.setTimer(TICK_MS, () => {
      this.#cancelTick = undefined;
      const now = monotonic(this.#options.clock);

      for (const [key, running] of this.#running) {
        if (running === undefined) continue;
        this.#send(key, running, running.transfer.tick(now));
        if (running.transfer.state === 'silent') this.#abortTransfer(key, running, 'the client stopped responding');
      }

      if (this.#running.size > 0) this.#keepTicking();
    });
  }
}

/** The DATA packet of a block. Throws when the content cannot be read. */
function readBlock({ content, transfer }: ActiveTransfer, block: number): Buffer {
  const { blockSize } = transfer.options;
  const from = (block - 1) * blockSize;
  const length = Math.min(blockSize, content.sizeBytes - from);

  // Uninitialized memory is safe here: `read` fills the buffer or throws.
  const packet = Buffer.allocUnsafe(DATA_HEADER + length);
  writeDataHeader(packet, block);
  if (length > 0) content.read(packet, DATA_HEADER, from, length);
  return packet;
}

/** A connected socket is faster, and receives from no other address. */
function connect(socket: Socket, address: string, { port, address: client }: RemoteInfo): Promise<void> {
  return new Promise((resolve, reject) => {
    socket.once('error', reject);
    socket.bind(0, address, () => {
      socket.connect(port, client, (problem?: Error) => {
        socket.off('error', reject);
        if (problem === undefined) resolve();
        else reject(problem);
      });
    });
  });
}
