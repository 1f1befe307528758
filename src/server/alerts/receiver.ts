/** A URL that the service sends requests to. It is often a secret, so it never appears in messages, logs or metrics. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Host } from '../../app/environment/host.ts';
import { webFetch } from '../../app/environment/environment.ts';
import { IchorError } from '../../base/errors.ts';
import { describeFileError } from '../../base/file-trouble.ts';
import { timeoutSignal } from '../../base/system.ts';

export interface ReceiverOptions {
  /** `env:NAME`, `file:PATH` or the URL itself. A file is reread for each request, so the URL in it can be replaced. */
  readonly place: string;
  /** What messages call it: `the slack webhook`. */
  readonly title: string;
  /** How to write the flag. */
  readonly hint: string;
  /** The URL is a secret even without a login or a query. */
  readonly isSecret: boolean;
  /** Completes the path that the user has given. */
  readonly pathOf?: (given: string) => string;
}

interface Message {
  readonly method: 'GET' | 'POST';
  readonly body?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface DeliveryFailure {
  readonly why: string;
  readonly retryAfterMs?: number;
}

/** Resolves with undefined on successful delivery. Never rejects. */
export type Send = (message: Message) => Promise<DeliveryFailure | undefined>;

const REQUEST_TIMEOUT_MS = 10_000;

/** Throws if the URL is missing or invalid now, or if a secret one is on the command line. */
export function openReceiver(host: Host, options: ReceiverOptions): Send {
  const fetch = webFetch(host);
  resolveUrl(host, options);

  return async (message) => {
    let target: ReturnType<typeof targetOf>;
    try {
      target = targetOf(resolveUrl(host, options), options);
    } catch (reason) {
      return { why: reason instanceof IchorError ? reason.message : 'its URL is not valid' };
    }

    const request = { ...message, headers: { ...message.headers, ...target.headers }, redirect: 'manual' } as const;

    return fetch(target.url, { ...request, signal: timeoutSignal(REQUEST_TIMEOUT_MS) }).then(
      failureFromResponse,
      failureFromError,
    );
  };
}

function resolveUrl(host: Host, options: ReceiverOptions): URL {
  const { place, title, hint } = options;
  const [, source, name = ''] = /^(env|file):(?!https?:)(.+)$/.exec(place) ?? [];
  const text = source === undefined ? place : source === 'env' ? host.env[name] : readUrl(host, name, options);
  const what = source === undefined ? title : `${source}:${name} of ${title}`;
  if (!text) throw new IchorError('secret-unavailable', `${what} is empty`, { hint });

  const url = URL.parse(text.trim());
  if (url === null || !/^https?:$/.test(url.protocol))
    throw new IchorError('invalid-input', `${what} is not an http or https URL`, { hint });

  const isSecret = options.isSecret || `${url.username}${url.password}${url.search}` !== '';
  if (source === undefined && isSecret)
    throw new IchorError('invalid-input', `the URL of ${what} is a secret, and other users can read a command line`, {
      hint,
    });

  if (isSecret) host.redactor.add([text, url.href]);
  return url;
}

function readUrl({ cwd }: Host, path: string, { title, hint }: ReceiverOptions): string {
  try {
    return readFileSync(resolve(cwd, path), 'utf8');
  } catch (reason) {
    throw new IchorError(
      'secret-unavailable',
      `the file ${path} of ${title} cannot be read: ${describeFileError(reason)}`,
      { hint },
    );
  }
}

/** Moves URL credentials into a basic auth header, since `fetch` rejects them in the URL. */
function targetOf(
  url: URL,
  { pathOf }: ReceiverOptions,
): { readonly url: string; readonly headers: Record<string, string> } {
  const user = decodeURIComponent(`${url.username}:${url.password}`);
  [url.username, url.password] = ['', ''];
  if (pathOf !== undefined) url.pathname = pathOf(url.pathname);

  return {
    url: url.href,
    headers: user === ':' ? {} : { authorization: `Basic ${Buffer.from(user).toString('base64')}` },
  };
}

/** Ignores the response body, which may contain the secret URL. */
async function failureFromResponse({ ok, status, headers, body }: Response): Promise<DeliveryFailure | undefined> {
  await body?.cancel().catch(() => undefined);
  const seconds = Number(headers.get('retry-after'));
  return ok
    ? undefined
    : { why: `it answered with status ${status}`, retryAfterMs: seconds > 0 ? seconds * 1000 : undefined };
}

/** Reports only the innermost error's code, since error messages contain the URL. */
function failureFromError(reason: unknown): DeliveryFailure {
  const causes = [reason];
  for (const cause of causes) if (cause instanceof Error && cause.cause !== undefined) causes.push(cause.cause);
  const code: unknown = Reflect.get(Object(causes.at(-1)), 'code');
  if (reason instanceof Error && reason.name === 'TimeoutError')
    return { why: `it did not answer within ${REQUEST_TIMEOUT_MS / 1000} s` };
  return { why: `it cannot be reached${typeof code === 'string' ? ` (${code})` : ''}` };
}
