/** Fetches a file by TFTP as EDK2 does: an aborted request to learn the size, then the download in windows of four blocks. */
import { createSocket, type Socket } from 'node:dgram';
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

const BLOCK_BYTES = 1_468;
const WINDOW = 4;
/** The defaults for a server that ignores options (RFC 1350). */
const DEFAULT_TRANSFER_OPTIONS = { blockBytes: 512, window: 1 };
/** Idle timeout between packets. The transfer as a whole has no limit. */
const IDLE_TIMEOUT_MS = 4_000;

/** Rejects with the firmware's error text. */
export async function fetchTftp(fetchOptions: TftpFetchOptions): Promise<Buffer> {
  const size = await runReadRequest(fetchOptions, ['tsize', '0'], probeSize);
  const content = await runReadRequest(fetchOptions, [], receiveBlocks);
  if (content.length === size) return content;
  throw new Error(`PXE-E23: ${fetchOptions.file} has ${content.length} bytes, but the server announced ${size}`);
}

type PacketHandler<T> = (packet: Buffer, answer: (packet: Buffer) => void) => T | undefined;

async function runReadRequest<T>(
  { server, port = 69, file, from, clock, signal }: TftpFetchOptions,
  more: readonly string[],
  begin: () => PacketHandler<T>,
): Promise<T> {
  const socket = createSocket('udp4');
  const ending = new AbortController();

  try {
    await bindSocket(socket, from);
    const request = [file, 'octet', ...more, 'blksize', String(BLOCK_BYTES), 'windowsize', String(WINDOW)];
    const take = begin();
    let packets = 0;
    const rejectWhenIdle = async (): Promise<never> => {
      for (let before = -1; before !== packets;) {
        before = packets;
        await sleep(clock, IDLE_TIMEOUT_MS, AbortSignal.any([signal, ending.signal]));
      }
      throw new Error(`PXE-E18: ${server} does not answer for ${file}`);
    };

    return await Promise.race([
      new Promise<T>((resolve, reject) => {
        socket.once('error', reject);
        socket.on('message', (packet, { port: sender, address }) => {
          packets += 1;
          if (packet.readUInt16BE(0) === 5)
            return reject(new Error(`PXE-E23: ${file}: ${packet.toString('latin1', 4).replace(/\0.*$/s, '')}`));
          const value = take(packet, (answer) => socket.send(answer, sender, address));
          return value === undefined ? undefined : resolve(value);
        });
        socket.send(Buffer.concat([Buffer.of(0, 1), Buffer.from(`${request.join('\0')}\0`)]), port, server);
      }),
      rejectWhenIdle(),
    ]);
  } finally {
    ending.abort();
    // Defer the close so that the last packet is sent first.
    setImmediate(() => socket.close());
  }
}

async function bindSocket(socket: Socket, address: string): Promise<void> {
  const listening = once(socket, 'listening');
  socket.bind(0, address);
  await listening;
}

function probeSize(): PacketHandler<number> {
  return (packet, answer) => {
    if (packet.readUInt16BE(0) !== 6) return undefined;
    answer(Buffer.concat([Buffer.of(0, 5, 0, 8), Buffer.from('User aborted the transfer\0')]));
    return Number(optionIn(packet, 'tsize'));
  };
}

function receiveBlocks(): PacketHandler<Buffer> {
  const blocks: Buffer[] = [];
  let { blockBytes, window } = DEFAULT_TRANSFER_OPTIONS;

  return (packet, answer) => {
    const opcode = packet.readUInt16BE(0);
    const acknowledge = (): void => answer(Buffer.of(0, 4, (blocks.length >> 8) & 255, blocks.length & 255));

    if (opcode === 6) {
      // Options that the server leaves out of its answer do not apply.
      blockBytes = Number(optionIn(packet, 'blksize') ?? DEFAULT_TRANSFER_OPTIONS.blockBytes);
      window = Number(optionIn(packet, 'windowsize') ?? DEFAULT_TRANSFER_OPTIONS.window);
      acknowledge();
    }

    if (opcode !== 3 || packet.readUInt16BE(2) !== ((blocks.length + 1) & 0xff_ff)) return undefined;

    blocks.push(Buffer.from(packet.subarray(4)));
    const isLast = packet.length < 4 + blockBytes;
    if (isLast || blocks.length % window === 0) acknowledge();
    return isLast ? Buffer.concat(blocks) : undefined;
  };
}

function optionIn(packet: Buffer, name: string): string | undefined {
  const words = packet.toString('latin1', 2).split('\0');
  const at = words.findIndex((word) => word.toLowerCase() === name);
  return at < 0 ? undefined : words[at + 1];
}
