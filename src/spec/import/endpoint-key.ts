/** Builds the `endpoint` key of an imported cluster file. */
import { IchorError } from '../../base/errors.ts';
import type { Document } from '../../talos/documents-text.ts';
import { ipOf } from '../../talos/effective/links.ts';
import { canonicalIp, hostOfUrl } from '../ip.ts';
import { effectiveConfigOf } from './config-keys.ts';
import { ON_PORT_443 } from './advice.ts';

export interface ImportedPlane {
  readonly name: string;
  readonly ip: string | undefined;
  readonly documents: readonly Document[];
}

/**
 * The URL is kept verbatim, because it is also the service-account token issuer. It is marked `outside` unless its host belongs to a control
 * plane and it has a port.
 */
export function importedEndpoint(url: string, planes: readonly ImportedPlane[]): unknown {
  if (!URL.canParse(url))
    throw new IchorError('invalid-input', `the endpoint ${JSON.stringify(url)} is not a URL`, {
      hint: 'Write https://HOST:6443 there.',
    });
  const own = planes.flatMap(({ name, ip, documents }) => [
    name,
    ip ?? name,
    ...effectiveConfigOf({ documents }).links.flatMap(({ addresses, vips }) => [...addresses.map(ipOf), ...vips]),
  ]);
  if (own.map(canonicalIp).includes(canonicalIp(hostOfUrl(url))))
    return /:\d+\/?$/.test(url) ? url : { url, outside: ON_PORT_443 };
  return { url, outside: 'a load balancer or DNS name' };
}
