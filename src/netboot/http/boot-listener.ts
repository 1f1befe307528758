/** The boot server's HTTP listener. It serves per-machine scripts, iPXE binaries for HTTP boot, and images. */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { messageOf } from '../../base/errors.ts';
import { monotonic, wallClock, type Clock } from '../../base/system.ts';
import { visibleText } from '../../base/visible-text.ts';
import type { BootDecider, BootScript } from '../boot/decider.ts';
import type { BootingMachine } from '../boot/directory.ts';
import { parseMac } from '../mac.ts';
import { servedPath } from '../served-path.ts';
import { FileCache } from './held-files.ts';
import { sendFile, type ServedFile } from './served-file.ts';

export interface BootListenerOptions {
  readonly decider: BootDecider;
  readonly clock: Clock;
  /** Looks up a file by its path under the root. The path contains no `..`. */
  findFile(path: string): ServedFile | undefined;
  /** The server's current problems, one per line. */
  problems?(): readonly string[];
  /** Used to recheck before serving a wipe, which another server may just have served. */
  readonly wipes?: { catchUp(): Promise<boolean>; holdScript(why: string): string };
  emit(event: BootListenerEvent): void;
}

export type BootListenerEvent = { readonly address: string } & (
  | { readonly kind: 'script'; readonly machine: MachineSelfReport; readonly script: Omit<BootScript, 'text'> }
  | { readonly kind: 'file'; readonly file: string; readonly sentBytes: number; readonly ms: number }
  | { readonly kind: 'broken'; readonly file: string; readonly why: string }
  | { readonly kind: 'missing'; readonly file: string }
);

export interface MachineSelfReport extends BootingMachine {
  readonly maker?: string;
  readonly product?: string;
}

/** Firmware keeps a connection while it unpacks what it has fetched; Node's five seconds would cut it off. */
const KEEP_ALIVE_MS = 65_000;
const MAX_VALUE_LENGTH = 64;
const MAX_NICS = 16;
/** Paths of the first script. The last two support USB sticks and DHCP servers set up for matchbox or `ichor export netboot`. */
const LEAD_SCRIPTS: ReadonlySet<string> = new Set(['/boot.ipxe', '/boot.ipxe.0', '/ipxe/boot.ipxe']);
const CLIENT_DISCONNECT_CODES: ReadonlySet<string> = new Set(['ERR_STREAM_PREMATURE_CLOSE', 'ECONNRESET', 'EPIPE']);

export interface BootListener {
  /** The caller must call `listen`. */
  readonly server: Server;
  /** Ends all connections too. */
  close(): void;
}

export function createBootListener(options: BootListenerOptions): BootListener {
  const fileCache = new FileCache(options.clock);
  const context = { ...options, fileCache };
  const server = createServer((request, response) => {
    answer(context, request, response).catch((reason: unknown) => {
      // One machine's error, such as an overlong kernel command line, must not stop the server.
      options.emit({ kind: 'broken', address: addressOf(request), file: shortPath(request), why: messageOf(reason) });
      sendText(request, response, 'The server could not handle this request; see its log.\n', 500);
    });
  });
  server.keepAliveTimeout = KEEP_ALIVE_MS;

  return {
    server,
    close() {
      fileCache.close();
      server.closeAllConnections();
      server.close();
    },
  };
}

interface ListenerContext extends BootListenerOptions {
  readonly fileCache: FileCache;
}

async function answer(options: ListenerContext, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { decider } = options;
  const [path = '', query = ''] = (request.url ?? '').split('?', 2);
  if (request.method !== 'GET' && request.method !== 'HEAD') {
    response.writeHead(405, { allow: 'GET, HEAD', 'content-length': 0 }).end();
    return;
  }

  const address = addressOf(request);
  const isAutoexec = path.endsWith('/autoexec.ipxe');
  if (isAutoexec || LEAD_SCRIPTS.has(path)) return sendText(request, response, decider.leadScript(isAutoexec));
  if (path === '/ipxe') return sendText(request, response, await scriptFor(options, query, address));
  if (path === '/') return sendText(request, response, 'ichor serve netboot\n');

  // Used by `ichor doctor netboot`. Only local clients may ask, because the response contains file paths.
  if (path === '/problems' && request.socket.remoteAddress === request.socket.localAddress)
    return sendText(request, response, (options.problems?.() ?? []).map((line) => `${visibleText(line)}\n`).join(''));

  const name = decodePath(path);
  const file = name === undefined ? undefined : options.findFile(name);
  if (file === undefined) {
    options.emit({ kind: 'missing', address, file: shortPath(request) });
    return sendText(request, response, 'There is no such file.\n', 404);
  }

  const start = monotonic(wallClock);
  sendFile(request, response, file, options.fileCache).then(
    (sentBytes) => {
      if (sentBytes > 0)
        options.emit({ kind: 'file', address, file: path, sentBytes, ms: monotonic(wallClock) - start });
    },
    (reason: unknown) => {
      const isByClient =
        reason instanceof Error && 'code' in reason && CLIENT_DISCONNECT_CODES.has(String(reason.code));
      options.emit({
        kind: 'broken',
        address,
        file: path,
        why: isByClient ? 'the connection broke' : messageOf(reason),
      });
      response.destroy();
    },
  );
}

/** Strips the IPv6 prefix that a dual-stack socket adds to IPv4 clients. */
function addressOf({ socket }: IncomingMessage): string {
  return (socket.remoteAddress ?? '').replace(/^::ffff:/, '');
}

/** The request path without the query, truncated for logging. */
function shortPath({ url = '' }: IncomingMessage): string {
  return (url.split('?', 1)[0] ?? '').slice(0, 200);
}

function sendText({ method }: IncomingMessage, response: ServerResponse, text: string, status = 200): void {
  response.writeHead(status, {
    'content-type': 'text/plain; charset=utf-8',
    'content-length': Buffer.byteLength(text),
    'cache-control': 'no-store',
  });
  response.end(method === 'HEAD' ? undefined : text);
}

function decodePath(path: string): string | undefined {
  try {
    return servedPath(decodeURIComponent(path));
  } catch {
    return undefined;
  }
}

async function scriptFor(
  { decider, emit, wipes }: BootListenerOptions,
  query: string,
  address: string,
): Promise<string> {
  const fields = new URLSearchParams(query);
  const machine = parseSelfReport(fields);

  // If a label is repeated, the first value wins, as in matchbox.
  const ask = (): BootScript => decider.scriptFor(machine, new Map([...fields].toReversed()));
  let script = ask();

  if (script.gives === 'wipe' && wipes !== undefined) {
    const why = 'the state store is unreachable, and another server may have wiped its disk already';
    script = (await wipes.catchUp()) ? ask() : { ...script, gives: 'hold', why, text: wipes.holdScript(why) };
  }

  // Do not report the test requests of `ichor doctor netboot`.
  if (!fields.has('check')) emit({ kind: 'script', address, machine, script });
  return script.text;
}

/** Sanitizes a machine's self-description for display: truncated, printable ASCII, and no backticks that could fake a suggested command. */
function parseSelfReport(fields: URLSearchParams): MachineSelfReport {
  const parameter = (name: string): string | undefined => {
    const value = (fields.get(name) ?? '')
      .slice(0, MAX_VALUE_LENGTH)
      .replaceAll(/[^\x20-\x7e]|`/g, '?')
      .trim();
    return value === '' ? undefined : value;
  };
  const [uuid, serial, maker, product] = ['uuid', 'serial', 'maker', 'product'].map(parameter);
  const mac = parseMac(fields.get('mac') ?? '');
  const cards = (fields.get('macs') ?? '').split(',', MAX_NICS).flatMap((text) => parseMac(text) ?? []);
  const otherMacs = cards.filter((one) => one !== mac);

  return {
    ...(mac !== undefined && { mac }),
    otherMacs: otherMacs.length > 0 ? otherMacs : undefined,
    uuid: uuid === undefined ? undefined : uuid.toLowerCase(),
    serial,
    maker,
    product,
  };
}
