/**
 * Ids of events are xids, as in Talos (github.com/rs/xid): seconds, then machine and process, then a counter, so that a later event has the
 * greater id. A client that resumes from an event id of the previous boot gets all events of this boot.
 */

export interface EventOrigin {
  /** Milliseconds since the epoch, by the machine's own clock. */
  readonly at: number;
  /** The machine and process ids of the xid, as ten hexadecimal digits. */
  readonly process: string;
}

const COUNTER_BITS = 24n;
const PROCESS_BITS = 40n;
/** Twenty base-32 digits hold 100 bits, four more than an xid's twelve bytes. */
const PADDING_BITS = 4n;

/** Returns an id greater than `last`, the previous event's id in this boot, even if the clock was set back. */
export function nextEventId({ at, process }: EventOrigin, last?: string): string {
  const seconds = Math.max(Math.floor(at / 1000), last === undefined ? 0 : secondsOf(last));
  const counter = last === undefined ? 0 : counterOf(last) + 1;
  const bits = (((BigInt(seconds) << PROCESS_BITS) | BigInt(`0x${process}`)) << COUNTER_BITS) | BigInt(counter);
  return (bits << PADDING_BITS).toString(32).padStart(20, '0');
}

/** Extracts an xid's timestamp in seconds: the top 32 of the 35 bits in its first seven digits. */
function secondsOf(id: string): number {
  return Math.floor(Number.parseInt(id.slice(0, 7), 32) / 8);
}

/** The counter is the last 24 bits before the padding. */
function counterOf(id: string): number {
  return (Number.parseInt(id.slice(-6), 32) >> Number(PADDING_BITS)) & 0xff_ffff;
}
