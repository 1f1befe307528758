/** A fetch that honours the proxy environment variables, which the built-in fetch of Node.js ignores. */
import { IchorError } from '../base/errors.ts';
import { once } from '../base/once.ts';
import { PROXY_HINT, type HttpProxy, type ProxyFor } from '../base/proxy.ts';
import { rootCauseMessage, type Fetch } from './http.ts';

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
 * The built-in fetch appends the body's length to a Content-Length that is already there, and undici's dispatchers refuse the doubled value. This
 * concerns direct requests too: once loaded, undici is the default dispatcher.
 */
function withoutLength(init: RequestInit = {}): RequestInit {
  const headers = new Headers(init.headers);
  headers.delete('content-length');
  return { ...init, headers };
}

/** Loads undici on first use of a proxy, because loading takes 70 ms. */
async function routeThrough({ origin, authorization }: HttpProxy, ca: string | undefined): Promise<object> {
  const { ProxyAgent } = await import('undici');
  // Most proxies open tunnels to port 443 only, so plain HTTP is forwarded.
  const options = { uri: origin, proxyTunnel: false, ...(authorization !== undefined && { token: authorization }) };
  return { dispatcher: new ProxyAgent({ ...options, ...(ca !== undefined && { requestTls: { ca } }) }) };
}

async function directRoute(ca: string | undefined): Promise<object> {
  if (ca === undefined) return {};
  const { Agent } = await import('undici');
  return { dispatcher: new Agent({ connect: { ca } }) };
}
