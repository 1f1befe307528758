/** Reads the kernel's tables under /proc/net, which show the network as the node meets it. */
import ipaddr from 'ipaddr.js';
import type { StuckConnection } from '../evidence.ts';

function rowsOf(table: string): readonly (readonly string[])[] {
  const lines = table.trim().split('\n');
  return lines.slice(1).map((line) => line.trim().split(/\s+/));
}

/** Of /proc/net/arp: an entry without the flag "complete" was asked for in vain. */
export function silentNeighbours(table: string): readonly string[] {
  return rowsOf(table).flatMap(([address = '', , flags]) => (flags === '0x0' ? address : []));
}

const SYN_SENT = '02';
const LISTEN = '0A';

/** Of /proc/net/tcp and tcp6. */
export function stuckConnections(table: string): readonly StuckConnection[] {
  return rowsOf(table).flatMap(([, local = '', remote = '', state, queues = '', , count = '0', , probes = '0']) => {
    const [address = '', port = ''] = remote.split(':');
    // The kernel sends probes instead where the packet is dropped before it leaves the machine.
    const retransmits = Math.max(Number.parseInt(count, 16), Number(probes));
    if (!(retransmits > 0) || state === LISTEN) return [];
    const unsentBytes = Number.parseInt(queues, 16);
    return {
      local: ipOf(local.replace(/:.*/, '')),
      peer: ipOf(address),
      port: Number.parseInt(port, 16),
      isOpen: state !== SYN_SENT,
      unsentBytes,
      retransmits,
    };
  });
}

/** The kernel prints words of 32 bits in its own byte order, which is little-endian on amd64 and arm64. */
function ipOf(hex: string): string {
  return ipaddr.process(ipaddr.fromByteArray([...Buffer.from(hex, 'hex').swap32()]).toString()).toString();
}

/** Of /proc/net/snmp: since the boot. */
export function tcpChecksumErrors(table: string): number {
  const [names = [], values = []] = table
    .split('\n')
    .flatMap((line) => (line.startsWith('Tcp:') ? [line.split(' ')] : []));
  return Number(values[names.indexOf('InCsumErrors')] ?? 0);
}
