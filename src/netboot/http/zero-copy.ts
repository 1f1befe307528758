/** Sends the body of an answer from the system's file cache, as nginx does: an image takes no memory of this process, and is not copied. */
import { readSync } from 'node:fs';
import { open } from 'node:fs/promises';
import type { ServerResponse } from 'node:http';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { descriptorOf, type LinuxSockets } from '../linux-sockets.ts';

export interface FilePart {
  readonly path: string;
  readonly from: number;
  /** Included. */
  readonly to: number;
}

/** DHCP and all other machines wait during a call, which may read from the disk. nginx has the same limit. */
const MOST_AT_ONCE = 2 * 2 ** 20;
const PIECE_BYTES = 16 * 2 ** 10;

/** For an answer whose head has its length. Ends it. */
export async function sendZeroCopy(
  response: ServerResponse,
  { path, from, to }: FilePart,
  linux: LinuxSockets,
): Promise<void> {
  const file = await open(path);
  const piece = Buffer.alloc(PIECE_BYTES);
  let isOffered = true;
  const sendByKernel = (at: number): number => {
    const socket = isOffered && response.socket !== null ? descriptorOf(response.socket) : undefined;
    try {
      return socket === undefined ? 0 : linux.sendFile(socket, file.fd, at, Math.min(MOST_AT_ONCE, to + 1 - at));
    } catch {
      // Some file systems cannot do it. Any other error comes again with the next piece.
      isOffered = false;
      return 0;
    }
  };
  try {
    for (let at = from; at <= to;) {
      // The first piece takes the head with it. Later ones go when the socket is full: Node.js then waits until it has room.
      let sent = at === from ? 0 : sendByKernel(at);
      if (sent === 0) {
        sent = readSync(file.fd, piece, 0, Math.min(PIECE_BYTES, to + 1 - at), at);
        if (sent === 0) throw new Error(`${path} has become shorter`);
        await written(response, piece.subarray(0, sent));
      }
      at += sent;
      if (at <= to) await nextTurn();
    }
    response.end();
  } finally {
    void file.close().catch(() => undefined);
  }
}

/** Until the kernel has the bytes. */
function written(response: ServerResponse, bytes: Buffer): Promise<void> {
  const { socket } = response.req;
  return new Promise((resolve, reject) => {
    const broke = (): void => reject(Object.assign(new Error('the connection broke'), { code: 'ECONNRESET' }));
    if (socket.destroyed) return broke();
    socket.once('close', broke);
    response.write(bytes, (problem) => {
      socket.off('close', broke);
      if (problem == null) resolve();
      else broke();
    });
  });
}
