/** Sends the blocks of one transfer through its connected socket. On Linux a whole window goes in one system call. */
import type { Socket } from 'node:dgram';
import { writeSync } from 'node:fs';
import { descriptorOf, type LinuxSockets } from '../linux-sockets.ts';
import type { TftpContent } from './content.ts';
import { DATA_HEADER, writeDataHeader } from './packet.ts';
import type { TransferOptions } from './transfer.ts';

/** One write has at most 64 KiB. */
const MOST_SEGMENTS = 32;

/** Not to be used after the socket is closed. */
export class BlockSender {
  readonly #socket: Socket;
  readonly #content: TftpContent;
  readonly #linux: LinuxSockets | undefined;
  readonly #blockSize: number;
  /** Firmware fetches thousands of blocks, and a new buffer for each would cost a tenth of the speed. */
  readonly #packets: Buffer;
  /** Undefined: each packet goes through Node.js' own `send`. */
  #descriptor: number | undefined;
  #perWrite = 1;
  #lastSent = 0;

  constructor(socket: Socket, content: TftpContent, { blockSize, windowSize }: TransferOptions, linux?: LinuxSockets) {
    this.#socket = socket;
    this.#content = content;
    this.#linux = linux;
    this.#blockSize = blockSize;
    this.#descriptor = linux && descriptorOf(socket);
    // With tiny blocks the answer to the options would be cut too.
    const isWorthIt = windowSize > 1 && blockSize >= 512;
    if (isWorthIt && this.#descriptor !== undefined && linux?.setSegmentSize(this.#descriptor, DATA_HEADER + blockSize))
      this.#perWrite = Math.min(windowSize, MOST_SEGMENTS);
    this.#packets = Buffer.alloc(this.#perWrite * (DATA_HEADER + blockSize));
  }

  /** Both included. Throws when the content cannot be read. */
  send(from: number, to: number): void {
    // Something was lost, and some network drivers drop segmented packets without an error.
    if (from <= this.#lastSent) this.#sendOneByOne();
    this.#lastSent = to;
    for (let block = from; block <= to;) {
      const count = Math.min(this.#perWrite, to + 1 - block);
      if (this.#write(this.#fill(block, count))) block += count;
      else this.#sendOneByOne();
    }
  }

  /** Gives the number of bytes. */
  #fill(first: number, count: number): number {
    let offset = 0;
    for (let block = first; block < first + count; block += 1) {
      const from = (block - 1) * this.#blockSize;
      const length = Math.min(this.#blockSize, this.#content.sizeBytes - from);
      writeDataHeader(this.#packets, block, offset);
      if (length > 0) this.#content.read(this.#packets, offset + DATA_HEADER, from, length);
      offset += DATA_HEADER + length;
    }
    return offset;
  }

  /** False when the kernel refuses: the link has a small MTU or no checksum offload, or the socket is full. */
  #write(length: number): boolean {
    if (this.#descriptor === undefined) {
      // A copy, since it may have to wait in a queue.
      this.#socket.send(Buffer.from(this.#packets.subarray(0, length)));
      return true;
    }
    try {
      return writeSync(this.#descriptor, this.#packets, 0, length) === length;
    } catch {
      return false;
    }
  }

  #sendOneByOne(): void {
    if (this.#descriptor !== undefined) this.#linux?.setSegmentSize(this.#descriptor, 0);
    this.#descriptor = undefined;
    this.#perWrite = 1;
  }
}
