/**
 * The state machine of one TFTP transfer (RFC 1350, windows: RFC 7440). It does no I/O: given ACKs and the time, it returns the blocks to
 * send.
 */

export interface TransferOptions {
  readonly blockSize: number;
  /** The number of blocks to send before waiting for an ACK. */
  readonly windowSize: number;
  readonly timeoutMs: number;
  /** The accepted options, as echoed to the client. Empty if the client requested none. */
  readonly accepted: ReadonlyMap<string, string>;
}

/** A 1500-byte Ethernet frame minus IP, UDP and TFTP headers. Larger blocks would be fragmented, and old ROMs cannot reassemble them. */
const MAX_BLOCK_BYTES = 1_468;
const MAX_WINDOW_BLOCKS = 64;

/** An option with an invalid value is ignored like an unknown one (RFC 2347). */
export function negotiate(requestedOptions: ReadonlyMap<string, string>, sizeBytes: number): TransferOptions {
  const accepted = new Map<string, string>();
  const negotiateOption = (
    name: string,
    minValid: number,
    maxValid: number,
    maxGranted = maxValid,
  ): number | undefined => {
    const text = requestedOptions.get(name) ?? '';
    const value = /^\d{1,9}$/.test(text) ? Number(text) : Number.NaN;
    if (!(value >= minValid && value <= maxValid)) return undefined;
    const given = Math.min(value, maxGranted);
    accepted.set(name, String(given));
    return given;
  };
  const blockSize = negotiateOption('blksize', 8, 65_464, MAX_BLOCK_BYTES) ?? 512;
  const windowSize = negotiateOption('windowsize', 1, 65_535, MAX_WINDOW_BLOCKS) ?? 1;
  const timeoutMs = (negotiateOption('timeout', 1, 255) ?? 1) * 1_000;
  if (requestedOptions.has('tsize')) accepted.set('tsize', String(sizeBytes));

  return { blockSize, windowSize, timeoutMs, accepted };
}

/** A range of blocks, numbered from 1 without wrapping, or `options` for the option acknowledgement. */
export type PacketsToSend = 'options' | { readonly from: number; readonly to: number };

export type TransferState = 'open' | 'done' | 'silent';

const MAX_ATTEMPTS = 5;

export class Transfer {
  readonly options: TransferOptions;
  /** The number of the final block, which signals the end by being short or empty. */
  readonly lastBlock: number;
  state: TransferState = 'open';
  /** The last acknowledged block, or -1 until the client acknowledges the options. */
  #acked: number;
  #sent = 0;
  #tries = 0;
  #repeated = false;
  #deadline: number;

  constructor(options: TransferOptions, sizeBytes: number, now: number) {
    this.options = options;
    this.lastBlock = Math.floor(sizeBytes / options.blockSize) + 1;
    this.#acked = options.accepted.size > 0 ? -1 : 0;
    this.#deadline = now + options.timeoutMs;
  }

  start(): PacketsToSend {
    return this.#acked < 0 ? 'options' : this.#window();
  }

  /** Handles an ACK and returns what to send next, if anything. `wire` is the block number modulo 65536. */
  acknowledge(wire: number, now: number): PacketsToSend | undefined {
    if (this.state !== 'open') return undefined;
    if (this.#acked < 0) {
      if (wire !== 0) return undefined;
      return this.#proceed(0, now);
    }

    const block = this.#acked + ((wire - this.#acked) & 0xff_ff);
    if (block > this.#sent) return undefined;
    if (block > this.#acked) return this.#proceed(block, now);

    // In lock-step mode, answering a duplicate ACK would double every later packet. With a window, a duplicate means that the window was lost,
    // so resend it once.
    if (this.options.windowSize === 1 || this.#repeated) return undefined;

    this.#repeated = true;
    return this.#window();
  }

  /** Retransmits after a timeout. */
  tick(now: number): PacketsToSend | undefined {
    if (this.state !== 'open' || now < this.#deadline) return undefined;

    this.#tries += 1;
    if (this.#tries >= MAX_ATTEMPTS) {
      this.state = 'silent';
      return undefined;
    }

    this.#deadline = now + this.options.timeoutMs;
    return this.start();
  }

  #proceed(block: number, now: number): PacketsToSend | undefined {
    this.#acked = block;
    this.#tries = 0;
    this.#repeated = false;
    this.#deadline = now + this.options.timeoutMs;
    if (block < this.lastBlock) return this.#window();

    this.state = 'done';
    return undefined;
  }

  #window(): PacketsToSend {
    const from = this.#acked + 1;
    this.#sent = Math.min(this.lastBlock, this.#acked + this.options.windowSize);
    return { from, to: this.#sent };
  }
}
