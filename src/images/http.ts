/** HTTP helpers: the injected fetch, redirects, and the translation of responses and failures into Ichor's errors. */
import { IchorError, messageOf, ReplyError } from '../base/errors.ts';
import { DeadlineExceeded } from '../base/system.ts';

/** A standard fetch function, such as `globalThis.fetch` or a Hono app's `request`. */
export type Fetch = (url: string, init?: WebRequest) => Promise<Response>;

export interface WebRequest extends RequestInit {
  /** For a server that works for a long time before it answers. */
  readonly headersTimeoutMs?: number;
  /** Default: true for GET and HEAD. False for a caller that retries by itself. */
  readonly isRetried?: boolean;
}

const MAX_REDIRECTS = 5;

/** Follows redirects manually, refusing non-HTTP targets and downgrades from https to http. Connection failures become `unreachable`. */
export async function request(fetch: Fetch, url: string, init: WebRequest = {}): Promise<Response> {
  let address = url;
  for (let hop = 0; hop <= MAX_REDIRECTS; hop += 1) {
    const response = await fetchOnce(fetch, address, init);
    const location = [301, 302, 303, 307, 308].includes(response.status) ? response.headers.get('location') : null;
    if (location === null) return response;
    await response.body?.cancel();
    address = redirectTarget(address, location);
  }

  throw new IchorError('failed', `${url} redirects more than ${MAX_REDIRECTS} times`);
}

/** Builds the error for an unexpected response. Includes the body, where factories put the reason. */
export async function responseError(response: Response, what: string): Promise<IchorError> {
  const text = reasonIn(await response.text().catch(() => '')).slice(0, 300);
  const reason = `${what}: ${response.status}${text === '' ? '' : ` ${text}`}`;

  switch (response.status) {
    case 400:
      return new IchorError('invalid-input', reason, {
        hint: 'The factory rejected the request. `ichor image` shows the content of the schematic.',
      });
    case 401:
    case 403:
      return new IchorError('permission-denied', reason, { hint: 'This factory asks for credentials.' });
    case 402:
      return new IchorError('unsupported', reason, {
        hint: 'Only the enterprise edition of the Image Factory supports this.',
      });
    case 404:
      return new IchorError('not-found', reason, {
        hint: 'Check the version and the schematic; a factory lists the versions that it has under /versions.',
      });
    default:
      return new ReplyError('failed', reason, {
        reply: { status: response.status, text },
        hint:
          response.status >= 500
            ? 'Run the command again; the factory may be busy or starting.'
            : 'Check the address of the factory.',
      });
  }
}

/** Of a gateway's error page, only the title says something. */
function reasonIn(body: string): string {
  if (!/^\s*<(?:!doctype|html)/i.test(body)) return body.trim();
  return /<title>(?:\d{3} )?([^<]*)/i.exec(body)?.[1]?.trim() ?? '';
}

/** Builds the error for a failed or broken connection, a timeout, or an interruption. */
export function transportError(reason: unknown, what: string, signal?: AbortSignal | null): IchorError {
  // Replace a generic `interrupted` error with one that says the partial download is kept.
  if (reason instanceof IchorError && reason.code !== 'interrupted') return reason;

  const cause = signal?.aborted === true ? signal.reason : reason;
  if (cause instanceof DeadlineExceeded)
    return new IchorError('deadline', `${what}: ${cause.message}`, {
      cause: reason,
      hint: 'Check the network, and run the command again.',
    });

  if (signal?.aborted === true)
    return new IchorError('interrupted', `${what}: stopped`, {
      cause: reason,
      hint: 'Run the command again to continue; the downloaded part is kept.',
    });

  return new IchorError('unreachable', `${what}: ${rootCauseMessage(reason)}`, {
    cause: reason,
    hint: 'Check the network, the address and whether the server is up.',
  });
}

async function fetchOnce(fetch: Fetch, url: string, init: WebRequest): Promise<Response> {
  try {
    return await fetch(url, { ...init, redirect: 'manual' });
  } catch (reason) {
    throw transportError(reason, url, init.signal);
  }
}

function redirectTarget(from: string, location: string): string {
  const target = URL.canParse(location, from) ? new URL(location, from) : undefined;
  if (target === undefined || !/^https?:$/.test(target.protocol))
    throw new IchorError('failed', `${from} redirects to ${location}, which is not an http or https URL`);
  if (from.startsWith('https:') && target.protocol === 'http:') {
    throw new IchorError('refused', `${from} redirects to ${target.href}, from https to http`, {
      hint: 'The download could be tampered with in transit: use a URL that redirects only to https.',
    });
  }

  return target.href;
}

/** undici's message is just `fetch failed`. The real reason is in the `cause` chain. */
export function rootCauseMessage(reason: unknown): string {
  let inner = reason;
  for (let depth = 0; depth < 5 && inner instanceof Error && inner.cause !== undefined; depth += 1) inner = inner.cause;
  return messageOf(inner);
}
