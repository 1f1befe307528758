/** Starts TLS on an open socket, and verifies the server by a CA or by a pinned fingerprint. */
import { once } from 'node:events';
import { isIP, type Socket } from 'node:net';
import { checkServerIdentity, connect, type ConnectionOptions, type TLSSocket } from 'node:tls';

export interface TlsServer {
  /** The name or address that the certificate must have, whatever address was dialled. */
  readonly host: string;
  readonly options: ConnectionOptions;
  /** Custom verification. If absent, Node verifies the certificate and throws its own error. */
  readonly trust?: {
    /** SHA-256 in lower-case hexadecimal. It replaces the check against a CA. */
    readonly fingerprint: string | undefined;
    readonly isInsecure?: boolean;
    /** Makes the error for a server that is not trusted. `why` is absent if the fingerprint differs. */
    refusal(shownFingerprint: string, why?: string): Error;
  };
}

/** Destroys the socket if the handshake or the verification fails. */
export async function startTls(
  plain: Socket,
  { host, options, trust }: TlsServer,
  signal: AbortSignal,
): Promise<TLSSocket> {
  try {
    const socket = connect({
      ...options,
      socket: plain,
      rejectUnauthorized: trust === undefined,
      // Send no SNI for an IP address, which RFC 6066 forbids.
      servername: isIP(host) === 0 ? host : '',
      checkServerIdentity: (_, certificate) => checkServerIdentity(host, certificate),
    }).on('error', () => undefined);
    await once(socket, 'secureConnect', { signal });
    if (trust !== undefined) verify(socket, trust);

    return socket;
  } catch (reason) {
    plain.destroy();
    throw reason;
  }
}

function verify(socket: TLSSocket, { fingerprint, isInsecure, refusal }: NonNullable<TlsServer['trust']>): void {
  const shown = socket.getPeerX509Certificate()?.fingerprint256 ?? '';
  if (fingerprint !== undefined) {
    if (shown.replaceAll(':', '').toLowerCase() !== fingerprint) throw refusal(shown);
  } else if (isInsecure !== true && !socket.authorized) {
    throw refusal(shown, `its certificate is not trusted (${String(socket.authorizationError)})`);
  }
}
