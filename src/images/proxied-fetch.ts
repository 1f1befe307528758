/** A fetch that honours the proxy environment variables, which the built-in fetch of Node.js ignores, and the limits for connections. */
import { IchorError } from '../base/errors.ts';
import { once } from '../base/once.ts';
import { PROXY_HINT, type HttpProxy, type ProxyFor } from '../base/proxy.ts';
import { rootCauseMessage, type Fetch } from './http.ts';
import { DUAL_STACK, NETWORK_LIMITS_MS } from '../base/network-policy.ts';

/** `ca`: PEM certificates that are trusted in place of the public CAs. */
export function proxiedFetch(proxyFor: ProxyFor, ca?: string): Fetch {
  const direct = once(() => directRoute(ca));
  const routes = new Map<string, Promise<object>>();

  return async (url, request) => {
    const init = withoutLength(request);
    const target = new URL(url);
    const proxy = proxyFor(target);
    if (proxy === undefined) return fetch(url, { ...init, ...(await direct()) });

    const route = routes.get(target.protocol) ?? routeThrough(proxy, ca);
    routes.set(target.protocol, route);

    try {
      return await fetch(url, { ...init, ...(await route) });
    } catch (reason) {
      if (init.signal?.aborted === true) throw reason;
      throw new IchorError('unreachable', `${url}, through the proxy ${proxy.origin}: ${rootCauseMessage(reason)}`, {
        cause: reason,
        hint: PROXY_HINT,
      });
    }
  };
}

/**
 * The built-in fetch appends the body's length to a Content-Length that is already there, and undici's dispatchers refuse the doubled value.
 */
function withoutLength(init: RequestInit = {}): RequestInit {
  const headers = new Headers(init.headers);
  headers.delete('content-length');
  return { ...init, headers };
}

/** With HTTP/2, a repeated request would share the connection that has just gone silent. */
const CONNECTION = { ...DUAL_STACK, timeout: NETWORK_LIMITS_MS.connect, allowH2: false };
/** The limit for headers differs by request, so `retryingFetch` keeps it. */
const RESPONSES = { headersTimeout: 0, bodyTimeout: NETWORK_LIMITS_MS.silence };

/** Loads undici on first use, because loading takes 70 ms. */
async function routeThrough({ origin, authorization }: HttpProxy, ca: string | undefined): Promise<object> {
  const { ProxyAgent } = await import('undici');
  // Most proxies open tunnels to port 443 only, so plain HTTP is forwarded.
  const options = { uri: origin, proxyTunnel: false, ...(authorization !== undefined && { token: authorization }) };
  const requestTls = { ...CONNECTION, ca };
  return { dispatcher: new ProxyAgent({ ...options, ...RESPONSES, proxyTls: CONNECTION, requestTls }) };
}

async function directRoute(ca: string | undefined): Promise<object> {
  const { Agent } = await import('undici');
  return { dispatcher: new Agent({ ...RESPONSES, connect: { ...CONNECTION, ca } }) };
}
