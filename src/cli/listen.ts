/** Parses the flags for a server's listen address and public URL. */
import { isIP } from 'node:net';
import { IchorError } from '../base/errors.ts';
import type { ListenAddress } from '../base/listen.ts';

export function listenAddress(text: string): ListenAddress {
  const match = /^\[?([^\]]*?)\]?:(\d{1,5})$/.exec(text);
  const [, host = '', port = ''] = match ?? [];
  if (isIP(host) !== 0 && Number(port) <= 65_535) return { host, port: Number(port) };
  throw new IchorError('invalid-input', `--listen ${text} is not an address with a port`, {
    hint: 'Write 0.0.0.0:8080, or [::]:8080.',
  });
}

/** Validates a bare origin such as `https://10.0.4.2:8443`. `flag` is used in the error message. */
export function serverOrigin(text: string, flag: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  const isBare = url?.pathname === '/' && url.search === '' && url.username === '' && url.hash === '';
  if (url !== undefined && isBare && /^https?:$/.test(url.protocol)) return url.origin;
  throw new IchorError('invalid-input', `${flag} ${text} is not the address of a server`, {
    hint: 'Write https://HOST:PORT, without a path.',
  });
}
