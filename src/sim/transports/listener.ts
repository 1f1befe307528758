/** The listening sockets of one service of a simulated machine. They stay open when the server behind them is replaced. */
import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import type { SocketAddress } from '../../base/world.ts';

/** A TLS server for a machine's API, replaced whenever the API's certificate or mode changes. It is handed raw connections. */
export interface ServerGeneration {
  take(socket: Socket): void;
  /** Stops accepting requests, but lets open streams finish. */
  retire(): void;
  /** Closes all connections that are still open. */
  destroy(): void;
}

const CLOSE_GRACE_MS = 100;
/** Node.js writes a reply over several event loop turns. A process that stalls uses up the grace period without taking any of them. */
const CLOSE_GRACE_TURNS = 16;

export interface DesiredListener {
  readonly key: string;
  readonly bootId: string;
  /** The addresses that accept new connections. */
  readonly addresses: readonly string[];
  /** All addresses of the machine. Losing one closes the open connections. */
  readonly reached: readonly string[];
  readonly port: number;
  /** If true, the previous generation's connections may finish normally. */
  readonly keepsOpen: boolean;
  readonly isSilent: boolean;
  /** Creates the server. Absent if nothing should listen. */
  readonly make?: () => Promise<ServerGeneration | undefined>;
}

/** The listening sockets of one API of one machine, and the TLS server that currently handles their connections. */
export class Listener {
  readonly #bindsNodeAddresses: boolean;
  #key = '';
  #generation: ServerGeneration | undefined;
  #retired: ServerGeneration[] = [];
  #bootId = '';
  #servers: Server[] = [];
  #address: SocketAddress | undefined;
  #bound = '';
  #reached: readonly string[] = [];
  #isSilent = false;
  readonly #silencedSockets = new Set<Socket>();

  constructor(isReal: boolean) {
    this.#bindsNodeAddresses = isReal;
  }

  /** Undefined while nothing listens. */
  address(): SocketAddress | undefined {
    return this.#address;
  }

  /** Resolves to whether anything has changed. */
  async reconcile(desired: DesiredListener): Promise<boolean> {
    this.#isSilent = desired.isSilent;
    if (!desired.isSilent) for (const socket of this.#silencedSockets) socket.destroy();
    if (desired.key === this.#key) return false;

    this.#key = desired.key;
    const next = await desired.make?.();
    const previous = this.#generation;
    this.#generation = next;
    const isSameBoot = desired.bootId === this.#bootId;
    this.#bootId = desired.bootId;
    const isMoved = this.#reached.some((address) => !desired.reached.includes(address));
    this.#reached = desired.reached;

    if (!isSameBoot || isMoved || (next === undefined && !desired.keepsOpen)) this.#drop(previous);
    else if (previous === undefined) this.#drop(undefined);
    else {
      // A certificate renewal leaves open connections alone. During a hand-over, the old server accepts no new requests.
      if (next === undefined) previous.retire();
      this.#retired.push(previous);
    }

    if (next === undefined) await this.#closeServers();
    else await this.#listen(desired);
    return true;
  }

  /** Closes the open connections of earlier generations, after a short grace period for in-flight replies. */
  #drop(latest: ServerGeneration | undefined): void {
    const leaving = [...this.#retired, ...(latest === undefined ? [] : [latest])];
    this.#retired = [];
    latest?.retire();
    if (leaving.length > 0) setTimeout(() => destroyAfterTurns(leaving, CLOSE_GRACE_TURNS), CLOSE_GRACE_MS).unref();
  }

  async close(): Promise<void> {
    this.#generation?.destroy();
    for (const generation of this.#retired) generation.destroy();
    for (const socket of this.#silencedSockets) socket.destroy();
    await this.#closeServers();
  }

  async #listen(desired: DesiredListener): Promise<void> {
    const wanted = this.#bindsNodeAddresses
      ? desired.addresses.map((address) => `${address} ${desired.port}`).join()
      : 'loopback';
    if (wanted === this.#bound && this.#servers.length > 0) return;

    await this.#closeServers();
    if (desired.addresses.length === 0) return;

    const bindAddresses = this.#bindsNodeAddresses
      ? desired.addresses.map((host) => ({ host, port: desired.port }))
      : [{ host: '127.0.0.1', port: 0 }];

    // Open the sockets in sequence, so that those already open can be closed if an address is missing on this host.
    for (const { host, port } of bindAddresses) this.#servers.push(await this.#open(host, port));
    this.#address = addressOf(this.#servers[0]);
    this.#bound = wanted;
  }

  async #open(host: string, port: number): Promise<Server> {
    const server = createServer({ noDelay: true }, (socket) => {
      socket.on('error', () => socket.destroy());
      if (this.#isSilent) {
        this.#silencedSockets.add(socket);
        socket.on('close', () => this.#silencedSockets.delete(socket));
        return;
      }

      if (this.#generation === undefined) socket.destroy();
      else this.#generation.take(socket);
    });
    server.listen(port, host);
    await once(server, 'listening');

    return server;
  }

  async #closeServers(): Promise<void> {
    const servers = this.#servers;
    this.#servers = [];
    this.#address = undefined;
    this.#bound = '';
    for (const server of servers) server.close();
  }
}

function destroyAfterTurns(generations: readonly ServerGeneration[], turns: number): void {
  if (turns > 0) setImmediate(() => destroyAfterTurns(generations, turns - 1));
  else for (const generation of generations) generation.destroy();
}

function addressOf(server: Server | undefined): SocketAddress | undefined {
  const address = server?.address();
  return typeof address === 'object' && address !== null ? { host: address.address, port: address.port } : undefined;
}
