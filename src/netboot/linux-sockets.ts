/**
 * System calls that Node.js does not offer, through the optional package koffi. They only make the boot server faster: without the package, and on
 * other systems, it sends the same bytes by itself.
 */
import { createRequire } from 'node:module';
import { constants } from 'node:os';
import { getSystemErrorName } from 'node:util';

export interface LinuxSockets {
  /** sendfile(2): the bytes that the socket took; 0 when it is full or the file has ended. */
  sendFile(socket: number, file: number, from: number, length: number): number;
  /** UDP_SEGMENT (Linux 4.18): the kernel cuts each write into packets of this size; 0 ends that. False where it is refused. */
  setSegmentSize(socket: number, sizeBytes: number): boolean;
  /** recv(2) without waiting: the length of the packet; -1 when there is none. */
  receive(socket: number, target: Buffer): number;
}

const MSG_DONTWAIT = 0x40;
const SOL_UDP = 17;
const UDP_SEGMENT = 103;

/** Undefined where they cannot be called. */
export function loadLinuxSockets(): LinuxSockets | undefined {
  if (process.platform !== 'linux' || !['x64', 'arm64'].includes(process.arch)) return undefined;
  try {
    return callsOf(createRequire(import.meta.url)('koffi'));
  } catch {
    return undefined;
  }
}

/** Written here, so that the source builds without the package. */
interface Koffi {
  load(library: null): { func(signature: string): (...args: unknown[]) => unknown };
  errno(): number;
}

function callsOf(koffi: Koffi): LinuxSockets {
  // The C library that Node.js has loaded, glibc or musl.
  const library = koffi.load(null);
  const sendfile = library.func('long sendfile(int, int, int64_t *, size_t)');
  const setsockopt = library.func('int setsockopt(int, int, int, const int *, unsigned int)');
  const recv = library.func('long recv(int, void *, size_t, int)');
  return {
    receive: (socket, target) => Number(recv(socket, target, target.length, MSG_DONTWAIT)),
    sendFile(socket, file, from, length) {
      const sent = Number(sendfile(socket, file, BigInt64Array.of(BigInt(from)), length));
      if (sent >= 0) return sent;
      const errno = koffi.errno();
      if (errno === constants.errno.EAGAIN || errno === constants.errno.EINTR) return 0;
      const code = getSystemErrorName(-errno);
      throw Object.assign(new Error(`sendfile: ${code}`), { code });
    },
    setSegmentSize: (socket, sizeBytes) => setsockopt(socket, SOL_UDP, UDP_SEGMENT, Int32Array.of(sizeBytes), 4) === 0,
  };
}

/**
 * The file descriptor of a TCP or UDP socket; undefined once it is closed. Node.js has no public way to it, so callers must do without. Another socket
 * gets the number after this one is closed.
 */
export function descriptorOf(socket: object): number | undefined {
  // `_handle` of a UDP socket prints a deprecation warning.
  const state = Object.getOwnPropertySymbols(socket).find(({ description }) => description === 'state symbol');
  const handle = state === undefined ? Reflect.get(socket, '_handle') : Reflect.get(socket, state)?.handle;
  const descriptor: unknown = handle?.fd;
  return typeof descriptor === 'number' && descriptor >= 0 ? descriptor : undefined;
}
