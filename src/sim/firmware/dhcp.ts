/**
 * The firmware's DHCP client for network boot, and its choice among offers. It shares no code with the boot server, so that a bug cannot hide
 * on both sides.
 */

export interface Hardware {
  readonly mac: string;
  readonly uuid: string;
  readonly arch: 'amd64' | 'arm64';
}

export interface DhcpClientRequest extends Hardware {
  readonly xid: number;
  /** The offer to accept with a DHCPREQUEST. If absent, the message is a DHCPDISCOVER. */
  readonly accepts?: { readonly address: string; readonly server: string };
  /** True if the request comes from iPXE, which repeats DHCP after the firmware has loaded it. */
  readonly isIpxe: boolean;
}

export function encodeDhcpRequest({ mac, uuid, arch, xid, accepts, isIpxe }: DhcpClientRequest): Buffer {
  const message = Buffer.alloc(240);
  message.set([1, 1, 6, 0]);
  message.writeUInt32BE(xid, 4);
  message.writeUInt16BE(0x80_00, 10);
  message.write(mac.replaceAll(':', ''), 28, 'hex');
  message.write('63825363', 236, 'hex');
  const type = arch === 'arm64' ? 11 : 7;
  const options: readonly (readonly [number, Buffer])[] = [
    [53, Buffer.of(accepts === undefined ? 1 : 3)],
    ...(accepts === undefined ? [] : ([[50, addressBytes(accepts.address)]] as const)),
    ...(accepts === undefined ? [] : ([[54, addressBytes(accepts.server)]] as const)),
    [55, Buffer.of(1, 3, 6, 12, 43, 54, 60, 66, 67, 97)],
    [60, Buffer.from(`PXEClient:Arch:${String(type).padStart(5, '0')}:UNDI:003000`)],
    [93, Buffer.of(0, type)],
    [94, Buffer.of(1, 3, 0)],
    [97, Buffer.concat([Buffer.of(0), smbiosUuid(uuid)])],
    ...(isIpxe ? ([[77, Buffer.from('iPXE')]] as const) : []),
    // iPXE's feature flags, including HTTP.
    ...(isIpxe ? ([[175, Buffer.of(0x13, 1, 1, 0x15, 1, 1, 0x24, 1, 1)]] as const) : []),
  ];
  const written = options.map(([code, value]) => Buffer.concat([Buffer.of(code, value.length), value]));

  return Buffer.concat([message, ...written, Buffer.of(255)]);
}

export interface DhcpReply {
  readonly type: number;
  readonly xid: number;
  /** The offered address. Absent for a proxy, which sends only boot information. */
  readonly address?: string;
  readonly prefix?: number;
  readonly gateway?: string;
  /** The DHCP server's address. */
  readonly server: string;
  /** The server that hosts the boot file. */
  readonly next: string;
  readonly file: string;
  readonly isPxe: boolean;
  /** PXE discovery control (sub-option 6 of option 43). Its presence marks a full PXE reply. */
  readonly control?: number;
  /** True if the boot menu's first item is "local boot" and is chosen without a prompt. */
  readonly isLocalBoot: boolean;
  /** The offer's iPXE priority (sub-option 1 of option 175). Defaults to 0. */
  readonly priority: number;
}

/** Returns undefined for a reply that firmware would ignore. EDK2 requires a message type and a server id. */
export function readReply(message: Buffer): DhcpReply | undefined {
  if (message.length < 241 || message[0] !== 2 || message.toString('hex', 236, 240) !== '63825363') return undefined;

  const options = optionsIn(message.subarray(240));
  const [type] = options.get(53) ?? [];
  const server = options.get(54);
  if (type === undefined || server?.length !== 4) return undefined;

  const isPxe = options.get(60)?.toString('latin1').startsWith('PXEClient') === true;
  const vendor = isPxe ? optionsIn(options.get(43) ?? Buffer.alloc(0)) : new Map<number, Buffer>();
  const [control] = vendor.get(6) ?? [];
  const menu = vendor.get(9);
  const given = addressText(message, 16);
  const next = addressText(message, 20);
  const mask = options.get(1);
  const router = options.get(3);

  return {
    type,
    xid: message.readUInt32BE(4),
    address: given !== '0.0.0.0' ? given : undefined,
    prefix: mask?.length === 4 ? 32 - Math.log2(2 ** 32 - mask.readUInt32BE(0)) : undefined,
    gateway: router !== undefined && router.length >= 4 ? addressText(router, 0) : undefined,
    server: addressText(server, 0),
    next: next === '0.0.0.0' ? '' : next,
    file: textOf(options.get(67)) || textOf(message.subarray(108, 236)),
    isPxe,
    control,
    isLocalBoot: menu !== undefined && menu.length >= 2 && menu.readUInt16BE(0) === 0 && vendor.get(10)?.[0] === 0,
    priority: optionsIn(options.get(175) ?? Buffer.alloc(0)).get(1)?.[0] ?? 0,
  };
}

export type BootChoice =
  | { readonly kind: 'file'; readonly lease: DhcpReply; readonly from: DhcpReply }
  /** The offer names no file, so the client must request one on port 4011. */
  | { readonly kind: 'ask'; readonly lease: DhcpReply; readonly from: DhcpReply };

/**
 * Ranks offers as EDK2 does (PxeBcDhcp4.c): a PXE server that also leases, then a lease plus a PXE proxy, and last a plain DHCP server that
 * names a file. Undefined if no offer is bootable yet.
 */
export function chooseBoot(offers: readonly DhcpReply[]): BootChoice | undefined {
  const leases = offers.filter(({ address }) => address !== undefined);
  const proxies = offers.filter(({ address, isPxe }) => address === undefined && isPxe);
  const speaksPxe = leases.find(({ control }) => control !== undefined);
  if (speaksPxe !== undefined) return { kind: 'file', lease: speaksPxe, from: speaksPxe };

  const plain = leases.find(({ isPxe }) => !isPxe);
  const proxy = proxies.find(({ control }) => control !== undefined);
  if (plain !== undefined && proxy !== undefined) return { kind: 'file', lease: plain, from: proxy };

  const pxeLease = leases.find(({ isPxe }) => isPxe);
  if (pxeLease !== undefined) return { kind: 'ask', lease: pxeLease, from: pxeLease };

  const [silent] = proxies;
  if (plain !== undefined && silent !== undefined) return { kind: 'ask', lease: plain, from: silent };

  const leaseWithFile = leases.find(({ file }) => file !== '');
  return leaseWithFile === undefined ? undefined : { kind: 'file', lease: leaseWithFile, from: leaseWithFile };
}

function optionsIn(area: Buffer): ReadonlyMap<number, Buffer> {
  const found = new Map<number, Buffer>();
  for (let at = 0; at < area.length;) {
    const code = area[at] ?? 255;
    if (code === 255) break;
    if (code === 0) {
      at += 1;
      continue;
    }

    const length = area[at + 1] ?? 0;
    found.set(code, area.subarray(at + 2, at + 2 + length));
    at += 2 + length;
  }

  return found;
}

function textOf(bytes: Buffer | undefined): string {
  return (bytes ?? Buffer.alloc(0)).toString('latin1').replace(/\0.*$/s, '');
}

function addressText(bytes: Buffer, at: number): string {
  return bytes.subarray(at, at + 4).join('.');
}

function addressBytes(address: string): Buffer {
  return Buffer.from(address.split('.').map(Number));
}

/** Encodes a UUID in SMBIOS byte order, with the first three groups little-endian. */
function smbiosUuid(uuid: string): Buffer {
  const bytes = Buffer.from(uuid.replaceAll('-', ''), 'hex');
  bytes.subarray(0, 4).reverse();
  bytes.subarray(4, 6).reverse();
  bytes.subarray(6, 8).reverse();
  return bytes;
}
