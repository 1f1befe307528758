/**
 * Reads the acknowledgements of many transfers in a row. Through the event loop each costs a buffer of 64 KiB and a second system call, a third of the
 * time of a block. A packet that no sweep finds comes as an event, as always.
 */
import type { LinuxSockets } from '../linux-sockets.ts';

/** With fewer, most reads would find nothing. */
const LEAST_TRANSFERS = 8;
/** DHCP and HTTP wait meanwhile: some milliseconds. */
const MOST_READS = 512;

export class Sweep {
  readonly #linux: LinuxSockets;
  /** By the descriptor of their socket. */
  readonly #readers = new Map<number, (bytes: Uint8Array) => void>();
  readonly #buffer = Buffer.alloc(512);
  #isPlanned = false;

  constructor(linux: LinuxSockets) {
    this.#linux = linux;
  }

  /** The function that it returns must be called before the socket is closed. `take` may not keep the bytes. */
  add(descriptor: number, take: (bytes: Uint8Array) => void): () => void {
    this.#readers.set(descriptor, take);
    return () => void this.#readers.delete(descriptor);
  }

  /** A packet has come: more will be there at the end of this turn of the event loop. */
  plan(): void {
    if (this.#isPlanned || this.#readers.size < LEAST_TRANSFERS || this.#readers.size > MOST_READS) return;
    this.#isPlanned = true;
    setImmediate(() => {
      this.#isPlanned = false;
      this.#run();
    });
  }

  #run(): void {
    for (let reads = 0; reads < MOST_READS;) {
      const asked = this.#readers.size;
      let found = 0;
      for (const [descriptor, take] of this.#readers) {
        const length = this.#linux.receive(descriptor, this.#buffer);
        if (length <= 0) continue;
        found += 1;
        take(this.#buffer.subarray(0, length));
      }
      if (found <= asked / 4) return;
      reads += asked;
    }
  }
}
