/** Parses the kernel's tables under /proc/net, which show the network from the node's side. */
import ipaddr from 'ipaddr.js';
import { groupBy } from '../../base/node-names.ts';
import type { PacketLoss, StuckConnection } from '../evidence.ts';

function rowsOf(table: string): readonly (readonly string[])[] {
  const lines = table.trim().split('\n');
  return lines.slice(1).map((line) => line.trim().split(/\s+/));
}

/** The addresses in /proc/net/arp that have not answered: their entries lack the "complete" flag. */
export function silentNeighbours(table: string): readonly string[] {
  return rowsOf(table).flatMap(([address = '', , flags]) => (flags === '0x0' ? address : []));
}

/** The MAC of each address in /proc/net/arp that has answered. */
export function neighbours(table: string): Readonly<Record<string, string>> {
  return Object.fromEntries(
    rowsOf(table).flatMap(([address = '', , flags, mac = '']) => (flags === '0x0' ? [] : [[address, mac]])),
  );
}

const SYN_SENT = '02';
const LISTEN = '0A';

interface Socket {
  readonly local: string;
  readonly remote: string;
  readonly isOpen: boolean;
  readonly unsentBytes: number;
  readonly retransmits: number;
  /** The congestion window, in packets. */
  readonly window: number;
}

/** The states of each socket, from successive readings of /proc/net/tcp and tcp6. */
function socketHistories(tables: readonly string[]): readonly (readonly [Socket, ...Socket[]])[] {
  const sockets = tables.flatMap(rowsOf).flatMap((row) => {
    const [, local = '', remote = '', state, queues = '', , count = '0', , probes = '0'] = row;
    if (!remote.includes(':') || state === LISTEN) return [];

    // If a packet is dropped before it leaves the machine, the kernel counts probes instead of retransmits.
    const retransmits = Math.max(Number.parseInt(count, 16), Number(probes));
    return {
      local,
      remote,
      isOpen: state !== SYN_SENT,
      unsentBytes: Number.parseInt(queues, 16),
      retransmits,
      window: Number(row[15]),
    };
  });
  return [...groupBy(sockets, ({ local, remote }) => `${local} ${remote}`).values()];
}

/** A TCP congestion window starts at ten packets, and drops below four only after packet loss. */
const SMALL_WINDOW = 4;

function isWorse(one: Socket, other: Socket): boolean {
  return (one.retransmits > 0 && other.retransmits === 0) || (one.window < SMALL_WINDOW && one.window < other.window);
}

function countLossesAndRecoveries(history: readonly Socket[]): Omit<PacketLoss, 'peer'> {
  return {
    setbacks: history.filter((now, index) => isWorse(now, history[index - 1] ?? now)).length,
    recoveries: history.filter((now, index) => isWorse(history[index - 1] ?? now, now)).length,
  };
}

type Peer = Pick<StuckConnection, 'peer' | 'port'>;

function peerOf(remote: string): Peer {
  return { peer: ipOf(remote), port: Number.parseInt(remote.slice(-4), 16) };
}

/** The peers of the connections that wait for the answer to their SYN. */
export function findConnecting(table: string): readonly Peer[] {
  return socketHistories([table]).flatMap(([{ isOpen, remote }]) => (isOpen ? [] : peerOf(remote)));
}

/** The connections that were retransmitting and never recovered during sampling. */
export function findStuckConnections(tables: readonly string[]): readonly StuckConnection[] {
  return socketHistories(tables).flatMap((history) => {
    const { local, remote, isOpen, unsentBytes, retransmits } = history.at(-1) ?? history[0];
    if (retransmits === 0 || countLossesAndRecoveries(history).recoveries > 0) return [];
    return { local: ipOf(local), ...peerOf(remote), isOpen, unsentBytes, retransmits };
  });
}

/** Counts only connections that lost packets and recovered. Connections blocked by a firewall or a wrong MTU never recover. */
export function lossesIn(tables: readonly string[]): readonly PacketLoss[] {
  const lossy = socketHistories(tables)
    .map((history) => ({ remote: history[0].remote, ...countLossesAndRecoveries(history) }))
    .filter(({ setbacks, recoveries }) => setbacks > 0 && recoveries > 0);
  return [...groupBy(lossy, ({ remote }) => ipOf(remote))].map(([peer, all]) => ({
    peer,
    setbacks: all.reduce((sum, { setbacks }) => sum + setbacks, 0),
    recoveries: all.reduce((sum, { recoveries }) => sum + recoveries, 0),
  }));
}

/** Decodes the IP in a /proc/net socket address. The kernel prints 32-bit words in host byte order: little-endian on amd64 and arm64. */
function ipOf(socket: string): string {
  const hex = socket.replace(/:.*/, '');
  return ipaddr.process(ipaddr.fromByteArray([...Buffer.from(hex, 'hex').swap32()]).toString()).toString();
}

/** Reads a counter from /proc/net/snmp or netstat. Counters are cumulative since boot. */
export function tcpCounter(table: string, name: string): number {
  const rows = table.split('\n').flatMap((line) => (/^Tcp(Ext)?:/.test(line) ? [line.split(' ')] : []));
  const header = rows.findIndex((names) => names.includes(name));
  return Number(rows[header + 1]?.[rows[header]?.indexOf(name) ?? -1] ?? 0);
}
