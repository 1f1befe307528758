/** Decides from flags and environment whether and how the web view is served. */
import { X509Certificate } from 'node:crypto';
import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { createSecureContext } from 'node:tls';
import type { Host } from '../app/environment/host.ts';
import { IchorError, messageOf } from '../base/errors.ts';
import { hostAndPort, type ListenAddress } from '../base/listen.ts';
import { readTextFile } from '../base/text-file.ts';
import type { TlsFiles } from '../server/http.ts';
import { isEveryAddress, isLoopback, type Access } from '../server/ui/guard.ts';
import type { ViewFlags } from './view-flags.ts';

export interface ViewAccess extends Access {
  readonly tls: (() => TlsFiles) | undefined;
  /** Why the view must not be served at this address. */
  readonly refusal: IchorError | undefined;
  /** True if the token was generated at startup, so that it is known only from the link. */
  readonly isTokenNew: boolean;
  /** The view's URL, which includes the token if it was generated. */
  link(port: number): string;
}

export function viewAccess(host: Host, flags: ViewFlags, { host: address }: ListenAddress): ViewAccess {
  const given = givenToken(host);
  const token = given ?? Buffer.from(host.random.bytes(24)).toString('base64url');
  const tls = createTlsReloader(host, flags);
  const names = [...(flags.allowHost ?? []).map(hostName), ...(isLoopback(address) ? [] : [hostname().toLowerCase()])];
  const isAllowed = isLoopback(address) || tls !== undefined || flags.insecureHttp;
  const isCertified = (name: string): boolean =>
    tls !== undefined && new X509Certificate(tls().cert).checkHost(name) !== undefined;

  return {
    token,
    address,
    tls,
    isTokenNew: given === undefined,
    hasName: (name) => names.includes(name) || isCertified(name),
    refusal: isAllowed
      ? undefined
      : new IchorError(
          'refused',
          `refusing to serve the web view at ${address} without TLS, because the access token would be sent unencrypted`,
          {
            hint: 'Pass --tls-cert and --tls-key, or listen on 127.0.0.1 and use an SSH tunnel. Behind a proxy that terminates TLS, pass --insecure-http.',
          },
        ),
    link(port) {
      const at = hostAndPort(isEveryAddress(address) ? (names[0] ?? address) : address, port);
      return `${tls === undefined ? 'http' : 'https'}://${at}/${given === undefined ? `#token=${token}` : ''}`;
    },
  };
}

function givenToken({ env }: Host): string | undefined {
  const token = env['ICHOR_UI_TOKEN']?.trim();
  if (token === undefined || /^[\w.~+/=-]{16,}$/.test(token)) return token;

  throw new IchorError(
    'invalid-input',
    'ICHOR_UI_TOKEN is invalid: it needs 16 or more letters, digits or characters of .~+/=-_',
    {
      hint: 'Generate a token with `openssl rand -hex 24`.',
    },
  );
}

function hostName(text: string): string {
  if (/^[\w.-]+$/.test(text)) return text.toLowerCase();
  throw new IchorError('invalid-input', `--allow-host ${text} is not a host name`, {
    hint: 'Write the host name without a scheme, port or wildcard: ichor.example.org.',
  });
}

/** Returns a function that rereads the certificate and key. */
function createTlsReloader({ cwd }: Host, { tlsCert, tlsKey }: ViewFlags): (() => TlsFiles) | undefined {
  if (tlsCert === undefined && tlsKey === undefined) return undefined;
  if (tlsCert === undefined || tlsKey === undefined)
    throw new IchorError('invalid-input', '--tls-cert and --tls-key must be used together', { hint: 'Give both.' });

  const read = (before?: TlsFiles): TlsFiles => {
    const files = {
      cert: readTextFile(resolve(cwd, tlsCert), tlsCert),
      key: readTextFile(resolve(cwd, tlsKey), tlsKey),
    };
    if (files.cert === before?.cert && files.key === before.key) return before;

    try {
      if (files.cert.trim() === '' || files.key.trim() === '') throw new Error('a file is empty');
      createSecureContext(files);
      return files;
    } catch (reason) {
      throw new IchorError(
        'invalid-input',
        `${tlsCert} and ${tlsKey} are not a certificate and its key: ${messageOf(reason)}`,
        {
          hint: 'Both must be PEM, and the key must not be encrypted.',
        },
      );
    }
  };
  let current = read();

  return () => {
    try {
      current = read(current);
    } catch {
      // Keep the previous pair: a renewal may have replaced only one file so far.
    }
    return current;
  };
}
