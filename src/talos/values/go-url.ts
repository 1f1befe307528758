/**
 * URLs as Go's `net/url` reads, holds and writes them: configs hold endpoints in that form, and patches merge them part by part.
 */
import { IchorError } from '../../base/errors.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { TalosMinor } from '../../catalog/versions.ts';
import { canonicalAddress } from './ip-text.ts';
import type { GoUrl } from './value.ts';

const EMPTY_URL: GoUrl = {
  kind: 'url',
  scheme: '',
  opaque: '',
  user: null,
  omitHost: false,
  host: '',
  path: '',
  rawPath: '',
  forceQuery: false,
  rawQuery: '',
  fragment: '',
  rawFragment: '',
};

/** `url.Parse` of the Go that this minor is built with. */
export function parseGoUrl(text: string, minor: TalosMinor): GoUrl {
  const hash = text.indexOf('#');
  const beforeHash = hash < 0 ? text : text.slice(0, hash);
  const url = parseWithoutFragment(beforeHash, minor);
  if (hash < 0 || hash === text.length - 1) return url;

  const raw = text.slice(hash + 1);
  const fragment = unescape(raw, 'fragment');
  return { ...url, fragment, rawFragment: escape(fragment, 'fragment') === raw ? '' : raw };
}

/** `URL.String`. */
export function formatGoUrl(url: GoUrl): string {
  let out = url.scheme === '' ? '' : `${url.scheme}:`;
  if (url.opaque === '') out += authorityAndPath(url, out);
  else out += url.opaque;
  if (url.forceQuery || url.rawQuery !== '') out += `?${url.rawQuery}`;
  if (url.fragment === '') return out;
  return `${out}#${encodeComponent(url.fragment, url.rawFragment, 'fragment')}`;
}

/** `URL.Hostname`: without port and brackets. */
export function hostnameOf(url: GoUrl): string {
  const bracket = /^\[([^\]]*)\]/.exec(url.host);
  if (bracket !== null) return bracket[1] ?? '';
  return url.host.replace(/:[^:]*$/, '');
}

function authorityAndPath(url: GoUrl, before: string): string {
  let out = '';
  const isHostOmitted = url.omitHost && url.host === '' && url.user === null;

  if (!isHostOmitted && (url.scheme !== '' || url.host !== '' || url.user !== null)) {
    const hasAuthority = url.host !== '' || url.path !== '' || url.user !== null;
    if (hasAuthority) out += '//';
    if (url.user !== null) out += `${url.user}@`;
    if (url.host !== '') out += escape(url.host, 'host');
  }

  const path = encodeComponent(url.path, url.rawPath, 'path');
  if (path !== '' && !path.startsWith('/') && url.host !== '') out += '/';

  // A first segment with a colon would read as a scheme.
  if (before === '' && out === '' && /^[^/]*:/.test(path)) out += './';
  return out + path;
}

function parseWithoutFragment(text: string, minor: TalosMinor): GoUrl {
  if ([...text].some((character) => character < ' ' || character === '\u007f'))
    throw urlError(text, 'it holds a control character');
  if (text === '*') return { ...EMPTY_URL, path: '*' };

  const { scheme, rest: afterScheme } = splitScheme(text);
  const forceQuery = afterScheme.endsWith('?') && afterScheme.indexOf('?') === afterScheme.length - 1;
  const question = forceQuery ? afterScheme.length - 1 : afterScheme.indexOf('?');
  const rest = question < 0 ? afterScheme : afterScheme.slice(0, question);
  const rawQuery = question < 0 ? '' : afterScheme.slice(question + 1);
  const base = { ...EMPTY_URL, scheme, forceQuery, rawQuery };

  if (!rest.startsWith('/')) {
    if (scheme !== '') return { ...base, opaque: rest };
    if (/^[^/]*:/.test(rest)) throw urlError(text, 'its first path segment holds a colon');
  }

  return withAuthority(base, rest, minor);
}

function withAuthority(base: GoUrl, rest: string, minor: TalosMinor): GoUrl {
  const hasAuthority = (base.scheme !== '' || !rest.startsWith('///')) && rest.startsWith('//');
  // `https:/path` must round-trip unchanged (https://go.dev/issue/46059).
  if (!hasAuthority) return withPath({ ...base, omitHost: base.scheme !== '' && rest.startsWith('/') }, rest);

  const slash = rest.indexOf('/', 2);
  const authority = slash < 0 ? rest.slice(2) : rest.slice(2, slash);
  const at = authority.lastIndexOf('@');
  const host = parseHost(at < 0 ? authority : authority.slice(at + 1), hasStrictColons(base.scheme, minor));
  const user = at < 0 ? null : canonicalUser(authority.slice(0, at));

  return withPath({ ...base, host, user }, slash < 0 ? '' : rest.slice(slash));
}

function withPath(base: GoUrl, raw: string): GoUrl {
  const path = unescape(raw, 'path');
  return { ...base, path, rawPath: escape(path, 'path') === raw ? '' : raw };
}

function splitScheme(text: string): { readonly scheme: string; readonly rest: string } {
  const match = /^([A-Za-z][A-Za-z0-9+.-]*):/.exec(text);
  if (match !== null) return { scheme: (match[1] ?? '').toLowerCase(), rest: text.slice(match[0].length) };
  if (text.startsWith(':')) throw urlError(text, 'its scheme is missing');
  return { scheme: '', rest: text };
}

/** Go 1.26 allows only one colon in an http or https host. Talos 1.11 and 1.12 use older Go versions (https://go.dev/issue/75223). */
function hasStrictColons(scheme: string, minor: TalosMinor): boolean {
  return (scheme === 'http' || scheme === 'https') && isAtLeastMinor(minor, '1.13');
}

function parseHost(host: string, isStrict: boolean): string {
  const open = host.lastIndexOf('[');
  if (open > 0) throw urlError(host, "its host holds '[' in the middle");
  if (open === 0) return parseBracketed(host);
  const colon = isStrict ? host.indexOf(':') : host.lastIndexOf(':');
  if (colon >= 0) checkPort(host, host.slice(colon));
  return unescape(host, 'host');
}

/** `[fe80::1%25eth0]:80`: only an IPv6 address is in brackets, and `%25` begins its zone (RFC 6874). */
function parseBracketed(host: string): string {
  const close = host.lastIndexOf(']');
  if (close < 0) throw urlError(host, "']' is missing in its host");

  checkPort(host, host.slice(close + 1));
  const name = host.slice(1, close);
  const zone = name.indexOf('%25');
  const address =
    zone < 0 ? unescape(name, 'host') : unescape(name.slice(0, zone), 'host') + unescape(name.slice(zone), 'zone');
  if (canonicalAddress(address) === undefined || !address.includes(':'))
    throw urlError(host, 'its brackets hold no IPv6 address');

  return `[${address}]${unescape(host.slice(close + 1), 'host')}`;
}

function checkPort(host: string, port: string): void {
  if (port !== '' && !/^:[0-9]*$/.test(port)) throw urlError(host, `its port ${JSON.stringify(port)} is not a number`);
}

const USER_INFO = /^[A-Za-z0-9\-_.:~!$&'()*+,;=%@]*$/;

/** Normalises the user info like Go's `Userinfo.String`. */
function canonicalUser(text: string): string {
  if (!USER_INFO.test(text)) throw urlError(text, 'the part before its @ holds an invalid character');
  const colon = text.indexOf(':');
  const name = escape(unescape(colon < 0 ? text : text.slice(0, colon), 'user'), 'user');
  if (colon < 0) return name;
  return `${name}:${escape(unescape(text.slice(colon + 1), 'user'), 'user')}`;
}

type UrlComponent = 'path' | 'user' | 'host' | 'zone' | 'fragment';

const UNRESERVED = 'A-Za-z0-9\\-_.~';
const HOST = `[${UNRESERVED}!$&'()*+,;=:\\[\\]<>"]`;
const ALLOWED: Readonly<Record<UrlComponent, RegExp>> = {
  path: new RegExp(`[${UNRESERVED}$&+,/:;=@]`),
  user: new RegExp(`[${UNRESERVED}$&+,;=]`),
  host: new RegExp(HOST),
  zone: new RegExp(HOST),
  fragment: new RegExp(`[${UNRESERVED}$&+,/:;=?@!()*]`),
};
/** Characters that are allowed unescaped in a path that is kept as written (`validEncoded`). */
const VALID_ENCODED = /^(?:[A-Za-z0-9\-_.~!$&'()*+,;=:@/%[\]])*$/;

function escape(text: string, part: UrlComponent): string {
  let out = '';
  for (const byte of Buffer.from(text)) {
    const character = String.fromCharCode(byte);
    const isKept = byte < 0x80 && ALLOWED[part].test(character);
    out += isKept ? character : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  }

  return out;
}

function unescape(text: string, part: UrlComponent): string {
  if (/%(?![0-9a-fA-F]{2})/.test(text)) throw urlError(text, 'it holds an invalid URL escape');

  const isHost = part === 'host' || part === 'zone';
  if (isHost && [...text].some((one) => one < '\u0080' && one !== '%' && !ALLOWED[part].test(one)))
    throw urlError(text, 'its host holds an invalid character');

  const bytes: number[] = [];
  const source = Buffer.from(text);

  for (let at = 0; at < source.length; at += 1) {
    const byte = source[at] ?? 0;
    if (byte !== 0x25) {
      bytes.push(byte);
      continue;
    }

    const code = Number.parseInt(source.toString('latin1', at + 1, at + 3), 16);
    if (isHost && !mayBeEscaped(code, part)) throw urlError(text, 'its host contains a forbidden escape');

    bytes.push(code);
    at += 2;
  }

  return Buffer.from(bytes).toString();
}

/** A host may escape only non-ASCII bytes and `%`. A zone may escape `%`, spaces, and ASCII characters that need no escaping. */
function mayBeEscaped(code: number, part: UrlComponent): boolean {
  if (code === 0x25) return true;
  if (part === 'host') return code >= 0x80;
  return code === 0x20 || (code < 0x80 && ALLOWED[part].test(String.fromCharCode(code)));
}

function encodeComponent(text: string, raw: string, part: 'path' | 'fragment'): string {
  if (raw !== '' && VALID_ENCODED.test(raw) && unescape(raw, part) === text) return raw;
  return text === '*' && part === 'path' ? '*' : escape(text, part);
}

function urlError(text: string, why: string): IchorError {
  return new IchorError('invalid-input', `${JSON.stringify(text)} is not a URL: ${why}`);
}
