/** Builds the `endpoint` key of an imported cluster file. */
import { IchorError } from '../../base/errors.ts';
import type { Document } from '../../talos/documents-text.ts';
import { ipOf } from '../../talos/effective/links.ts';
import { canonicalIp, hostOfUrl } from '../ip.ts';
import { effectiveConfigOf } from './config-keys.ts';
import type { ImportNote } from './note.ts';

export interface ImportedPlane {
  readonly name: string;
  readonly ip: string | undefined;
  readonly documents: readonly Document[];
}

/**
 * Marks the URL as `outside` unless its host belongs to a control plane. Such a host without a port gets the API server's, so that clients
 * reach it. A patch then keeps the old URL for the nodes, because it is the issuer of service account tokens.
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
  if (!own.map(canonicalIp).includes(canonicalIp(hostOfUrl(url))))
    return { url, outside: 'a load balancer or DNS name' };

  const [port] = planes.map((plane) => effectiveConfigOf(plane).kubernetes.apiPort);
  return /:\d+\/?$/.test(url) || port === 443 ? url : `${url.replace(/\/$/, '')}:${port}`;
}

/** `endpoint` is the result of `importedEndpoint` for `url`. */
export function hasAddedPort(url: string, endpoint: unknown): boolean {
  return typeof endpoint === 'string' && endpoint !== url;
}

export function endpointNotes(url: string, endpoint: unknown): readonly ImportNote[] {
  if (!hasAddedPort(url, endpoint)) return [];
  const reason = `a URL without a port means port 443, where the API server does not listen, so the file has ${String(endpoint)}. A patch keeps the old URL on the nodes, because it is the issuer of service account tokens. To correct them too, remove that URL from the patch and apply`;
  return [{ kind: 'check', place: 'endpoint', what: url, reason }];
}
