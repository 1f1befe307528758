/**
 * Detects firmware that tries to boot over IPv6 (DHCPv6, RFC 8415), without answering. Each such boot entry delays the boot by up to a minute,
 * so the user is warned.
 */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { networkInterfaces } from 'node:os';
import ipaddr from 'ipaddr.js';
import { parseUuidOption } from './client.ts';

export interface Ipv6Boot {
  readonly protocol: 'PXE' | 'HTTP';
  readonly mac?: string;
  readonly uuid?: string;
}

const SOLICIT = 1;
const OPTION = { clientId: 1, vendorClass: 16 } as const;
const ALL_SERVERS = 'ff02::1:2';

/** Listens on the interface with this IPv4 address. Does nothing if the interface has no IPv6 or the port is unavailable. */
export async function listenForIpv6Boots(address: string, emit: (boot: Ipv6Boot) => void): Promise<{ close(): void }> {
  const [name] =
    Object.entries(networkInterfaces()).find(([, own]) => own?.some((one) => one.address === address)) ?? [];
  const socket = createSocket({ type: 'udp6', reuseAddr: true, ipv6Only: true });
  socket.on('error', () => undefined);
  socket.on('message', (bytes, from) => {
    const boot = readIpv6Boot(bytes, from.address);
    if (boot !== undefined) emit(boot);
  });

  try {
    // Bind to the multicast group, so as not to steal packets from a DHCPv6 server on this computer.
    await once(socket.bind(547, `${ALL_SERVERS}%${name}`), 'listening');
    socket.addMembership(ALL_SERVERS, `::%${name}`);
    return socket;
  } catch {
    socket.close();
    return { close: () => undefined };
  }
}

/** Parses a firmware boot request. Returns undefined for any other message, and never throws. */
export function readIpv6Boot(bytes: Buffer, sender: string): Ipv6Boot | undefined {
  if (bytes[0] !== SOLICIT) return undefined;

  const options = new Map<number, Buffer>();
  for (let at = 4; at + 4 <= bytes.length; at += 4 + bytes.readUInt16BE(at + 2))
    options.set(bytes.readUInt16BE(at), bytes.subarray(at + 4, at + 4 + bytes.readUInt16BE(at + 2)));

  // Skip the enterprise number and the length field.
  const vendor = options.get(OPTION.vendorClass)?.toString('latin1', 6) ?? '';
  const protocol = (['PXE', 'HTTP'] as const).find((name) => vendor.startsWith(`${name}Client`));

  // iPXE asks on both protocols at once, and names itself in the user class.
  if (protocol === undefined || bytes.includes('iPXE')) return undefined;

  const id = options.get(OPTION.clientId) ?? Buffer.alloc(0);
  // A DUID of type 4 is the UUID; those of types 1 and 3 end with the MAC.
  const uuid = id[1] === 4 ? parseUuidOption(Buffer.concat([Buffer.of(0), id.subarray(2)])) : undefined;
  const mac =
    macIn(sender) ?? ((id[1] === 1 || id[1] === 3) && id.length >= 10 ? macText([...id.subarray(-6)]) : undefined);

  return { protocol, mac, uuid };
}

/** Recovers the MAC from the firmware's link-local address (EUI-64). */
function macIn(sender: string): string | undefined {
  const [address = ''] = sender.split('%');
  if (!ipaddr.IPv6.isValid(address)) return undefined;
  const [first = 0, ...rest] = ipaddr.IPv6.parse(address).toByteArray().slice(8);
  return rest[2] === 0xff && rest[3] === 0xfe ? macText([first ^ 2, ...rest.toSpliced(2, 2)]) : undefined;
}

function macText(bytes: readonly number[]): string {
  return bytes.map((byte) => byte.toString(16).padStart(2, '0')).join(':');
}
