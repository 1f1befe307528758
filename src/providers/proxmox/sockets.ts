/** The Proxmox port over HTTPS. The server is verified before the token is sent. */
import type { Socket } from 'node:net';
import { IchorError } from '../../base/errors.ts';
import { HttpClient } from '../../base/http-client.ts';
import type { Clock } from '../../base/system.ts';
import { startTls } from '../../base/tls.ts';
import { connectDirectly } from '../../base/tunnel.ts';
import { socketKey, type Dialer } from '../../base/world.ts';
import type { ProxmoxConnector, ProxmoxTarget } from './port.ts';
import { createProxmoxConnector } from './session.ts';

export interface SocketConnectorOptions {
  readonly clock: Clock;
  readonly dialer: Dialer;
}

export function createSocketProxmoxConnector({ clock, dialer }: SocketConnectorOptions): ProxmoxConnector {
  return createProxmoxConnector(clock, (target, token) => ({
    async send({ method, path, form }, signal) {
      const client = new HttpClient({
        authority: socketKey(target.host, target.port),
        connect: (attempt) => connect(target, dialer, attempt),
      });
      const headers = {
        accept: 'application/json',
        authorization: `PVEAPIToken=${token}`,
        ...(form !== undefined && { 'content-type': 'application/x-www-form-urlencoded' }),
      };

      // Proxmox takes no chunked bodies (pve-http-server AnyEvent.pm), so the body must stay a string.
      const { status, reason, body } = await client.send(
        { method, path: `/api2/json${path}`, headers, body: form },
        signal,
      );

      return { status, reason, body: body.toString() };
    },
  }));
}

async function connect({ host, port, trust }: ProxmoxTarget, dialer: Dialer, signal: AbortSignal): Promise<Socket> {
  const address = dialer.dial(host, port);
  const server = `Proxmox API at ${socketKey(host, port)}`;
  if (address === undefined) throw new IchorError('unreachable', `${server}: nothing is there`);

  const refusal = (shown: string, why = 'its certificate does not match `proxmox.fingerprint`'): Error =>
    new IchorError('identity-mismatch', `${server}: ${why}; the token was not sent`, {
      hint: `The certificate has the fingerprint ${shown}. If \`pvenode cert info\` on that host shows the same, set \`proxmox.fingerprint\` to that value, or set \`proxmox.ca\` to the host's CA.`,
    });
  const socket = await (dialer.proxies?.connect(address, signal) ?? connectDirectly(address, signal));
  const fingerprint = trust.kind === 'fingerprint' ? trust.sha256 : undefined;

  return startTls(
    socket,
    { host, options: trust.kind === 'authority' ? { ca: trust.pem } : {}, trust: { fingerprint, refusal } },
    signal,
  );
}
