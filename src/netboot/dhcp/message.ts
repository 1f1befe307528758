/**
 * Parses and serializes DHCP messages (RFC 2131 §2, options: RFC 2132, long options: RFC 3396). Parsing never throws, since any device on the
 * network may send malformed packets.
 */

export interface DhcpMessage {
  /** 1: from a client, 2: from a server. */
  readonly op: number;
  /** 1 is Ethernet. */
  readonly hardwareType: number;
  readonly hops: number;
  readonly xid: number;
  readonly secs: number;
  readonly flags: number;
  readonly ciaddr: string;
  readonly yiaddr: string;
  readonly siaddr: string;
  /** The relay's address, or 0.0.0.0 if the message was not relayed. */
  readonly giaddr: string;
  /** At most 16 bytes. */
  readonly chaddr: Uint8Array;
  /** At most 63 characters of Latin-1. */
  readonly sname: string;
  /** At most 127 characters of Latin-1. */
  readonly file: string;
  /** Options in wire order. */
  readonly options: ReadonlyMap<number, Uint8Array>;
}

export const OPTION = {
  subnetMask: 1,
  router: 3,
  nameservers: 6,
  hostName: 12,
  vendorSpecific: 43,
  requestedAddress: 50,
  leaseTime: 51,
  overload: 52,
  messageType: 53,
  serverIdentifier: 54,
  vendorClass: 60,
  clientIdentifier: 61,
  tftpServer: 66,
  bootFile: 67,
  userClass: 77,
  relayAgent: 82,
  architecture: 93,
  uuid: 97,
  ipxe: 175,
} as const;

export const MESSAGE_TYPE = {
  discover: 1,
  offer: 2,
  request: 3,
  decline: 4,
  ack: 5,
  nak: 6,
  release: 7,
  inform: 8,
} as const;

export const NO_ADDRESS = '0.0.0.0';
/** The flag by which a client without an address asks for replies to be broadcast. */
export const BROADCAST_FLAG = 0x80_00;

const MAGIC = 0x63_82_53_63;
const OPTIONS_AT = 240;
/** Minimum message size in bytes. Old clients and relays drop shorter messages (RFC 1542 §2.1). */
const MIN_MESSAGE_BYTES = 300;
/** Maximum message size, far above what firmware and relays send. */
const MAX_MESSAGE_BYTES = 4_096;
const PAD = 0;
const END = 255;

/** Returns undefined if the bytes are not a DHCP message. A truncated last option is dropped. */
export function parseDhcpMessage(bytes: Uint8Array): DhcpMessage | undefined {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  if (buffer.length < OPTIONS_AT || buffer.length > MAX_MESSAGE_BYTES || buffer.readUInt32BE(236) !== MAGIC)
    return undefined;

  const options = new Map<number, Uint8Array>();
  readOptions(buffer.subarray(OPTIONS_AT), options);

  // The two text fields may hold further options (RFC 2132 §9.3).
  const overload = options.get(OPTION.overload)?.[0] ?? 0;
  const isFileTaken = (overload & 1) !== 0;
  const isNameTaken = (overload & 2) !== 0;
  if (isFileTaken) readOptions(buffer.subarray(108, 236), options);
  if (isNameTaken) readOptions(buffer.subarray(44, 108), options);
  options.delete(OPTION.overload);

  return {
    op: buffer.readUInt8(0),
    hardwareType: buffer.readUInt8(1),
    hops: buffer.readUInt8(3),
    xid: buffer.readUInt32BE(4),
    secs: buffer.readUInt16BE(8),
    flags: buffer.readUInt16BE(10),
    ciaddr: readIpv4(buffer, 12),
    yiaddr: readIpv4(buffer, 16),
    siaddr: readIpv4(buffer, 20),
    giaddr: readIpv4(buffer, 24),
    chaddr: new Uint8Array(buffer.subarray(28, 28 + Math.min(16, buffer.readUInt8(2)))),
    sname: isNameTaken ? '' : decodeTextOption(buffer.subarray(44, 108)),
    file: isFileTaken ? '' : decodeTextOption(buffer.subarray(108, 236)),
    options,
  };
}

export function serializeDhcpMessage(message: DhcpMessage): Uint8Array {
  const head = Buffer.alloc(OPTIONS_AT);
  head.writeUInt8(message.op, 0);
  head.writeUInt8(message.hardwareType, 1);
  head.writeUInt8(message.chaddr.length, 2);
  head.writeUInt8(message.hops, 3);
  head.writeUInt32BE(message.xid, 4);
  head.writeUInt16BE(message.secs, 8);
  head.writeUInt16BE(message.flags, 10);

  for (const [at, address] of [
    [12, message.ciaddr],
    [16, message.yiaddr],
    [20, message.siaddr],
    [24, message.giaddr],
  ] as const)
    head.set(addressBytes(address), at);

  head.set(message.chaddr, 28);
  // Leave one byte in each field for the terminating zero.
  head.write(message.sname.slice(0, 63), 44, 'latin1');
  head.write(message.file.slice(0, 127), 108, 'latin1');
  head.writeUInt32BE(MAGIC, 236);
  const options = [...message.options].flatMap(([code, value]) => writeOption(code, value));
  const length = OPTIONS_AT + options.reduce((sum, part) => sum + part.length, 0) + 1;

  return Buffer.concat([head, ...options, Buffer.of(END), Buffer.alloc(Math.max(0, MIN_MESSAGE_BYTES - length))]);
}

export function messageTypeOf({ options }: Pick<DhcpMessage, 'options'>): number | undefined {
  return options.get(OPTION.messageType)?.[0];
}

/** Returns the client's MAC, such as `00:23:24:00:00:01`, or undefined if its hardware type is not Ethernet. */
export function macOf({ hardwareType, chaddr }: Pick<DhcpMessage, 'hardwareType' | 'chaddr'>): string | undefined {
  if (hardwareType !== 1 || chaddr.length !== 6) return undefined;
  return [...chaddr].map((byte) => byte.toString(16).padStart(2, '0')).join(':');
}

/** Decodes a text option, which may or may not end with a zero byte. */
export function decodeTextOption(bytes: Uint8Array | undefined): string {
  const text = Buffer.from(bytes ?? []).toString('latin1');
  const end = text.indexOf('\0');
  return end < 0 ? text : text.slice(0, end);
}

export function addressText(bytes: Uint8Array | undefined): string | undefined {
  return bytes?.length === 4 ? bytes.join('.') : undefined;
}

/** Four bytes of an IPv4 address. */
export function addressBytes(address: string): Uint8Array {
  return Uint8Array.from(address.split('.').map(Number));
}

/** Repeated instances of an option are concatenated into one value (RFC 3396 §7). */
function readOptions(area: Uint8Array, into: Map<number, Uint8Array>): void {
  for (let at = 0; at < area.length;) {
    const code = area[at] ?? END;
    if (code === END) return;
    if (code === PAD) {
      at += 1;
      continue;
    }

    const length = area[at + 1];
    if (length === undefined || at + 2 + length > area.length) return;

    const value = area.subarray(at + 2, at + 2 + length);
    const before = into.get(code);
    into.set(code, new Uint8Array(before === undefined ? value : Buffer.concat([before, value])));
    at += 2 + length;
  }
}

function writeOption(code: number, value: Uint8Array): readonly Uint8Array[] {
  const parts: Uint8Array[] = [];
  for (let from = 0; from === 0 || from < value.length; from += 255) {
    const part = value.subarray(from, from + 255);
    parts.push(Buffer.of(code, part.length), part);
  }
  return parts;
}

function readIpv4(buffer: Buffer, at: number): string {
  return buffer.subarray(at, at + 4).join('.');
}
