/** Reads this computer's ARP table. */
import { readFile } from 'node:fs/promises';
import { isIPv4 } from 'node:net';
import { outputOf, runProgram } from '../../base/program.ts';

const ARP_TIMEOUT_MS = 5_000;

/** Undefined for an address that ARP does not cover: behind a router, on loopback, or IPv6. Rejects if the table cannot be read. */
export async function readNeighbour(address: string): Promise<string | undefined> {
  if (!isIPv4(address) || address.startsWith('127.')) return undefined;
  return (await readNeighbours()).get(address);
}

/** The MAC of each IP address with a complete entry. */
export type Neighbours = ReadonlyMap<string, string>;

/** Rejects if the table cannot be read. */
export async function readNeighbours(): Promise<Neighbours> {
  if (process.platform === 'linux') return neighboursIn(await readFile('/proc/net/arp', 'utf8'));
  const [program, flags] = process.platform === 'win32' ? ['arp', '-a'] : ['/usr/sbin/arp', '-an'];
  return neighboursInArpOutput(outputOf(await runProgram(program, [flags], { timeoutMs: ARP_TIMEOUT_MS })));
}

/**
 * Parses `? (10.0.4.1) at 0:23:24:0:0:11 on en0` (macOS, BSD) and `10.0.4.1  00-23-24-00-00-11  dynamic` (Windows). Throws if there are no
 * entries. The client or its router must have an entry, so finding none means that the table is hidden or in an unknown format.
 */
export function neighboursInArpOutput(output: string): Neighbours {
  const entries = [...output.matchAll(/(\d+(?:\.\d+){3})(?:\) at)? +((?:[\da-f]{1,2}[:-]){5}[\da-f]{1,2})\b/gi)];
  if (entries.length === 0) throw new Error('`arp` lists no entry');
  return tableOf(entries.map(([, ip = '', mac = '']) => ({ ip, mac })));
}

/** Columns: IP address, type, flags, hardware address, mask, device. Flag 0x2 marks a complete entry. */
export function neighboursIn(table: string): Neighbours {
  const entries = table.split('\n').flatMap((line) => {
    const [ip = '', , flags, mac] = line.trim().split(/\s+/);
    return mac !== undefined && (Number(flags) & 2) !== 0 ? { ip, mac } : [];
  });
  return tableOf(entries);
}

/** An address has an entry for each interface, of which the first counts. */
function tableOf(entries: readonly { readonly ip: string; readonly mac: string }[]): Neighbours {
  const table = new Map<string, string>();
  for (const { ip, mac } of entries) {
    const bytes = mac.toLowerCase().split(/[:-]/);
    if (!table.has(ip)) table.set(ip, bytes.map((byte) => byte.padStart(2, '0')).join(':'));
  }
  return table;
}
