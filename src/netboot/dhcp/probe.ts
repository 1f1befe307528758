/** Discovers the DHCP and boot servers on a network by sending a PXE request, without accepting any offer. */
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { sleep, type Clock, type Random } from '../../base/system.ts';
import { visibleText } from '../../base/visible-text.ts';
import {
  addressText,
  BROADCAST_FLAG,
  MESSAGE_TYPE,
  messageTypeOf,
  NO_ADDRESS,
  OPTION,
  parseDhcpMessage,
  serializeDhcpMessage,
  decodeTextOption,
  type DhcpMessage,
} from './message.ts';

export interface FoundDhcpServer {
  readonly address: string;
  readonly givesAddresses: boolean;
  /** The boot file that the server offers, if it acts as a boot server. */
  readonly bootFile?: string;
  /** The boot file for BIOS. If the server offers both, `bootFile` is the one for UEFI. */
  readonly biosFile?: string;
  /** The server that hosts the boot file, if the offer names one. */
  readonly nextServer?: string;
}

export interface ProbeOptions {
  /** The address of the interface to probe from. */
  readonly address: string;
  /** That interface's real MAC, so that servers offer the address it already has. */
  readonly mac: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly signal?: AbortSignal;
  /** An offer from this server does not end the wait for other servers. */
  readonly besides?: string;
  /** Called if no server has offered an address within the usual time. The probe continues. */
  onSilence?(): void;
}

/** How long to wait for offers normally. Some DHCP servers spend three seconds checking whether an address is free. */
const MIN_PROBE_MS = 4_000;
/** The maximum wait for an offer. It matches iPXE, whose attempts wait 1, 2, 4 and 8 seconds (config/dhcp.h). */
export const MAX_PROBE_MS = 15_000;
const POLL_MS = 500;

/** Client architectures (option 93). Routers offer a different boot file for each. */
const BIOS = 0;
const UEFI = 7;

/**
 * Takes four seconds if a server offers an address by then, and otherwise retries for up to fifteen. Returns undefined if another program
 * holds the DHCP client port.
 */
export async function findDhcpServers(options: ProbeOptions): Promise<readonly FoundDhcpServer[] | undefined> {
  const { address, mac, clock, random, signal, besides } = options;
  const sockets: Socket[] = [];
  const xids = new Map([BIOS, UEFI].map((type) => [Buffer.from(random.bytes(4)).readUInt32BE(0), type]));
  const found = new Map<string, FoundDhcpServer>();

  try {
    const listener = await open(sockets, undefined);
    listener.on('message', (bytes) => {
      const server = serverFromReply(parseDhcpMessage(bytes), xids);
      if (server !== undefined) found.set(server.address, mergeReplies(found.get(server.address), server));
    });
    const sender = await open(sockets, address);
    sender.setBroadcast(true);

    for (let ms = 0, isOffered = false; ms < (isOffered ? MIN_PROBE_MS : MAX_PROBE_MS); ms += POLL_MS) {
      // Check before sleeping, so that the server has time to send a second reply.
      isOffered = [...found.values()].some((one) => one.givesAddresses && one.address !== besides);
      if (!isOffered && ms === MIN_PROBE_MS) options.onSilence?.();

      if (!isOffered && ms % MIN_PROBE_MS === 0)
        for (const [xid, type] of xids)
          sender.send(serializeDhcpMessage(discoverMessage(mac, xid, type)), 67, '255.255.255.255');

      await sleep(clock, POLL_MS, signal);
    }

    return [...found.values()];
  } catch (reason) {
    if (signal?.aborted) throw reason;
    return undefined;
  } finally {
    for (const socket of sockets) socket.close();
  }
}

async function open(sockets: Socket[], address: string | undefined): Promise<Socket> {
  const socket = createSocket({ type: 'udp4', reuseAddr: true });
  sockets.push(socket);
  if (address === undefined) socket.bind(68);
  else socket.bind(68, address);
  await once(socket, 'listening');
  return socket;
}

function discoverMessage(mac: string, xid: number, type: number): DhcpMessage {
  return {
    op: 1,
    hardwareType: 1,
    hops: 0,
    xid,
    secs: 0,
    flags: BROADCAST_FLAG,
    ciaddr: NO_ADDRESS,
    yiaddr: NO_ADDRESS,
    siaddr: NO_ADDRESS,
    giaddr: NO_ADDRESS,
    chaddr: Uint8Array.from(mac.split(':').map((part) => Number.parseInt(part, 16))),
    sname: '',
    file: '',
    options: new Map<number, Uint8Array>([
      [OPTION.messageType, Uint8Array.of(MESSAGE_TYPE.discover)],
      [OPTION.vendorClass, Buffer.from(`PXEClient:Arch:0000${type}:UNDI:003000`)],
      [OPTION.architecture, Uint8Array.of(0, type)],
      [55, Uint8Array.of(1, 3, 43, 54, 60, 66, 67)],
    ]),
  };
}

function serverFromReply(
  message: DhcpMessage | undefined,
  xids: ReadonlyMap<number, number>,
): FoundDhcpServer | undefined {
  if (message?.op !== 2 || !xids.has(message.xid) || messageTypeOf(message) !== MESSAGE_TYPE.offer) return undefined;

  const { options, file, siaddr, yiaddr } = message;
  const address = addressText(options.get(OPTION.serverIdentifier)) ?? siaddr;
  const isBootServer = decodeTextOption(options.get(OPTION.vendorClass)) === 'PXEClient';
  const bootFile =
    visibleText(decodeTextOption(options.get(OPTION.bootFile)) || file) || (isBootServer ? 'a boot menu' : '');

  return {
    address,
    givesAddresses: yiaddr !== NO_ADDRESS,
    ...(bootFile !== '' && { bootFile }),
    ...(bootFile !== '' && xids.get(message.xid) === BIOS && { biosFile: bootFile }),
    ...(bootFile !== '' && siaddr !== NO_ADDRESS && { nextServer: siaddr }),
  };
}

/** Merges two replies from one server. Some servers send the address and the boot file in separate replies. */
function mergeReplies(before: FoundDhcpServer | undefined, now: FoundDhcpServer): FoundDhcpServer {
  const both = now.biosFile === undefined ? { ...before, ...now } : { ...now, ...before };
  return { ...both, givesAddresses: now.givesAddresses || before?.givesAddresses === true };
}
