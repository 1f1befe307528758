/** A TFTP client that fetches block by block, as old firmware does, to test whether a server serves a file. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { sleep, type Clock } from '../../base/system.ts';

export interface TftpFetchOptions {
  readonly server: string;
  readonly port?: number;
  readonly file: string;
  /** The local address to bind to. */
  readonly from: string;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

const BLOCK_BYTES = 512;
/** The server retransmits a lost packet within this time. */
const TIMEOUT_MS = 5_000;

/** Returns the file's size in bytes. */
export async function fetchByTftp({ server, port = 69, file, from, clock, signal }: TftpFetchOptions): Promise<number> {
  const socket = createSocket('udp4');
  let blocks = 0;
  let size: number | undefined;
  let problem: string | undefined;
  let wakeUp = new AbortController();
  socket.on('message', (packet, sender) => {
    if (packet.length < 4) return;

    const opcode = packet.readUInt16BE(0);
    if (opcode === 5) problem = packet.toString('latin1', 4).replace(/\0.*$/s, '');

    if (opcode === 3) {
      const isNext = packet.readUInt16BE(2) === ((blocks + 1) & 0xff_ff);
      if (isNext) blocks += 1;
      socket.send(Buffer.of(0, 4, (blocks >> 8) & 255, blocks & 255), sender.port, sender.address);
      if (isNext && packet.length < 4 + BLOCK_BYTES) size = (blocks - 1) * BLOCK_BYTES + packet.length - 4;
    }

    wakeUp.abort();
  });
  socket.on('error', (reason) => {
    problem = reason.message;
    wakeUp.abort();
  });

  try {
    const listening = once(socket, 'listening');
    socket.bind(0, from);
    await listening;
    socket.send(Buffer.concat([Buffer.of(0, 1), Buffer.from(`${file}\0octet\0`, 'latin1')]), port, server);

    while (size === undefined && problem === undefined) {
      wakeUp = new AbortController();
      const isAnswered = await sleep(clock, TIMEOUT_MS, AbortSignal.any([signal, wakeUp.signal])).then(
        () => false,
        () => true,
      );
      signal.throwIfAborted();
      if (!isAnswered) throw new Error(blocks === 0 ? 'nobody answers' : `it ended after ${blocks} blocks`);
    }

    if (size === undefined) throw new Error(problem);

    return size;
  } finally {
    // Defer the close, so that the last ACK is sent first.
    setImmediate(() => socket.close());
  }
}
