/** Selects the HTTP proxy for an address from the environment, by the same rules as kubectl and Helm (golang.org/x/net/http/httpproxy). */
import { BlockList, isIP } from 'node:net';
import { IchorError } from './errors.ts';

export interface HttpProxy {
  /** The proxy's URL without credentials, which is safe to print. */
  readonly origin: string;
  /** The value of `Proxy-Authorization`. */
  readonly authorization?: string;
}

/** Returns the proxy for a URL, or undefined to connect directly. Throws if the proxy variable is not a valid address. */
export type ProxyFor = (target: URL) => HttpProxy | undefined;

export const PROXY_HINT = 'Check HTTPS_PROXY and HTTP_PROXY, or list the host or its subnet in NO_PROXY.';

const ALWAYS_DIRECT = ['localhost', '127.0.0.0/8', '::1'];

type Environment = Readonly<Record<string, string | undefined>>;

/** Chooses the proxy for downloads. SOCKS proxies are ignored. */
export function createProxySelector(env: Environment): ProxyFor {
  return (target) => {
    const name = target.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY';
    const value = proxyVariable(env, name);
    return value === '' || /^socks\w*:/i.test(value) || isExempt(env, target) ? undefined : parseProxy(name, value);
  };
}

/** Reads the variable in upper or lower case. Empty if neither is set. */
export function proxyVariable(env: Environment, name: string): string {
  return (env[name] || env[name.toLowerCase()] || '').trim();
}

/** Whether the target is this computer, or is listed in `NO_PROXY`. */
export function isExempt(env: Environment, target: URL): boolean {
  const listed = proxyVariable(env, 'NO_PROXY')
    .toLowerCase()
    .split(/[,\s]+/);
  return [...ALWAYS_DIRECT, ...listed].some((entry) => matches(entry, target));
}

/**
 * An entry is `*`, a subnet, an address, a domain with its subdomains, or `.domain` for subdomains only. Addresses and domains may have a
 * port.
 */
function matches(entry: string, target: URL): boolean {
  if (entry === '*') return true;

  const host = target.hostname.replace(/^\[|\]$/g, '');
  const [, named = entry, port] = /^\[(.*)\](?::(\d+))?$/.exec(entry) ?? /^([^:]*):(\d+)$/.exec(entry) ?? [];
  if (port !== undefined && port !== (target.port || (target.protocol === 'https:' ? '443' : '80'))) return false;
  if (isIP(host) !== 0) return isInSubnet(host, named);

  const domain = named.replace(/^\*\./, '.');
  return domain.startsWith('.') ? host.endsWith(domain) : domain !== '' && `.${host}`.endsWith(`.${domain}`);
}

function isInSubnet(address: string, subnet: string): boolean {
  const [family, most] = isIP(address) === 4 ? (['ipv4', 32] as const) : (['ipv6', 128] as const);
  const [first = '', bits = String(most)] = subnet.split('/');
  if (isIP(first) !== isIP(address) || !/^\d+$/.test(bits) || Number(bits) > most) return false;
  const list = new BlockList();
  list.addSubnet(first, Number(bits), family);
  return list.check(address, family);
}

/** Parses a proxy variable. Errors never quote its value, which may contain a password. */
export function parseProxy(name: string, value: string): HttpProxy {
  const address = value.includes('://') ? value : `http://${value}`;
  const url = URL.canParse(address) ? new URL(address) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol))
    throw new IchorError('invalid-input', `${name} is not the address of an HTTP proxy`, {
      hint: 'Write it as http://HOST:PORT, or list the host in NO_PROXY.',
    });

  if (url.username === '' && url.password === '') return { origin: url.origin };

  // Decode byte by byte: `URL` has percent-encoded all non-ASCII characters, and a password may contain a lone `%`.
  const login = `${url.username}:${url.password}`.replaceAll(/%([\da-f]{2})/gi, (_, hex: string) =>
    String.fromCodePoint(Number.parseInt(hex, 16)),
  );
  return { origin: url.origin, authorization: `Basic ${Buffer.from(login, 'latin1').toString('base64')}` };
}
