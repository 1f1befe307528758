/**
 * Builds the DHCP reply for a machine that boots from the network. Another server leases the addresses; this one only names the boot file (a
 * "proxyDHCP" in PXE 2.1). A pure function of the message, the boot plan and earlier replies.
 */
import { BINARY_FOLDER } from '../tftp/boot-file.ts';
import { readBootClient, type BootClient } from './client.ts';
import {
  addressBytes,
  addressText,
  BROADCAST_FLAG,
  MESSAGE_TYPE,
  messageTypeOf,
  NO_ADDRESS,
  OPTION,
  type DhcpMessage,
} from './message.ts';

/** The instructions for a machine. `why` is the reason shown at the end of the log line. */
export type BootPlan =
  /** Boot iPXE and let its script decide the rest. */
  | { readonly kind: 'script'; readonly why: string }
  /** Boot the signed image directly, as Secure Boot requires. `path` is relative to this server's root. */
  | { readonly kind: 'image'; readonly path: string; readonly why: string }
  | { readonly kind: 'disk'; readonly why: string }
  | { readonly kind: 'ignore'; readonly why: string };

export interface BootServer {
  /** The IPv4 address at which machines reach the boot server. */
  readonly address: string;
  /** The boot server's base URL, such as `http://10.0.4.2:8080`. */
  readonly http: string;
}

/** An answer that a machine was given before. */
export interface PastReply {
  readonly file: string;
  readonly xid: number;
  readonly time: number;
}

export interface DhcpQuery {
  readonly message: DhcpMessage;
  /** Port 67 receives all DHCP requests; 4011 receives PXE follow-up requests for the boot file. */
  readonly port: 67 | 4011;
  /** True if this server also leases addresses, and so must answer the DHCPREQUEST too. */
  readonly givesAddresses?: boolean;
  readonly server: BootServer;
  readonly planFor: (client: BootClient) => BootPlan;
  /** The recent answers to this machine, oldest first. */
  readonly pastReplies: readonly PastReply[];
  readonly now: number;
}

export type Answer =
  | { readonly kind: 'ordinary' }
  | { readonly kind: 'silent'; readonly mac?: string; readonly client?: BootClient; readonly why: string }
  | {
      readonly kind: 'reply';
      readonly client: BootClient;
      readonly message: DhcpMessage;
      /** The reply's destination. A machine without an address is reached by broadcast or through its relay. */
      readonly to: 'everybody' | 'relay' | 'sender';
      /** A file name or URL. Empty if the machine should boot from its disk. */
      readonly file: string;
      readonly why: string;
    };

/** Requesting the same file this many times within a minute indicates a boot loop. */
const MAX_BOOT_ATTEMPTS = 3;
export const BOOT_LOOP_WINDOW_MS = 60_000;

export function answerDhcp(query: DhcpQuery): Answer {
  const { message, port, planFor } = query;
  if (message.op !== 1) return { kind: 'ordinary' };

  const reading = readBootClient(message);
  if (reading.kind === 'ordinary') return reading;
  if (reading.kind === 'foreign') return { kind: 'silent', mac: reading.mac, why: reading.why };

  const { client } = reading;
  const type = messageTypeOf(message);

  // A DHCPREQUEST on port 67 is meant for the server that offered the address, so a proxy ignores it.
  const needsBootReply =
    type === MESSAGE_TYPE.discover ||
    (query.givesAddresses === true && type === MESSAGE_TYPE.request) ||
    (port === 4011 && (type === MESSAGE_TYPE.request || type === MESSAGE_TYPE.inform));
  if (!needsBootReply) return { kind: 'ordinary' };

  const plan = planFor(client);
  if (plan.kind === 'ignore') return { kind: 'silent', mac: client.mac, client, why: plan.why };

  const { file, note } = chooseFile(query, client, plan);
  return {
    kind: 'reply',
    client,
    message: reply(query, client, file),
    to: port === 4011 ? 'sender' : message.giaddr === NO_ADDRESS ? 'everybody' : 'relay',
    file,
    why: note ?? plan.why,
  };
}

interface BootFileChoice {
  readonly file: string;
  /** The reason to log instead of the boot plan's `why`. */
  readonly note?: string;
}

/** Picks the first file that has not caused a boot loop, or the disk if all have. */
function chooseFile(query: DhcpQuery, client: BootClient, plan: BootPlan): BootFileChoice {
  const { message, port, givesAddresses, server, pastReplies, now } = query;
  if (plan.kind === 'disk') return { file: localBootFile(server, client) };

  const recent = pastReplies.filter(({ time }) => now - time < BOOT_LOOP_WINDOW_MS);
  // A follow-up request in the same boot gets the same answer as the first.
  const last = recent.at(-1);
  const isFollowUp = port === 4011 || (givesAddresses === true && messageTypeOf(message) === MESSAGE_TYPE.request);
  if (isFollowUp && last !== undefined) return { file: last.file };

  const files = plan.kind === 'image' ? [imageAt(server, client, plan.path)] : filesFor(server, client);
  const times = (file: string): number => new Set(recent.filter((one) => one.file === file).map(({ xid }) => xid)).size;

  // This request comes from our freshly loaded iPXE. Offer the script again, since the earlier failures were in a different iPXE build.
  const before = recent.findLast(({ xid }) => xid !== message.xid);
  const [script = '', binary] = files;
  if (binary !== undefined && before?.file === binary && times(binary) === 1) return { file: script };

  const file = files.find((one) => times(one) < MAX_BOOT_ATTEMPTS);
  if (file === undefined)
    return {
      file: localBootFile(server, client),
      note: `it has repeated its boot request ${MAX_BOOT_ATTEMPTS} times within a minute after being offered ${files.join(' and ')}, so network boot seems to fail on this machine`,
    };

  return file === files[0]
    ? { file }
    : { file, note: `it keeps repeating its boot request after being offered ${files[0]}` };
}

/** The candidate boot files, in the order to try them. */
function filesFor(server: BootServer, { firmware, protocol, ipxe }: BootClient): readonly string[] {
  const script = `${server.http}/boot.ipxe`;
  // The iPXE in a NIC's ROM may be old or lack features, so fall back to loading ours.
  if (ipxe !== undefined) {
    const binary = `tftp://${server.address}/${BINARY_FOLDER}${firmware.file}`;
    return ipxe.hasHttp ? [script, binary] : [binary];
  }

  return [protocol === 'http' ? `${server.http}/ipxe/${firmware.file}` : firmware.file];
}

function imageAt(server: BootServer, { protocol, ipxe }: BootClient, path: string): string {
  if (ipxe !== undefined) return `${server.http}/boot.ipxe`;
  return protocol === 'http' ? `${server.http}/${path}` : path;
}

/** Whether this answer sends the machine to its disk. */
export function isDiskFile(file: string): boolean {
  return file === '' || file.endsWith('/boot-from-disk.efi');
}

/** HTTP boot has no "boot from disk" reply, but a missing file makes the firmware move on within seconds. */
function localBootFile({ http }: BootServer, { protocol }: BootClient): string {
  return protocol === 'http' ? `${http}/boot-from-disk.efi` : '';
}

function reply(query: DhcpQuery, client: BootClient, file: string): DhcpMessage {
  const { message, port, server } = query;
  const isPxe = client.protocol === 'pxe';
  const options = new Map<number, Uint8Array>([
    [OPTION.messageType, Uint8Array.of(port === 4011 && !isDiscover(message) ? MESSAGE_TYPE.ack : MESSAGE_TYPE.offer)],
    [OPTION.serverIdentifier, addressBytes(server.address)],
    [OPTION.vendorClass, latin1(isPxe ? 'PXEClient' : 'HTTPClient')],
  ]);
  const uuid = message.options.get(OPTION.uuid);
  if (uuid !== undefined) options.set(OPTION.uuid, uuid);
  if (isPxe) options.set(OPTION.vendorSpecific, file === '' ? localBootMenu(server.address) : DOWNLOAD_THE_FILE);
  if (client.ipxe !== undefined) options.set(OPTION.ipxe, IPXE_PRIORITY_OPTION);

  if (file !== '') {
    // Some ROMs read only these two options.
    if (isPxe) options.set(OPTION.tftpServer, latin1(server.address));
    options.set(OPTION.bootFile, latin1(isPxe ? `${file}\0` : file));
  }

  const relay = message.options.get(OPTION.relayAgent);
  if (relay !== undefined) options.set(OPTION.relayAgent, relay);

  return {
    ...message,
    op: 2,
    hops: 0,
    flags: port === 67 ? BROADCAST_FLAG : message.flags,
    yiaddr: NO_ADDRESS,
    // iPXE ignores the boot file unless `siaddr` names the boot server.
    siaddr: server.address,
    sname: server.address,
    // A longer name fits only in the boot file option.
    file: file.length > 127 ? '' : file,
    options,
  };
}

/**
 * PXE's option 43, with discovery control (6) set to "just download the file". Without it, EDK2 sends a second request to port 4011
 * (PxeBcDhcp4.c), and old ROMs fail at that step with PXE-E55.
 */
const DOWNLOAD_THE_FILE = Uint8Array.of(6, 1, 8, 255);

/**
 * iPXE's option 175, with priority (sub-option 1) set to 1. Without it, iPXE prefers the DHCP server's boot file to a proxy's, and reloads
 * itself forever if the router offers `undionly.kpxe` (`reprioritise_settings` in iPXE's core/settings.c).
 */
const IPXE_PRIORITY_OPTION = Uint8Array.of(1, 1, 1);

/** A boot menu whose only item, "local boot" (type 0), is selected immediately. Firmware moves to its next boot entry within seconds. */
function localBootMenu(address: string): Uint8Array {
  const text = latin1('Boot from the disk');
  return Buffer.concat([
    Uint8Array.of(6, 1, 3),
    Uint8Array.of(8, 7, 0, 0, 1),
    addressBytes(address),
    Uint8Array.of(9, 3 + text.length, 0, 0, text.length),
    text,
    Uint8Array.of(10, 1 + text.length, 0),
    text,
    Uint8Array.of(255),
  ]);
}

/** The DHCP server whose offer the machine accepts in this message. */
export function chosenServer({ options }: DhcpMessage): string | undefined {
  return addressText(options.get(OPTION.serverIdentifier));
}

function isDiscover(message: DhcpMessage): boolean {
  return messageTypeOf(message) === MESSAGE_TYPE.discover;
}

function latin1(text: string): Uint8Array {
  return Buffer.from(text, 'latin1');
}
