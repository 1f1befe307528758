/**
 * A simulated network boot from power-on to the kernel: DHCP, the boot file over TFTP, then iPXE and its scripts. It uses this computer's real
 * network, and only skips the firmware's wait for further offers.
 */
import { request } from 'node:http';
import { networkInterfaces } from 'node:os';
import { sleep, type Clock } from '../../base/system.ts';
import { identifyAsset } from '../factory/assets.ts';
import { chooseBoot, encodeDhcpRequest, type BootChoice, type DhcpReply, type Hardware } from './dhcp.ts';
import type { DhcpPort } from './dhcp-port.ts';
import { runIpxe } from './ipxe.ts';
import { fetchTftp } from './tftp.ts';

export interface BootingHardware extends Hardware {
  readonly serial: string;
  readonly manufacturer: string;
  readonly product: string;
}

export type NetworkBoot =
  | {
      readonly kind: 'image';
      readonly talos: string;
      readonly schematic: string;
      /** The kernel arguments. Absent for a signed image, whose command line is built in. */
      readonly commandLine?: readonly string[];
      readonly lease: DhcpReply;
    }
  /** The firmware goes on to its next boot entry. */
  | { readonly kind: 'next'; readonly why: string };

export interface NetworkBootDependencies {
  readonly port: DhcpPort;
  /** The interface's address. It is the source address if this computer does not own the machine's leased address. */
  readonly address: string;
  /** A real-time clock, because the boot server runs in real time. */
  readonly clock: Clock;
  /** Returns a fresh DHCP transaction id. */
  nextXid(): number;
  print(line: string): void;
}

/** EDK2's timeouts for its four DHCP attempts (PxeBcDhcp4.c, as specified by PXE 2.1). */
const DHCP_TIMEOUTS_MS = [4_000, 8_000, 16_000, 32_000];

export async function bootFromNetwork(
  deps: NetworkBootDependencies,
  hardware: BootingHardware,
  signal: AbortSignal,
): Promise<NetworkBoot> {
  const choice = await requestDhcp(deps, hardware, false, signal);
  if (choice === undefined) return { kind: 'next', why: 'PXE-E16: No valid offer received.' };

  const { lease, from } = choice;
  if (from.isLocalBoot) return { kind: 'next', why: 'PXE-E21: Remote boot cancelled.' };
  if (from.file === '') return { kind: 'next', why: 'PXE-E53: No boot filename received.' };

  const own = sourceAddress(deps, lease);
  const { clock } = deps;
  const server = from.next === '' ? from.server : from.next;
  const content = await fetchTftp({ server, file: from.file, from: own, clock, signal });
  deps.print(`NBP filename is ${from.file}, ${content.length} bytes`);
  const signed = identifyAsset(content);
  if (signed !== undefined) return { kind: 'image', talos: signed.talos, schematic: signed.schematicId, lease };

  // Any other file from this server is iPXE.
  return runLoadedIpxe(deps, hardware, signal);
}

async function runLoadedIpxe(
  deps: NetworkBootDependencies,
  hardware: BootingHardware,
  signal: AbortSignal,
): Promise<NetworkBoot> {
  const choice = await requestDhcp(deps, hardware, true, signal);
  if (choice === undefined) return { kind: 'next', why: 'iPXE: No configuration methods succeeded' };

  const { lease } = choice;
  const from = preferredByIpxe(choice);

  // iPXE accepts a file name only together with a server address (dhcp.c, dhcp_has_pxeopts).
  if (!from.file.startsWith('http://') || from.next === '')
    return { kind: 'next', why: `iPXE: nothing to boot from (${from.file || 'no file'})` };

  const own = sourceAddress(deps, lease);
  const { mac, uuid, serial, manufacturer, product } = hardware;
  const outcome = await runIpxe(from.file, {
    settings: { 'netX/mac': mac, 'net0/mac': mac, uuid, serial, manufacturer, product, platform: 'efi' },
    fetch: (url) => fetchFrom(own, url, signal),
    wait: (ms) => sleep(deps.clock, ms, signal),
    async configure() {
      const again = await requestDhcp(deps, hardware, true, signal);
      return again && { 'proxydhcp/filename': again.from === again.lease ? '' : again.from.file };
    },
  });
  signal.throwIfAborted();
  if (outcome.kind === 'local')
    return { kind: 'next', why: `iPXE: ${outcome.printed.at(-1) ?? 'booting from the disk'}` };
  if (outcome.kind === 'exit') return { kind: 'next', why: `iPXE ended with status ${outcome.status}` };

  const image = identifyAsset(outcome.content);
  if (image === undefined) return { kind: 'next', why: `${outcome.kernel} is not a kernel that can be simulated` };

  return { kind: 'image', talos: image.talos, schematic: image.schematicId, commandLine: outcome.args, lease };
}

/** Unlike EDK2, iPXE prefers the DHCP server's boot file unless the proxy has a higher priority (core/settings.c). */
function preferredByIpxe({ lease, from }: BootChoice): DhcpReply {
  return lease.file !== '' && from.priority <= lease.priority ? lease : from;
}

async function requestDhcp(
  deps: NetworkBootDependencies,
  hardware: Hardware,
  isIpxe: boolean,
  signal: AbortSignal,
): Promise<BootChoice | undefined> {
  // Retries resend the same packet (Dhcp4Io.c), so a late reply to an earlier attempt still counts.
  const xid = deps.nextXid();
  const message = encodeDhcpRequest({ ...hardware, xid, isIpxe });

  for (const ms of DHCP_TIMEOUTS_MS) {
    const offers = await collectReplies(deps, { xid, message, type: 2, ms }, signal);
    const choice = chooseBoot(offers);
    if (choice === undefined) continue;

    const { address = '', server } = choice.lease;
    const accepts = { address, server };
    const request = encodeDhcpRequest({ ...hardware, xid, isIpxe, accepts });
    const acks = await collectReplies(deps, { xid, message: request, type: 5, ms }, signal);
    if (acks.length === 0) continue;
    if (choice.kind === 'file') return choice;

    const to = choice.from.next === '' ? choice.from.server : choice.from.next;
    const [named] = await collectReplies(deps, { xid, message: request, type: 5, ms, to }, signal);
    return named === undefined ? undefined : { kind: 'file', lease: choice.lease, from: named };
  }

  return undefined;
}

interface Exchange {
  readonly xid: number;
  readonly message: Buffer;
  /** The DHCP message type of the expected replies. */
  readonly type: number;
  readonly ms: number;
  /** The destination. If absent, the message is broadcast. */
  readonly to?: string;
}

/** Sends a DHCP message and collects the replies. Returns as soon as there are enough to continue. */
async function collectReplies(
  { port, clock }: NetworkBootDependencies,
  { xid, message, type, ms, to }: Exchange,
  signal: AbortSignal,
): Promise<readonly DhcpReply[]> {
  const received: DhcpReply[] = [];
  const enough = new AbortController();
  const end = port.onReply(xid, (reply) => {
    if (reply.type !== type) return;
    received.push(reply);
    if (type !== 2 || chooseBoot(received)?.from.control !== undefined) enough.abort();
  });

  try {
    port.send(message, to);
    await sleep(clock, ms, AbortSignal.any([signal, enough.signal])).catch(() => undefined);
    signal.throwIfAborted();
    return received;
  } finally {
    end();
  }
}

function sourceAddress({ address }: NetworkBootDependencies, lease: DhcpReply): string {
  const own = Object.values(networkInterfaces()).flatMap((list = []) => list.map((one) => one.address));
  return lease.address !== undefined && own.includes(lease.address) ? lease.address : address;
}

/** Uses `node:http`, because `fetch` cannot set the source address. */
function fetchFrom(localAddress: string, url: string, signal: AbortSignal): Promise<Response> {
  return new Promise((resolve, reject) => {
    const httpRequest = request(url, { localAddress, agent: false, signal }, (answer) => {
      const chunks: Buffer[] = [];
      answer.on('data', (chunk: Buffer) => chunks.push(chunk));
      answer.once('error', reject);
      answer.once('end', () => resolve(new Response(Buffer.concat(chunks), { status: answer.statusCode ?? 500 })));
    });
    httpRequest.once('error', reject);
    httpRequest.end();
  });
}
