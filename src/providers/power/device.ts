/** Helpers shared by the power methods: deadlines, errors that name the device, and HTTP with Basic or Digest authentication. */
import { createHash, randomUUID } from 'node:crypto';
import { pollUntil } from '../../base/poll.ts';
import { IchorError, messageOf, type IchorErrorCode } from '../../base/errors.ts';
import { fieldsOf, type Fields } from '../../base/record.ts';
import { withDeadline, type Clock } from '../../base/system.ts';
import { visibleText } from '../../base/visible-text.ts';
import { socketKey } from '../../base/world.ts';
import type { Device, DeviceKind } from '../../spec/power.ts';
import { METHOD_TITLES } from './port.ts';
import type { DeviceAccess, HttpReply, Login } from './transport.ts';
import { clipText } from '../../base/clip-text.ts';

/** BMCs are slow. Reads get a shorter timeout, since `status` waits for them. */
export const READ_TIMEOUT_MS = 15_000;
export const COMMAND_TIMEOUT_MS = 60_000;

export interface HttpCall {
  readonly method?: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly timeoutMs?: number;
}

export interface HttpDevice {
  /** Throws on status 401, and resolves with any other response. */
  send(call: HttpCall, signal: AbortSignal): Promise<HttpReply>;
  /** The body of a successful answer. */
  json(call: HttpCall, signal: AbortSignal): Promise<Fields>;
  error(code: IchorErrorCode, why: string, hint?: string): IchorError;
}

export function deviceLabel(kind: DeviceKind, { host, port }: Device): string {
  return `${METHOD_TITLES[kind]} at ${[80, 443, 623].includes(port) ? host : socketKey(host, port)}`;
}

/** Sanitises and shortens a device's text for use in a message. */
export function sanitizeDeviceText(text: string): string {
  return clipText(visibleText(text.trim().replaceAll(/\s+/g, ' ')), 200);
}

export function loginRefusedError(kind: DeviceKind, label: string): IchorError {
  return new IchorError('permission-denied', `${label}: it did not accept the user or the password`, {
    hint: `Check \`power.${kind}.credentials\`. Ichor does not try again, since that may lock the account.`,
  });
}

/** Runs one call with a deadline. Its errors begin with `label`. */
export async function callWithDeadline<T>(
  { clock, label, ms }: { readonly clock: Clock; readonly label: string; readonly ms: number },
  signal: AbortSignal,
  call: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  using deadline = withDeadline(clock, ms, signal);
  try {
    return await call(deadline.signal);
  } catch (cause) {
    signal.throwIfAborted();
    if (cause instanceof IchorError)
      throw new IchorError(
        cause.code,
        `${label}: ${cause.message}`,
        cause.hint === undefined ? {} : { hint: cause.hint },
      );

    const code = fieldsOf(cause)['code'];
    const why = deadline.signal.aborted
      ? `nothing within ${ms / 1000} s`
      : typeof code === 'string'
        ? code
        : sanitizeDeviceText(messageOf(cause));
    throw new IchorError('unreachable', `${label}: it does not answer (${why})`, {
      hint: 'Check the address of the device, and that this computer has a route to its network. BMCs are often on a separate VLAN.',
    });
  }
}

/** Polls until `condition` is true, for at most `ms`: every second at first, then every five seconds. */
export function pollUntilTrue(
  clock: Clock,
  ms: number,
  signal: AbortSignal,
  condition: () => Promise<boolean>,
): Promise<boolean> {
  const pauseMs = (spentMs: number): number => (spentMs < 15_000 ? 1_000 : 5_000);
  return pollUntil(condition, Boolean, { clock, signal, withinMs: ms, pauseMs });
}

export function parseJson(text: string): Fields | undefined {
  try {
    return fieldsOf(JSON.parse(text));
  } catch {
    return undefined;
  }
}

/** `basic` sends the login with the first request, and `challenge` after a 401. With `none`, the caller adds the login to the request. */
export function createHttpDevice(
  kind: DeviceKind,
  device: Device,
  { wire, clock, login, trust }: DeviceAccess,
  scheme: 'basic' | 'challenge' | 'none',
): HttpDevice {
  const label = deviceLabel(kind, device);
  const error: HttpDevice['error'] = (code, why, hint) =>
    new IchorError(code, `${label}: ${why}`, hint === undefined ? {} : { hint });
  const send: HttpDevice['send'] = async ({ method = 'GET', path, headers = {}, body, timeoutMs }, signal) => {
    const [user, tls] = await Promise.all([
      scheme === 'none' ? undefined : login(),
      device.isTls ? trust() : undefined,
    ]);
    const ms = timeoutMs ?? (method === 'GET' ? READ_TIMEOUT_MS : COMMAND_TIMEOUT_MS);
    const attempt = (authorization: string | undefined): Promise<HttpReply> => {
      const all = { ...headers, ...(authorization !== undefined && { authorization }) };
      const request = { host: device.host, port: device.port, tls, method, path, body, headers: all };
      return callWithDeadline({ clock, label, ms }, signal, (own) => wire.http(request, own));
    };
    let reply = await attempt(scheme === 'basic' && user !== undefined ? basicAuthHeader(user) : undefined);
    if (reply.status === 401 && scheme === 'challenge' && user !== undefined)
      reply = await attempt(answerChallenge(reply.headers['www-authenticate'] ?? '', user, `${method}:${path}`, path));
    if (reply.status === 401) throw loginRefusedError(kind, label);

    return reply;
  };

  return {
    send,
    error,
    async json(call, signal) {
      const { status, body } = await send(call, signal);
      if (status === 403) throw loginRefusedError(kind, label);

      // The error omits the path and the body: Tasmota's query contains the password, and error pages repeat it.
      const fields = status < 300 ? parseJson(body) : undefined;
      if (fields !== undefined) return fields;

      const what = status < 300 ? 'no JSON' : `the status ${status}`;
      throw error('failed', `it answered with ${what}`, `Check that \`power.${kind}\` describes this device.`);
    },
  };
}

function basicAuthHeader({ username, password }: Login): string {
  return `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`;
}

/** RFC 7616: Intel AMT asks for MD5, and Shelly for SHA-256. */
function answerChallenge(challenge: string, user: Login, call: string, uri: string): string {
  if (!/^digest/i.test(challenge)) return basicAuthHeader(user);

  const field = (name: string): string | undefined => {
    const [, inQuotes, bare] = new RegExp(String.raw`\b${name}=(?:"([^"]*)"|([^\s,]*))`, 'i').exec(challenge) ?? [];
    return inQuotes ?? bare;
  };
  const [realm = '', nonce = '', algorithm = 'MD5', opaque] = ['realm', 'nonce', 'algorithm', 'opaque'].map(field);
  const hash = (...parts: readonly string[]): string =>
    createHash(/^sha-256/i.test(algorithm) ? 'sha256' : 'md5')
      .update(parts.join(':'))
      .digest('hex');
  const cnonce = randomUUID().replaceAll('-', '');
  const response = hash(hash(user.username, realm, user.password), nonce, '00000001', cnonce, 'auth', hash(call));
  const texts = Object.entries({
    username: user.username,
    realm,
    nonce,
    uri,
    cnonce,
    response,
    ...(opaque !== undefined && { opaque }),
  });

  return `Digest ${texts.map(([name, value]) => `${name}="${value}"`).join(', ')}, qop=auth, nc=00000001, algorithm=${algorithm}`;
}
