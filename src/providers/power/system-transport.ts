/**
 * The `PowerTransport` that uses the real network and runs real programs. Requests contain a password, so a TLS server is verified before anything
 * is sent.
 */
import { constants } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { isIP, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { IchorError } from '../../base/errors.ts';
import { HttpClient } from '../../base/http-client.ts';
import { abandon, endingText, exitCodeOf, runProgram } from '../../base/program.ts';
import { startTls } from '../../base/tls.ts';
import { connectDirectly } from '../../base/tunnel.ts';
import { socketKey } from '../../base/world.ts';
import { isInside } from '../../spec/ip.ts';
import type { HttpReply, HttpRequest, PowerTransport, ProgramResult } from './transport.ts';

export interface ProgramEnvironment {
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** The response size limit, far above any real device's response. */
const MAX_RESPONSE_BYTES = 4 * 1024 * 1024;
const WAKE_PORT = 9;

export function createSystemTransport(place: ProgramEnvironment): PowerTransport {
  return {
    http,
    broadcast,
    run: (command, env, signal) => run(command, { ...place, env: { ...place.env, ...env } }, signal),
  };
}

/** One connection for each request: the web servers of BMCs choke on keep-alive. */
async function http(request: HttpRequest, signal: AbortSignal): Promise<HttpReply> {
  const { host, port, tls, method, path, headers = {}, body } = request;
  const authority = socketKey(host, port).replace(tls === undefined ? /:80$/ : /:443$/, '');
  const client = new HttpClient({ authority, connect: (attempt) => connect(request, attempt) });
  // PiKVM reports a download line by line, and only the end matters.
  const response = await client.send({ method, path, headers, body, keptBytes: MAX_RESPONSE_BYTES }, signal);
  return { status: response.status, headers: response.headers, body: response.body.toString() };
}

const LEGACY_TLS = {
  minVersion: 'TLSv1',
  ciphers: 'DEFAULT@SECLEVEL=0',
  secureOptions: constants.SSL_OP_LEGACY_SERVER_CONNECT,
} as const;

async function connect({ host, port, tls }: HttpRequest, signal: AbortSignal): Promise<Socket> {
  const socket = await connectDirectly({ host, port }, signal);
  if (tls === undefined) return socket;
  const { caPem, isLegacy, fingerprint, isInsecure } = tls;
  const options = { ...(caPem !== undefined && { ca: caPem }), ...(isLegacy === true && LEGACY_TLS) };
  return startTls(socket, { host, options, trust: { fingerprint, isInsecure, refusal } }, signal);
}

function refusal(shown: string, why = 'its certificate does not match the `fingerprint` in the cluster file'): Error {
  return new IchorError('identity-mismatch', `${why}; the password was not sent`, {
    hint: `The certificate has the fingerprint ${shown}. If the device's own web page shows the same, set \`fingerprint\` to that value, or set \`ca\` to the device's CA.`,
  });
}

async function run(
  [program = '', ...args]: readonly string[],
  place: ProgramEnvironment,
  signal: AbortSignal,
): Promise<ProgramResult> {
  const result = await runProgram(program, args, {
    ...place,
    signal,
    maxOutputBytes: MAX_RESPONSE_BYTES,
    stop: (child) => abandon(child, 'SIGKILL'),
  });

  const { ending, stdout, stderr } = result;
  if (ending.kind === 'not-started')
    throw new IchorError('unsupported', `${program} did not run (${ending.error.code})`);
  if (ending.kind === 'too-much-output')
    throw new IchorError('unsupported', `${program} failed: ${endingText(ending)}`);

  return { code: exitCodeOf(result) ?? 1, stdout, stderr };
}

/** An unbound socket sends to 255.255.255.255 on one interface only, so each matching interface gets its own packet. */
async function broadcast(packet: Uint8Array, address: string | undefined): Promise<void> {
  const own = Object.values(networkInterfaces())
    .flatMap((list = []) => list)
    .filter(
      ({ family, internal, cidr }) =>
        family === 'IPv4' && !internal && (address === undefined || isInside(address, cidr ?? '')),
    );
  const sends = own.map((from) => sendPacket(packet, '255.255.255.255', from.address));
  const results = await Promise.allSettled(address === undefined ? sends : [sendPacket(packet, address), ...sends]);
  if (!results.some(({ status }) => status === 'fulfilled'))
    throw new IchorError('unreachable', `this computer has no route to ${address ?? 'any network'}`);
}

async function sendPacket(packet: Uint8Array, to: string, from?: string): Promise<void> {
  await using socket = createSocket(isIP(to) === 6 ? 'udp6' : 'udp4');
  await once(socket.bind(0, from), 'listening');
  socket.setBroadcast(true);
  await new Promise((resolve, reject) => {
    socket.send(packet, WAKE_PORT, to, (failure) => (failure === null ? resolve(undefined) : reject(failure)));
  });
}
