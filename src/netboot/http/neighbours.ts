/** Looks up the MAC for an IP address in this computer's ARP table. */
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { isIPv4 } from 'node:net';
import { promisify } from 'node:util';

const ARP_TIMEOUT_MS = 5_000;

/** Undefined for an address that ARP does not cover: behind a router, on loopback, or IPv6. Rejects if the table cannot be read. */
export async function readNeighbour(address: string): Promise<string | undefined> {
  if (!isIPv4(address) || address.startsWith('127.')) return undefined;
  if (process.platform === 'linux') return neighbourIn(await readFile('/proc/net/arp', 'utf8'), address);
  const [program, flags] = process.platform === 'win32' ? ['arp', '-a'] : ['/usr/sbin/arp', '-an'];
  const { stdout } = await promisify(execFile)(program, [flags], { timeout: ARP_TIMEOUT_MS });
  return neighbourInArpOutput(stdout, address);
}

/**
 * Parses `? (10.0.4.1) at 0:23:24:0:0:11 on en0` (macOS, BSD) and `10.0.4.1  00-23-24-00-00-11  dynamic` (Windows). Throws if there are no
 * entries. The client or its router must have an entry, so finding none means that the table is hidden or in an unknown format.
 */
export function neighbourInArpOutput(output: string, address: string): string | undefined {
  const entries = [...output.matchAll(/(\d+(?:\.\d+){3})(?:\) at)? +((?:[\da-f]{1,2}[:-]){5}[\da-f]{1,2})\b/gi)];
  if (entries.length === 0) throw new Error('`arp` lists no entry');
  const mac = entries.find(([, ip]) => ip === address)?.[2];
  return mac
    ?.toLowerCase()
    .split(/[:-]/)
    .map((byte) => byte.padStart(2, '0'))
    .join(':');
}

/** Columns: IP address, type, flags, hardware address, mask, device. Flag 0x2 marks a complete entry. */
export function neighbourIn(table: string, address: string): string | undefined {
  for (const line of table.split('\n')) {
    const [ip, , flags, mac] = line.trim().split(/\s+/);
    if (ip === address && mac !== undefined && (Number(flags) & 2) !== 0) return mac.toLowerCase();
  }
  return undefined;
}
