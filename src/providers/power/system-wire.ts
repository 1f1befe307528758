/** The real network and real programs. A TLS server is verified before a byte of the request is written, since each request has the password. */
import { execFile } from 'node:child_process';
import { constants } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { request as sendRequest } from 'node:http';
import { connect as connectTcp, isIP, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { IchorError } from '../../base/errors.ts';
import { socketKey } from '../../base/world.ts';
import { isInside } from '../../spec/ip.ts';
import type { HttpReply, HttpRequest, PowerWire, ProgramResult, Trust } from './wire.ts';

export interface ProgramPlace {
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** No answer of a device is nearly as long. */
const LONGEST_ANSWER = 4 * 1024 * 1024;
const WAKE_PORT = 9;

export function createSystemWire(place: ProgramPlace): PowerWire {
  return {
    http,
    broadcast,
    run: (command, env, signal) => run(command, { ...place, env: { ...place.env, ...env } }, signal),
  };
}

/** One connection for each request: the web servers of BMCs choke on keep-alive. */
async function http(request: HttpRequest, signal: AbortSignal): Promise<HttpReply> {
  const { host, port, tls } = request;
  const socket = tls === undefined ? connectTcp({ host, port }) : openTls(request, tls);
  try {
    await once(socket, tls === undefined ? 'connect' : 'secureConnect', { signal });
    if (tls !== undefined && 'authorized' in socket) verify(socket, tls);
    return await exchange(socket, request, signal);
  } finally {
    socket.on('error', () => undefined).destroy();
  }
}

function openTls({ host, port }: HttpRequest, { caPem, isLegacy }: Trust): TLSSocket {
  return connectTls({
    host,
    port,
    // `verify` decides, with more to say than a code.
    rejectUnauthorized: false,
    servername: isIP(host) === 0 ? host : '',
    ...(caPem !== undefined && { ca: caPem }),
    ...(isLegacy === true && {
      minVersion: 'TLSv1',
      ciphers: 'DEFAULT@SECLEVEL=0',
      secureOptions: constants.SSL_OP_LEGACY_SERVER_CONNECT,
    }),
  });
}

function verify(socket: TLSSocket, { fingerprint, isInsecure = false }: Trust): void {
  const shown = socket.getPeerX509Certificate()?.fingerprint256 ?? '';
  const isPinned = fingerprint !== undefined;
  if (isPinned ? shown.replaceAll(':', '').toLowerCase() === fingerprint : isInsecure || socket.authorized) return;
  const why = isPinned
    ? 'its certificate does not have the `fingerprint` of the file'
    : `its certificate is not trusted (${String(socket.authorizationError)})`;
  throw new IchorError('identity-mismatch', `${why}; the password was not sent`, {
    hint: `It showed ${shown}. If the device's own web page shows the same, write that as its \`fingerprint\`, or name its authority as \`ca\`.`,
  });
}

function exchange(socket: Socket, request: HttpRequest, signal: AbortSignal): Promise<HttpReply> {
  const { host, port, method, path, body = '' } = request;
  const authority = socketKey(host, port).replace(request.tls === undefined ? /:80$/ : /:443$/, '');
  const length = method === 'GET' ? {} : { 'content-length': Buffer.byteLength(body) };
  const headers = { ...request.headers, ...length, host: authority, connection: 'close' };
  return new Promise((resolve, reject) => {
    const sent = sendRequest({ method, path, headers, signal, createConnection: () => socket }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('error', reject);
      // PiKVM reports a download line by line: only the end matters.
      response.on('data', (chunk: string) => (text = (text + chunk).slice(-LONGEST_ANSWER)));
      response.on('end', () => {
        const named = Object.entries(response.headers).map(([name, value]) => [name, String(value)]);
        resolve({ status: response.statusCode ?? 0, headers: Object.fromEntries(named), body: text });
      });
    });
    sent.on('error', reject).end(body);
  });
}

function run(
  [program = '', ...args]: readonly string[],
  place: ProgramPlace,
  signal: AbortSignal,
): Promise<ProgramResult> {
  return new Promise((resolve, reject) => {
    const options = { ...place, signal, killSignal: 'SIGKILL', maxBuffer: LONGEST_ANSWER } as const;
    const child = execFile(program, args, options, (failure, stdout, stderr) => {
      if (signal.aborted) reject(signal.reason);
      else if (typeof failure?.code === 'string')
        reject(new IchorError('unsupported', `${program} did not run (${failure.code})`));
      else resolve({ code: failure === null ? 0 : (failure.code ?? 1), stdout, stderr });
    });
    child.stdin?.end();
  });
}

/** Without a bound address the system picks one interface for 255.255.255.255, so each that fits gets a packet of its own. */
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
  const socket = createSocket(isIP(to) === 6 ? 'udp6' : 'udp4');
  try {
    await once(socket.bind(0, from), 'listening');
    socket.setBroadcast(true);
    await new Promise((resolve, reject) => {
      socket.send(packet, WAKE_PORT, to, (failure) => (failure === null ? resolve(undefined) : reject(failure)));
    });
  } finally {
    socket.close();
  }
}
