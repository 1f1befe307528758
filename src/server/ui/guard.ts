/** Who may see the web view: a request must read, name this server, come from its own page, and for any data have the token. */
import { createHash, timingSafeEqual } from 'node:crypto';
import { isIP } from 'node:net';
import type { Context, MiddlewareHandler } from 'hono';
import ipaddr from 'ipaddr.js';
import type { Note } from './model.ts';

export interface Access {
  readonly token: string;
  /** The address at which the server listens. */
  readonly address: string;
  /** Whether the server has that name, besides `localhost` and its address. */
  readonly hasName: (name: string) => boolean;
}

/** The page loads its own files and talks to its own server. With Trusted Types the browser refuses to make markup of any string. */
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

/** For the page and its data. */
export function guardRequests(access: Access): MiddlewareHandler {
  return async (context, next) => {
    for (const [name, value] of Object.entries(HEADERS)) context.header(name, value);
    const { host = '', origin } = context.req.header();
    if (!isOwnHost(access, host))
      return refuse(context, 403, 'The Host header does not name this server.', 'Start Ichor with --allow-host NAME.');
    // A proxy may have ended TLS, so the scheme tells nothing.
    if (origin !== undefined && origin.replace(/^https?:\/\//, '') !== host.toLowerCase())
      return refuse(context, 403, 'Pages of another origin may not read this view.');
    if (context.req.method === 'GET' || context.req.method === 'HEAD') return next();
    context.header('allow', 'GET, HEAD');
    return refuse(context, 405, 'The web view is read-only.', 'Change the cluster file, and run `ichor apply`.');
  };
}

/** For the data. The token counts only in the header: a URL ends up in histories and in the logs of proxies. */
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

/** Another site can point a name of its own at this computer (DNS rebinding). Any port will do, for tunnels. */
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
