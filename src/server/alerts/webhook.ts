/** Sends alerts to a webhook. A webhook URL is often a secret, so it never appears in messages, logs or metrics. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Host } from '../../app/environment/host.ts';
import { webFetch } from '../../app/environment/environment.ts';
import { IchorError } from '../../base/errors.ts';
import { describeFileError } from '../../base/file-trouble.ts';
import { timeoutSignal } from '../../base/system.ts';
import { FORMATS, type Change, type WebhookKind } from './formats.ts';

export interface Webhook {
  readonly kind: WebhookKind;
  /** The display name, such as `slack`, or `slack-2` for a second Slack webhook. */
  readonly name: string;
  /** An id that is stable across restarts and flag order. */
  readonly id: string;
  /** Resolves with undefined on successful delivery. Never rejects. */
  send(change: Change): Promise<DeliveryFailure | undefined>;
}

export interface DeliveryFailure {
  readonly why: string;
  readonly retryAfterMs?: number;
}

const REQUEST_TIMEOUT_MS = 10_000;
const HINT = `Write --webhook KIND=env:NAME or KIND=file:PATH, where the variable or file holds the URL. The kinds are ${Object.keys(FORMATS).join(', ')}.`;

/** Each entry is `[KIND=]env:NAME`, `[KIND=]file:PATH` or `[KIND=]URL`. A file is reread for each request, so the URL in it can be replaced. */
export function openWebhooks(host: Host, words: readonly string[]): readonly Webhook[] {
  const fetch = webFetch(host);
  const kinds: WebhookKind[] = [];

  return [...new Set(words)].map((word) => {
    const [, kind = 'json', place = ''] = /^(?:([a-z]+)=)?(.*)$/s.exec(word) ?? [];
    if (!isKind(kind)) throw new IchorError('invalid-input', `unknown --webhook kind ${kind}`, { hint: HINT });

    const count = kinds.filter((other) => other === kind).length + 1;
    kinds.push(kind);
    resolveWebhookUrl(host, kind, place);

    return {
      kind,
      name: count === 1 ? kind : `${kind}-${count}`,
      id: createHash('sha256').update(`${kind}=${place}`).digest('hex').slice(0, 12),
      async send(change) {
        let target: ReturnType<typeof targetOf>;
        try {
          target = targetOf(kind, resolveWebhookUrl(host, kind, place));
        } catch (reason) {
          return { why: reason instanceof IchorError ? reason.message : 'its URL is not valid' };
        }

        const { body, headers } = FORMATS[kind](host.redactor.redactForStorage(change));
        const request = {
          method: 'POST',
          body,
          headers: { ...headers, ...target.headers },
          redirect: 'manual',
        } as const;

        return fetch(target.url, { ...request, signal: timeoutSignal(REQUEST_TIMEOUT_MS) }).then(
          failureFromResponse,
          failureFromError,
        );
      },
    };
  });
}

function isKind(word: string): word is WebhookKind {
  return Object.hasOwn(FORMATS, word);
}

function resolveWebhookUrl(host: Host, kind: WebhookKind, place: string): URL {
  const [, source, name = ''] = /^(env|file):(?!https?:)(.+)$/.exec(place) ?? [];
  const text = source === undefined ? place : source === 'env' ? host.env[name] : readUrl(host, name);
  const what = source === undefined ? `the ${kind} webhook` : `${source}:${name} of the ${kind} webhook`;
  if (!text) throw new IchorError('secret-unavailable', `${what} is empty`, { hint: HINT });

  const url = URL.canParse(text.trim()) ? new URL(text.trim()) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol))
    throw new IchorError('invalid-input', `${what} is not an http or https URL`, { hint: HINT });

  const isSecret = kind === 'slack' || kind === 'ntfy' || `${url.username}${url.password}${url.search}` !== '';
  if (source === undefined && isSecret)
    throw new IchorError('invalid-input', `the URL of ${what} is a secret, and other users can read a command line`, {
      hint: HINT,
    });

  if (isSecret) host.redactor.add([text, url.href]);
  return url;
}

function readUrl({ cwd }: Host, path: string): string {
  try {
    return readFileSync(resolve(cwd, path), 'utf8');
  } catch (reason) {
    throw new IchorError(
      'secret-unavailable',
      `the webhook's file ${path} cannot be read: ${describeFileError(reason)}`,
      {
        hint: HINT,
      },
    );
  }
}

/** Moves URL credentials into a basic auth header, since `fetch` rejects them in the URL. */
function targetOf(kind: WebhookKind, url: URL): { readonly url: string; readonly headers: Record<string, string> } {
  const user = decodeURIComponent(`${url.username}:${url.password}`);
  [url.username, url.password] = ['', ''];
  if (kind === 'alertmanager') url.pathname = url.pathname.replace(/(\/api\/v2\/alerts)?\/?$/, '/api/v2/alerts');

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
