/** How long Ichor waits for a slow or lossy network, and which failures get another attempt. */
import { causesOf, messageOf } from './errors.ts';
import { fieldsOf } from './record.ts';
import { sleep, type Clock } from './system.ts';

export const NETWORK_LIMITS_MS = {
  /** For a port to answer. TCP and ARP resend after one second, so this outlasts a lost packet on a slow line. */
  probe: 2_500,
  /** For the name lookup, the connection and TLS. */
  connect: 10_000,
  /** From the start of an attempt to the response's headers. */
  headers: 30_000,
  /** For an Image Factory to build an installer for two architectures, with all its extensions. */
  build: 15 * 60_000,
  /** Between two chunks of a response. */
  silence: 60_000,
} as const;

/** Options for sockets that a library opens. Node.js would give up each of its addresses but the last after 250 ms. */
export const DUAL_STACK = { autoSelectFamily: true, autoSelectFamilyAttemptTimeout: 2_000 } as const;

/** The pause before each further attempt. */
export const RETRY_PAUSES_MS: readonly number[] = [500, 2_000];

/** A refusal, an unknown name, a missing route and a bad certificate are answers: they would come again. */
const TRANSIENT_CODE =
  /^(?:ETIMEDOUT|ECONNRESET|ECONNABORTED|EPIPE|EAI_AGAIN|UND_ERR_(?:SOCKET|RES_CONTENT_LENGTH_MISMATCH|\w+_TIMEOUT))$/;

/** The same failures in the words of Helm, Git and containerd. */
const TRANSIENT_TEXT =
  /i\/o timeout|handshake timeout|Client\.Timeout|(?:connection|operation) timed out|connection reset|": (?:unexpected )?EOF|early EOF|short read|stream error: stream ID|: 500 Internal Server Error|Empty reply|Bad Gateway|Service Unavailable|Gateway Time-?out|returned error: 50[234]/i;

export function isTransientError(reason: unknown): boolean {
  return causesOf(reason).some((cause) => TRANSIENT_CODE.test(String(fieldsOf(cause)['code'])));
}

export function isTransientText(message: string): boolean {
  return TRANSIENT_TEXT.test(message);
}

export function isTransientStatus(status: number): boolean {
  return [408, 429, 500, 502, 503, 504].includes(status);
}

/** Repeats another program's download while it reports a transient failure, and `isSafe` says that nothing was changed. */
export async function retryDownload<T>(
  download: () => Promise<T>,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
  isSafe: (message: string) => boolean = () => true,
): Promise<T> {
  for (const pauseMs of RETRY_PAUSES_MS) {
    try {
      return await download();
    } catch (reason) {
      const message = messageOf(reason);
      if (signal.aborted || !isTransientText(message) || !isSafe(message)) throw reason;
    }
    await sleep(clock, pauseMs, signal);
  }
  return download();
}
