/** Access control for the web view. Requests must be read-only, have a known Host header and be same-origin. API requests also need the token. */
import { createHash, timingSafeEqual } from 'node:crypto';
import { isIP } from 'node:net';
import type { Context, MiddlewareHandler } from 'hono';
import ipaddr from 'ipaddr.js';
import type { Note } from './model.ts';

export interface Access {
  readonly token: string;
  /** The address at which the server listens. */
  readonly address: string;
  /** True if the name is an allowed host name, in addition to `localhost` and the listen address. */
  readonly hasName: (name: string) => boolean;
}

/** The Content Security Policy: same-origin resources only. Trusted Types stop strings from being parsed as markup. */
const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
];

const HEADERS = {
  'content-security-policy': POLICY.join('; '),
  'cross-origin-resource-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
  'x-frame-options': 'DENY',
  'referrer-policy': 'no-referrer',
  'cache-control': 'no-store',
};

export function isLoopback(address: string): boolean {
  return isIP(address) !== 0 && ipaddr.process(address).range() === 'loopback';
}

export function isEveryAddress(address: string): boolean {
  return ipaddr.process(address).range() === 'unspecified';
}

/** Sets security headers, and checks the host, origin and method of page and API requests. */
export function guardRequests(access: Access): MiddlewareHandler {
  return async (context, next) => {
    for (const [name, value] of Object.entries(HEADERS)) context.header(name, value);
    const { host = '', origin } = context.req.header();
    if (!isOwnHost(access, host))
      return refuse(context, 403, 'The Host header does not match this server.', 'Start Ichor with --allow-host NAME.');

    // Ignore the scheme, since a proxy may terminate TLS.
    if (origin !== undefined && origin.replace(/^https?:\/\//, '') !== host.toLowerCase())
      return refuse(context, 403, 'Pages of another origin may not read this view.');
    if (context.req.method === 'GET' || context.req.method === 'HEAD') return next();

    context.header('allow', 'GET, HEAD');
    return refuse(context, 405, 'The web view is read-only.', 'Change the cluster file, and run `ichor apply`.');
  };
}

/** Requires the token for API requests. It is accepted only in the header, since URLs end up in browser history and proxy logs. */
export function requireToken({ token }: Access): MiddlewareHandler {
  const digest = (text: string): Buffer => createHash('sha256').update(text).digest();
  const wanted = digest(token);

  return async (context, next) => {
    const given = /^Bearer +(\S+)$/i.exec(context.req.header('authorization') ?? '')?.[1] ?? '';
    if (timingSafeEqual(digest(given), wanted)) return next();
    context.header('www-authenticate', 'Bearer');
    return refuse(context, 401, 'The token is missing or wrong.', 'Open the link that Ichor printed when it started.');
  };
}

/** Checks the Host header against DNS rebinding. Any port is accepted, so that tunnels work. */
function isOwnHost({ address, hasName }: Access, host: string): boolean {
  const [, v6, other] = /^(?:\[([\da-f:.]+)\]|([\w.-]+))(?::\d{1,5})?$/i.exec(host) ?? [];
  const name = (v6 ?? other)?.toLowerCase();
  if (name === undefined) return false;
  if (name === 'localhost' || isLoopback(name) || hasName(name)) return true;

  return (
    isIP(name) !== 0 && (isEveryAddress(address) || String(ipaddr.process(name)) === String(ipaddr.process(address)))
  );
}

function refuse(context: Context, status: 401 | 403 | 405, text: string, hint?: string): Response {
  return context.json({ tone: 'bad', text, hint } satisfies Note, status);
}
