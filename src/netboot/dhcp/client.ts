/** A machine that wants to boot from the network, as its DHCP message describes it. */
import { firmwareOf, nameOfType, type ClientFirmware } from '../firmware.ts';
import { macOf, OPTION, decodeTextOption, type DhcpMessage } from './message.ts';

export interface BootClient {
  readonly mac: string;
  /** The UUID in the format used by dmidecode, iPXE and Talos. */
  readonly uuid?: string;
  readonly firmware: ClientFirmware;
  /** `http`: firmware that fetches over HTTP by itself. */
  readonly protocol: 'pxe' | 'http';
  readonly ipxe?: IpxeClient;
}

export interface IpxeClient {
  /** Whether this iPXE build supports HTTP. Some vendors' NIC ROMs do not. */
  readonly hasHttp: boolean;
}

export type ClientReading =
  | { readonly kind: 'client'; readonly client: BootClient }
  /** An ordinary DHCP client, such as a phone or a machine that has already booted. */
  | { readonly kind: 'ordinary' }
  /** A network boot client that this server does not support. */
  | { readonly kind: 'foreign'; readonly mac: string | undefined; readonly why: string };

/** The code within DHCP option 175 by which iPXE announces HTTP support (iPXE `include/ipxe/features.h`). */
const FEATURE_HTTP = 0x13;

export function readBootClient(message: DhcpMessage): ClientReading {
  const { options } = message;
  const vendorClass = decodeTextOption(options.get(OPTION.vendorClass));
  const protocol = vendorClass.startsWith('PXEClient') ? 'pxe' : vendorClass.startsWith('HTTPClient') ? 'http' : '';
  if (protocol === '') return { kind: 'ordinary' };

  const mac = macOf(message);
  if (mac === undefined) return { kind: 'foreign', mac, why: 'its network card is not Ethernet' };

  // Read the architecture from its own option: after a chain load, iPXE's vendor class is just `PXEClient`.
  const type = options.get(OPTION.architecture);
  if (type === undefined || type.length < 2)
    return { kind: 'foreign', mac, why: 'it does not report its firmware type' };

  const number = ((type[0] ?? 0) << 8) | (type[1] ?? 0);
  const firmware = firmwareOf(number);
  if (firmware === undefined)
    return { kind: 'foreign', mac, why: `${nameOfType(number)}: Talos does not support this firmware` };

  const uuid = parseUuidOption(options.get(OPTION.uuid));
  const ipxe = detectIpxe(message);

  return {
    kind: 'client',
    client: { mac, firmware, protocol, uuid, ipxe },
  };
}

/**
 * Detects iPXE by the user class, bare or with a length byte (RFC 3004), or by option 175, since Mellanox ROMs send no class. A ROM that lists
 * no features is assumed to support HTTP, as nearly all do.
 */
function detectIpxe({ options }: DhcpMessage): IpxeClient | undefined {
  const userClass = Buffer.from(options.get(OPTION.userClass) ?? []).toString('latin1');
  const own = options.get(OPTION.ipxe);
  if (own === undefined && userClass !== 'iPXE' && userClass !== '\x04iPXE') return undefined;
  const features = subOptions(own);
  return { hasHttp: own === undefined || features.has(FEATURE_HTTP) };
}

function subOptions(bytes: Uint8Array = new Uint8Array()): ReadonlySet<number> {
  const found = new Set<number>();
  for (let at = 0; at + 1 < bytes.length; at += 2 + (bytes[at + 1] ?? 0)) found.add(bytes[at] ?? 0);
  return found;
}

/**
 * Parses the UUID option: type 0, then 16 bytes in SMBIOS order (the first three groups are little-endian). Some firmware omits the option, or
 * fills it with 0x00 or 0xff.
 */
export function parseUuidOption(bytes: Uint8Array | undefined): string | undefined {
  if (bytes?.length !== 17 || bytes[0] !== 0) return undefined;

  const raw = Buffer.from(bytes.subarray(1));
  if (raw.every((byte) => byte === 0) || raw.every((byte) => byte === 0xff)) return undefined;

  raw.subarray(0, 4).reverse();
  raw.subarray(4, 6).reverse();
  raw.subarray(6, 8).reverse();
  return raw.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}
