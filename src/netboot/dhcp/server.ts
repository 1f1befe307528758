/**
 * The DHCP sockets: ports 67 and 4011 of one address. This server can run alongside the network's DHCP server, even on the same host: both
 * receive every broadcast, and this one answers only boot requests.
 */
import { createSocket, type RemoteInfo, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { IchorError, messageOf } from '../../base/errors.ts';
import { monotonic, type Clock } from '../../base/system.ts';
import {
  answerDhcp,
  chosenServer,
  BOOT_LOOP_WINDOW_MS,
  type Answer,
  type BootPlan,
  type BootServer,
  type PastReply,
} from './answer.ts';
import { ExpiringMap } from '../recent.ts';
import type { PassedSockets } from '../passed-sockets.ts';
import type { BootClient } from './client.ts';
import { answerLeaseRequest, networkOfClient, type LeasedNetwork } from './full.ts';
import {
  addressText,
  macOf,
  MESSAGE_TYPE,
  messageTypeOf,
  OPTION,
  parseDhcpMessage,
  serializeDhcpMessage,
  type DhcpMessage,
} from './message.ts';

export interface DhcpServerOptions {
  readonly server: BootServer;
  readonly clock: Clock;
  planFor(client: BootClient): BootPlan;
  /** Set if this server also leases addresses. Otherwise it acts as a proxyDHCP server. */
  readonly leases?: Leases;
  readonly sockets?: PassedSockets;
  emit(event: DhcpEvent): void;
}

export interface Leases {
  /** The networks in the current cluster file: the server's own first, then those behind relays. */
  networks(): readonly LeasedNetwork[];
}

export type DhcpEvent =
  | {
      readonly kind: 'answer';
      readonly port: 67 | 4011;
      readonly answer: Exclude<Answer, { readonly kind: 'ordinary' }>;
    }
  /** A machine accepts the address that another server offered. */
  | { readonly kind: 'address'; readonly mac: string; readonly address: string; readonly by: string }
  | { readonly kind: 'problem'; readonly why: string };

/** Replies remembered per machine: enough for several requests for each candidate boot file. */
const MAX_PAST_REPLIES = 32;
const WARN_AGAIN_MS = 10 * 60_000;
const BROADCAST_ADDRESS = '255.255.255.255';

export interface DhcpServer {
  /** False if another DHCP server holds port 67. That server must then direct machines here. */
  readonly hearsBroadcasts: boolean;
  /** Resets boot loop detection once the machine has fetched its image. */
  hasBooted(mac: string): void;
  close(): void;
}

export async function startDhcpServer(options: DhcpServerOptions): Promise<DhcpServer> {
  const core = new DhcpCore(options);
  try {
    await core.open();
  } catch (reason) {
    core.close();
    throw reason;
  }

  return core;
}

class DhcpCore implements DhcpServer {
  hearsBroadcasts = true;
  readonly #options: DhcpServerOptions;
  readonly #sockets: Socket[] = [];
  readonly #pastReplies = new ExpiringMap<readonly PastReply[]>(BOOT_LOOP_WINDOW_MS);
  readonly #secondServers = new ExpiringMap<true>(WARN_AGAIN_MS);
  #broadcastReply: ((reply: Uint8Array) => void) | undefined;

  constructor(options: DhcpServerOptions) {
    this.#options = options;
  }

  async open(): Promise<void> {
    const { server, sockets = {} } = this.#options;
    const { address } = server;
    await this.#listen(4011, { address, descriptor: sockets.proxydhcp });
    if (sockets.dhcp !== undefined) {
      const socket = await this.#listen(67, { descriptor: sockets.dhcp });
      socket.setBroadcast(true);
      this.#broadcastReply = (reply) => socket.send(reply, 68, BROADCAST_ADDRESS);
      return;
    }

    // Only a socket bound to all addresses receives broadcasts.
    this.hearsBroadcasts = await this.#listen(67, { isShared: true }).then(
      () => true,
      (reason: unknown) => {
        if (codeOf(reason) === 'EADDRINUSE') return false;
        throw reason;
      },
    );
    if (!this.hearsBroadcasts) return;

    const sender = await this.#openBroadcastSocket(address);
    this.#broadcastReply = (reply) => sender.send(reply);
  }

  hasBooted(mac: string): void {
    this.#pastReplies.set(mac, [], monotonic(this.#options.clock));
  }

  close(): void {
    for (const socket of this.#sockets.splice(0)) socket.close();
  }

  async #listen(
    port: 67 | 4011,
    { isShared = false, ...place }: ListenAddress & { isShared?: boolean },
  ): Promise<Socket> {
    const socket = createSocket({ type: 'udp4', reuseAddr: isShared, recvBufferSize: 4 * 2 ** 20 });
    await bind(socket, port, place);
    this.#sockets.push(socket);
    socket.on('message', (bytes, from) => {
      // Ignore packets from source port 0, because Node.js would throw when replying to that port.
      if (from.port !== 0) this.#receive(socket, port, bytes, from);
    });
    socket.on('error', (reason) => this.#options.emit({ kind: 'problem', why: messageOf(reason) }));

    return socket;
  }

  /**
   * Opens the socket for sending broadcasts. Binding to the interface's address selects that interface. The socket is connected so that it
   * does not receive renewals meant for a DHCP server on this host.
   */
  async #openBroadcastSocket(address: string): Promise<Socket> {
    const socket = createSocket({ type: 'udp4', reuseAddr: true });
    await bind(socket, 67, { address });
    this.#sockets.push(socket);
    socket.on('error', (reason) => this.#options.emit({ kind: 'problem', why: messageOf(reason) }));
    socket.setBroadcast(true);
    socket.connect(68, BROADCAST_ADDRESS);
    await once(socket, 'connect');

    return socket;
  }

  #receive(socket: Socket, port: 67 | 4011, bytes: Uint8Array, from: RemoteInfo): void {
    const message = parseDhcpMessage(bytes);
    if (message === undefined) return;

    const { server, clock, planFor, emit } = this.#options;
    const mac = macOf(message) ?? '';
    const now = monotonic(clock);
    const pastReplies = this.#pastReplies.get(mac, now) ?? [];
    const { leases } = this.#options;
    const leased = leases && port === 67 ? networkOfClient(message, leases.networks()) : undefined;
    const givesAddresses = leased !== undefined;
    const answer = answerDhcp({ message, port, givesAddresses, server, planFor, pastReplies, now });
    const isRequest = messageTypeOf(message) === MESSAGE_TYPE.request;

    if (answer.kind === 'reply') {
      const one = { file: answer.file, xid: message.xid, time: now };
      if (port === 67 && !isRequest) this.#pastReplies.set(mac, [...pastReplies, one].slice(-MAX_PAST_REPLIES), now);
    }

    if (givesAddresses) {
      if (isRequest) this.#warnOfSecondServer(message, now);
      this.#answerLeaseRequest(socket, leased, message, answer);
      // Do not report a DHCPREQUEST: the same answer was reported with the offer.
      if (answer.kind !== 'ordinary' && !isRequest) emit({ kind: 'answer', port, answer });
      return;
    }

    if (answer.kind === 'ordinary') return this.#learnAddress(message, mac);

    if (answer.kind === 'reply') {
      const reply = serializeDhcpMessage(answer.message);
      if (answer.to === 'everybody') this.#broadcastReply?.(reply);
      else if (answer.to === 'relay') socket.send(reply, 67, message.giaddr);
      else socket.send(reply, from.port, from.address);
    }

    emit({ kind: 'answer', port, answer });
  }

  #answerLeaseRequest(socket: Socket, where: LeasedNetwork, message: DhcpMessage, boot: Answer): void {
    const { server, emit } = this.#options;
    const withBoot = boot.kind === 'reply' && { boot: boot.message };
    const answer = answerLeaseRequest({ message, server, ...where, ...withBoot });
    if (answer.kind === 'silent') {
      if (answer.problem !== undefined) emit({ kind: 'problem', why: answer.problem });
      return;
    }

    const { to, leased } = answer;
    const reply = serializeDhcpMessage(answer.message);
    if (to.address === BROADCAST_ADDRESS) this.#broadcastReply?.(reply);
    else socket.send(reply, to.port, to.address);
    if (leased !== undefined) emit({ kind: 'address', ...leased, by: server.address });
  }

  /**
   * Warns when a machine accepts another DHCP server's offer. This is the only sign of a server that the startup probe missed because it was
   * off, slow or behind a relay.
   */
  #warnOfSecondServer(request: DhcpMessage, now: number): void {
    const { server, emit } = this.#options;
    const other = chosenServer(request);
    if (other === undefined || other === server.address || this.#secondServers.get(other, now) === true) return;

    this.#secondServers.set(other, true, now);
    emit({
      kind: 'problem',
      why: `the DHCP server ${other} also assigns addresses, so two machines may get the same one. Switch that DHCP server off, or start this server without --addresses.`,
    });
  }

  #learnAddress(message: DhcpMessage, mac: string): void {
    const address = addressText(message.options.get(OPTION.requestedAddress));
    const by = chosenServer(message);
    if (messageTypeOf(message) !== MESSAGE_TYPE.request || mac === '' || address === undefined || by === undefined)
      return;
    this.#options.emit({ kind: 'address', mac, address, by });
  }
}

interface ListenAddress {
  /** The address to listen on. If absent, the socket listens on all addresses. */
  readonly address?: string;
  /** The file descriptor of an already bound socket. */
  readonly descriptor?: number;
}

async function bind(socket: Socket, port: number, { address, descriptor }: ListenAddress): Promise<void> {
  // Subscribe first: with a descriptor, the event fires synchronously inside `bind`.
  const listening = once(socket, 'listening');
  try {
    if (descriptor !== undefined) socket.bind({ fd: descriptor });
    else if (address === undefined) socket.bind(port);
    else socket.bind(port, address);
    await listening;
  } catch (reason) {
    socket.close();
    if (codeOf(reason) === 'EADDRINUSE' && port === 67) throw reason;
    throw portProblem(reason, { protocol: 'UDP', address: address ?? '0.0.0.0', port });
  }
}

export interface ListenEndpoint {
  readonly protocol: 'UDP' | 'TCP';
  readonly address: string;
  readonly port: number;
}

/** Explains why a port could not be opened and how to fix it. This is often the first error that users see. */
export function portProblem(reason: unknown, { protocol, address, port }: ListenEndpoint): IchorError {
  const code = codeOf(reason);
  const hints: Readonly<Record<string, string>> = {
    EACCES: `Ports below 1024 are privileged: run Ichor as root, or give Node.js CAP_NET_BIND_SERVICE (systemd: AmbientCapabilities=).`,
    EADDRINUSE: `Another program uses the port. Find it with \`ss -lnp 'sport = :${port}'\`.`,
    EADDRNOTAVAIL: 'This computer does not have that address.',
  };

  return new IchorError(
    'failed',
    `cannot listen at ${address}, ${protocol} port ${port}: ${code || messageOf(reason)}`,
    {
      cause: reason,
      hint: hints[code],
    },
  );
}

function codeOf(reason: unknown): string {
  return reason instanceof Error && 'code' in reason ? String(reason.code) : '';
}
