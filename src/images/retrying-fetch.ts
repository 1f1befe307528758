/** A fetch that limits the wait for a response's headers, and repeats what is safe to repeat. */
import { isTransientError, isTransientStatus, NETWORK_LIMITS_MS, RETRY_PAUSES_MS } from '../base/network-policy.ts';
import { DeadlineExceeded, sleep, withDeadline, type Clock } from '../base/system.ts';
import type { Fetch, WebRequest } from './http.ts';

/** A response up to this size is read within its attempt, so one that breaks off is requested again. */
const READ_AHEAD_BYTES = 16 * 2 ** 20;
/** A server that asks for a longer pause is not waited for. */
const MAX_RETRY_AFTER_MS = 10_000;

export function retryingFetch(fetch: Fetch, clock: Clock): Fetch {
  return async (url, init = {}) => {
    const signal = init.signal ?? undefined;
    const isRetried = init.isRetried ?? ['GET', 'HEAD'].includes(init.method ?? 'GET');

    for (const pauseMs of isRetried ? RETRY_PAUSES_MS : []) {
      let retryAfterMs = 0;
      try {
        const response = await attempt(fetch, clock, url, init);
        retryAfterMs = Number(response.headers.get('retry-after')) * 1_000 || 0;
        if (!isTransientStatus(response.status) || retryAfterMs > MAX_RETRY_AFTER_MS) return await readAhead(response);
        await response.body?.cancel();
      } catch (reason) {
        const isTransient = reason instanceof DeadlineExceeded || isTransientError(reason);
        if (signal?.aborted === true || !isTransient) throw reason;
      }

      await sleep(clock, Math.max(pauseMs, retryAfterMs), signal);
    }

    return attempt(fetch, clock, url, init);
  };
}

async function attempt(fetch: Fetch, clock: Clock, url: string, init: WebRequest): Promise<Response> {
  using headers = withDeadline(clock, init.headersTimeoutMs ?? NETWORK_LIMITS_MS.headers);
  // The caller's signal must still abort the body after the limit for the headers is over.
  const signal = init.signal ? AbortSignal.any([init.signal, headers.signal]) : headers.signal;

  return await fetch(url, { ...init, signal });
}

async function readAhead(response: Response): Promise<Response> {
  if (response.body === null) return response;

  const reader = response.body.getReader();
  const chunks: Uint8Array[] = [];

  for (let size = 0; size < READ_AHEAD_BYTES;) {
    const { done, value } = await reader.read();
    if (done) break;
    chunks.push(value);
    size += value.length;
  }

  const body = new ReadableStream<Uint8Array>({
    async pull(controller) {
      const chunk = chunks.shift() ?? (await reader.read()).value;
      if (chunk === undefined) controller.close();
      else controller.enqueue(chunk);
    },
    cancel: (reason) => reader.cancel(reason),
  });

  return new Response(body, response);
}
