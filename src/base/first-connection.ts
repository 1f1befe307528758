/**
 * Connects to the first of a name's addresses that answers (RFC 8305). Node.js' own selection cancels an attempt when it starts the next, so it
 * either fails on a slow line or waits long for a dead address.
 */
import { sleep, type Clock } from './system.ts';

const HEAD_START_MS = 250;

/** Rejects as Node.js does: with all the errors, and the first one's code. */
export async function firstConnection<Socket extends { destroy(): void }>(
  addresses: readonly string[],
  open: (address: string, signal: AbortSignal) => Promise<Socket>,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<Socket> {
  const decided = new AbortController();
  const stop = (): void => decided.abort(signal.reason);
  signal.throwIfAborted();
  signal.addEventListener('abort', stop, { once: true });
  const attempts: Promise<Socket>[] = [];
  const attempt = async (address: string): Promise<Socket> => {
    const socket = await open(address, decided.signal);
    if (decided.signal.aborted) socket.destroy();
    decided.signal.throwIfAborted();
    decided.abort();
    return socket;
  };

  try {
    for (const address of addresses) {
      if (decided.signal.aborted) break;
      const latest = attempt(address);
      attempts.push(latest);
      await Promise.race([latest, sleep(clock, HEAD_START_MS, decided.signal)]).catch(() => undefined);
    }
    return await Promise.any(attempts);
  } catch (reason) {
    const errors: readonly NodeJS.ErrnoException[] = reason instanceof AggregateError ? reason.errors : [];
    if (errors.length === 1 || signal.aborted) throw errors[0];
    throw Object.assign(new AggregateError(errors, ''), { code: errors[0]?.code });
  } finally {
    signal.removeEventListener('abort', stop);
    decided.abort();
  }
}
