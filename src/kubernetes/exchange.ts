/** API server requests with timeouts and retries, and paginated lists. */
import * as z from 'zod';
import { DeadlineExceeded, monotonic, sleep, type Clock, type Deadline, timeoutText } from '../base/system.ts';
import { errorOfRefusal, errorOfReply, kubernetesErrorFrom, type KubernetesCall } from './errors.ts';
import { fields, list, optionalCount, text } from './kinds/fields.ts';
import { parseAnswer } from './objects.ts';
import type { KubernetesCallOptions } from './port.ts';
import type { ExpectedReply, KubernetesReply, KubernetesRequest, KubernetesTransport } from './transport.ts';
import { fieldsOf, isRecord, type Fields } from '../base/record.ts';

export type Exchange = <T>(
  request: KubernetesRequest,
  expected: ExpectedReply<T>,
  options?: KubernetesCallOptions,
) => Promise<T>;

const DEFAULT_TIMEOUT_MS = 5_000;
/** With `Retry-After`, these statuses mean that the request had no effect, so even a write can be retried. */
const TRY_LATER = [429, 503];
/** Caps a call's total retry delay, as a multiple of its timeout. Beyond that, another server or a later poll is the better choice. */
const PAUSES_PER_TIMEOUT = 2;
const MIN_RETRY_DELAY_MS = 1_000;
/** The pauses before a read is repeated after a reset connection or a server error. A write may have taken effect, so it is not repeated. */
const READ_PAUSES_MS = [100, 300, 900];
/** A failure is the answer to a health check. Logs come from a kubelet, so a retry would wait for a dead node once more. */
const HEALTH_PATHS = /^\/(?:readyz|livez)|\/nodes\/[^/]+\/proxy\/|\/pods\/[^/]+\/log\b/;
/** The same page size as kubectl. */
const PAGE_SIZE = 500;

export function createExchange(
  clock: Clock,
  server: string,
  transport: KubernetesTransport,
  isLimited = false,
): Exchange {
  return async (request, { statuses, read }, { timeoutMs = DEFAULT_TIMEOUT_MS, signal } = {}) => {
    let retryBudgetMs = timeoutMs * PAUSES_PER_TIMEOUT;
    const readPauses = request.method === 'GET' && !HEALTH_PATHS.test(request.path) ? [...READ_PAUSES_MS] : [];

    for (;;) {
      using deadline = withIdleTimeout(clock, timeoutMs, signal);
      const call: KubernetesCall = {
        server,
        call: `${request.method} ${request.path.replace(PAGING, '')}`,
        signal: deadline.signal,
      };

      try {
        const reply = await transport.send(request, deadline.signal, deadline.restart).catch((reason: unknown) => {
          if (readPauses.length === 0 || deadline.signal.aborted || !isReset(reason)) throw reason;
        });
        if (reply !== undefined && statuses.includes(reply.status)) return read(reply);

        if (isLimited && reply !== undefined && [401, 403].includes(reply.status)) throw errorOfRefusal(reply, call);

        const pauseMs = retryDelayMs(reply, readPauses);
        if (reply !== undefined && pauseMs > retryBudgetMs) throw errorOfReply(reply, call);

        retryBudgetMs -= pauseMs;
        await sleep(clock, pauseMs, signal);
      } catch (reason) {
        throw kubernetesErrorFrom(reason, signal?.aborted === true ? { ...call, signal } : call);
      }
    }
  };
}

/** Uses up one of the `readPauses` unless the server has named a delay. Without a reply, the connection was reset. */
function retryDelayMs(reply: KubernetesReply | void, readPauses: number[]): number {
  if (reply?.retryAfterMs !== undefined && TRY_LATER.includes(reply.status))
    return Math.max(reply.retryAfterMs, MIN_RETRY_DELAY_MS);

  return reply === undefined || reply.status >= 500 ? (readPauses.shift() ?? Infinity) : Infinity;
}

function isReset(reason: unknown): boolean {
  return ['ECONNRESET', 'EPIPE'].includes(String(fieldsOf(reason)['code']));
}

/** Aborts `ms` after its start or its last restart, or when `parent` does. */
function withIdleTimeout(
  clock: Clock,
  ms: number,
  parent: AbortSignal | undefined,
): Deadline & { readonly restart: () => void } {
  const controller = new AbortController();
  let restartedAt: number | undefined;
  const expire = (): void => {
    const leftMs = restartedAt === undefined ? 0 : restartedAt + ms - monotonic(clock);
    restartedAt = undefined;
    if (leftMs > 0) cancel = clock.setTimer(leftMs, expire);
    else controller.abort(new DeadlineExceeded(timeoutText(ms)));
  };
  let cancel = clock.setTimer(ms, expire);
  const onParent = (): void => controller.abort(parent?.reason);
  if (parent?.aborted === true) onParent();
  parent?.addEventListener('abort', onParent, { once: true });

  return {
    signal: controller.signal,
    restart: () => void (restartedAt = monotonic(clock)),
    [Symbol.dispose]() {
      cancel();
      parent?.removeEventListener('abort', onParent);
    },
  };
}

const STATUS = z.object({
  message: text,
  details: fields({ retryAfterSeconds: optionalCount, causes: list({ reason: text, field: text, message: text }) }),
});

/** Parses the body of a refusal that the caller has expected. */
export function parseStatus(body: string): z.output<typeof STATUS> {
  return parseAnswer(STATUS, body);
}

/** The paging parameters, which error messages omit. */
const PAGING = /[?&]limit=\d+(&continue=.*)?$/;

/** Any other object, such as a proxy's, must not pass for an empty list. */
const PAGE = z
  .object({ kind: text, metadata: fields({ continue: text }), items: z.array(z.custom<Fields>(isRecord)).nullish() })
  .refine(({ kind, items }) => kind.endsWith('List') || items !== undefined, { path: ['items'], error: 'missing' });

export interface WholeList {
  /** The items' kind, which the items themselves omit. */
  readonly kind: string;
  readonly items: readonly Fields[];
}

/** Reads all pages of one snapshot. If the snapshot expires (410), reads the list again without paging, as client-go does. */
export async function readList(exchange: Exchange, path: string, options?: KubernetesCallOptions): Promise<WholeList> {
  const get = (query: string, statuses: readonly number[]): Promise<z.output<typeof PAGE> | undefined> =>
    exchange(
      { method: 'GET', path: `${path}${query}` },
      { statuses, read: ({ status, body }) => (status === 410 ? undefined : parseAnswer(PAGE, body)) },
      options,
    );
  const limit = `${path.includes('?') ? '&' : '?'}limit=${PAGE_SIZE}`;
  let pages = [await get(limit, [200])];

  for (;;) {
    const token = pages.at(-1)?.metadata.continue;
    if (!token) break;

    const page = await get(`${limit}&continue=${encodeURIComponent(token)}`, [200, 410]);
    pages = page === undefined ? [await get('', [200])] : [...pages, page];
  }

  return {
    kind: pages[0]?.kind.replace(/List$/, '') ?? '',
    items: pages.flatMap((page) => page?.items ?? []),
  };
}
