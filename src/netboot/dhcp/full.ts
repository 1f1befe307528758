/**
 * Full DHCP with address leases (RFC 2131 §4.3), for networks without another DHCP server. Computes each reply and its destination; its only
 * side effect is on the lease book.
 */
import { isInside } from '../../spec/ip.ts';
import type { BootServer } from './answer.ts';
import { LEASE_MS, type LeaseBook } from './leases.ts';
import {
  addressBytes,
  addressText,
  BROADCAST_FLAG,
  macOf,
  MESSAGE_TYPE,
  messageTypeOf,
  NO_ADDRESS,
  OPTION,
  type DhcpMessage,
} from './message.ts';

export interface LeaseNetwork {
  /** `10.0.4.0/24` */
  readonly subnet: string;
  readonly gateway?: string;
  readonly nameservers: readonly string[];
  /** Names for machines, by MAC. */
  nameOf(mac: string): string | undefined;
}

/** A network in which this server gives out addresses. */
export interface LeasedNetwork {
  readonly network: LeaseNetwork;
  readonly book: LeaseBook;
}

/**
 * Finds the client's network: the relay's, else that of the address being renewed, else the server's own (the first entry). Undefined if this
 * server leases no addresses there.
 */
export function networkOfClient<Served extends LeasedNetwork>(
  { giaddr, ciaddr }: Pick<DhcpMessage, 'giaddr' | 'ciaddr'>,
  served: readonly Served[],
): Served | undefined {
  const inside = (address: string): Served | undefined =>
    served.find(({ network }) => isInside(address, network.subnet));
  return giaddr === NO_ADDRESS ? (inside(ciaddr) ?? served[0]) : inside(giaddr);
}

export interface LeaseQuery {
  readonly message: DhcpMessage;
  readonly server: BootServer;
  readonly book: LeaseBook;
  readonly network: LeaseNetwork;
  /** The boot reply, if the machine asked to netboot. Its options and boot file are added to the lease reply. */
  readonly boot?: DhcpMessage;
}

export type LeaseAnswer =
  | { readonly kind: 'silent'; readonly problem?: string }
  | {
      readonly kind: 'reply';
      readonly message: DhcpMessage;
      /** The reply's destination. A machine without an address receives only broadcasts. */
      readonly to: { readonly address: string; readonly port: 67 | 68 };
      /** Set if the reply confirms a lease. */
      readonly leased?: { readonly mac: string; readonly address: string };
    };

const BROADCAST_ADDRESS = '255.255.255.255';
const SILENT: LeaseAnswer = { kind: 'silent' };

export function answerLeaseRequest(query: LeaseQuery): LeaseAnswer {
  const { message, book } = query;
  const mac = macOf(message);
  if (message.op !== 1 || mac === undefined) return SILENT;

  const requestedIp = addressText(message.options.get(OPTION.requestedAddress));
  switch (messageTypeOf(message)) {
    case MESSAGE_TYPE.discover: {
      const address = book.offer(mac, requestedIp);
      if (address === undefined) return { kind: 'silent', problem: `no address is left for ${mac}` };
      return reply(query, MESSAGE_TYPE.offer, address);
    }
    case MESSAGE_TYPE.request:
      return answerRequest(query, mac, requestedIp);
    case MESSAGE_TYPE.inform:
      return reply(query, MESSAGE_TYPE.ack, undefined);
    case MESSAGE_TYPE.decline:
      if (requestedIp === undefined) return SILENT;
      book.decline(mac, requestedIp);
      return {
        kind: 'silent',
        problem: `${mac} found that ${requestedIp} is used by another machine, so a different address will be offered`,
      };
    case MESSAGE_TYPE.release:
      book.forget(mac);
      return SILENT;
    default:
      return SILENT;
  }
}

function answerRequest(query: LeaseQuery, mac: string, requestedIp: string | undefined): LeaseAnswer {
  const { message, server, book, network } = query;
  const chosenServerIp = addressText(message.options.get(OPTION.serverIdentifier));
  if (chosenServerIp !== undefined && chosenServerIp !== server.address) {
    book.forget(mac);
    return SILENT;
  }

  const isRenewal = message.ciaddr !== NO_ADDRESS;
  const address = isRenewal ? message.ciaddr : requestedIp;
  if (address === undefined) return SILENT;

  // Ignore a direct renewal from another subnet whose gateway is unknown: a reply would remove the client's default gateway. The client retries
  // through the DHCP relay before the lease ends.
  if (isRenewal && gatewayFor(message, network) === undefined && !isInside(server.address, network.subnet))
    return SILENT;

  // Ignore an unknown client that requests its previous address: it may have leased that address from another server.
  if (chosenServerIp === undefined && !isRenewal && !book.isKnown(mac)) return SILENT;
  if (!book.take(mac, address)) return refuse(query);

  return { ...reply(query, MESSAGE_TYPE.ack, address), leased: { mac, address } };
}

function reply(query: LeaseQuery, type: number, address: string | undefined): LeaseAnswer & { kind: 'reply' } {
  const { message, server, network, boot } = query;
  const { subnet, nameservers, nameOf } = network;
  const gateway = gatewayFor(message, network);
  const mask = Buffer.alloc(4);
  mask.writeUInt32BE(2 ** 32 - 2 ** (32 - Number(subnet.split('/')[1] ?? 24)));
  const lease = Buffer.alloc(4);
  lease.writeUInt32BE(LEASE_MS / 1_000);
  const name = nameOf(macOf(message) ?? '');
  const options = new Map<number, Uint8Array>([
    [OPTION.messageType, Uint8Array.of(type)],
    [OPTION.serverIdentifier, addressBytes(server.address)],
    ...(address === undefined ? [] : ([[OPTION.leaseTime, lease]] as const)),
    [OPTION.subnetMask, mask],
    ...(gateway === undefined ? [] : ([[OPTION.router, addressBytes(gateway)]] as const)),
    ...(nameservers.length === 0
      ? []
      : ([[OPTION.nameservers, Buffer.concat(nameservers.map(addressBytes))]] as const)),
    ...(name === undefined ? [] : ([[OPTION.hostName, Buffer.from(name)]] as const)),
  ]);
  for (const [code, value] of boot?.options ?? []) if (!options.has(code)) options.set(code, value);

  // Stop iPXE from waiting seconds for a proxyDHCP server (sub-option 176, `no-pxedhcp`).
  if (message.options.has(OPTION.ipxe)) options.set(OPTION.ipxe, Uint8Array.of(176, 1, 1));
  return {
    kind: 'reply',
    to: destinationOf(message),
    message: {
      ...answerTo(message, options),
      yiaddr: address ?? NO_ADDRESS,
      ...(boot !== undefined && { siaddr: boot.siaddr, sname: boot.sname, file: boot.file }),
    },
  };
}

/** Defaults to the DHCP relay, which is usually the network's router. */
function gatewayFor({ giaddr }: DhcpMessage, { gateway }: LeaseNetwork): string | undefined {
  return gateway ?? (giaddr === NO_ADDRESS ? undefined : giaddr);
}

/** Sends a NAK, so that a client with a foreign or wrong address starts over. */
function refuse({ message, server }: LeaseQuery): LeaseAnswer {
  const options = new Map<number, Uint8Array>([
    [OPTION.messageType, Uint8Array.of(MESSAGE_TYPE.nak)],
    [OPTION.serverIdentifier, addressBytes(server.address)],
  ]);
  const { giaddr } = message;

  return {
    kind: 'reply',
    to: giaddr === NO_ADDRESS ? { address: BROADCAST_ADDRESS, port: 68 } : { address: giaddr, port: 67 },
    message: { ...answerTo(message, options), ciaddr: NO_ADDRESS, yiaddr: NO_ADDRESS },
  };
}

/** Builds a reply that echoes the client identifier and the relay agent option (RFC 6842, RFC 3046). */
function answerTo(message: DhcpMessage, options: Map<number, Uint8Array>): DhcpMessage {
  for (const code of [OPTION.clientIdentifier, OPTION.relayAgent]) {
    const value = message.options.get(code);
    if (value !== undefined) options.set(code, value);
  }
  return {
    ...message,
    op: 2,
    hops: 0,
    flags: message.flags | BROADCAST_FLAG,
    siaddr: NO_ADDRESS,
    sname: '',
    file: '',
    options,
  };
}

function destinationOf({ giaddr, ciaddr }: DhcpMessage): { readonly address: string; readonly port: 67 | 68 } {
  if (giaddr !== NO_ADDRESS) return { address: giaddr, port: 67 };
  return { address: ciaddr === NO_ADDRESS ? BROADCAST_ADDRESS : ciaddr, port: 68 };
}
