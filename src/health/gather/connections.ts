/** Watches a node's TCP connections for a few seconds, and reads the kernel's settings that pod traffic depends on. */
import { monotonic, sleep, type Clock } from '../../base/system.ts';
import type { NodeReadings } from '../evidence.ts';
import type { NodeReading } from './node-state.ts';
import {
  findConnecting,
  lossesIn,
  neighbours,
  silentNeighbours,
  findStuckConnections,
  tcpCounter,
} from './proc-net.ts';
import { whyNoDnsAnswer } from './spot-checks.ts';

interface Source extends NodeReading {
  readonly clock: Clock;
  readonly mirrors: readonly string[];
  /** The addresses of all nodes, and the VIP. */
  readonly clusterIps: ReadonlySet<string>;
  /** The addresses of nodes that are known to be silent. Watching connections to them would tell nothing new. */
  readonly silentIps?: ReadonlySet<string>;
}

/** The initial samples are more than a second apart, after which a SYN is resent. */
const INITIAL_SAMPLING = { count: 2, gapMs: 1_200 };
/** Rapid samples, taken if the initial ones showed lost packets or something that has no answer yet. A lost packet is resent after 200 ms, so slower sampling would miss it. */
const RAPID_SAMPLING = { count: 30, gapMs: 200 };
const ETCD_PEER_PORT = 2380;

/** Samples the node's TCP connections and tests its DNS. The DNS query also triggers ARP for the gateway, so the ARP table is read last. */
export async function readConnections(
  source: Source,
  isGateway: (ip: string) => Promise<boolean>,
): Promise<Partial<NodeReadings>> {
  const before = await readCounters(source);
  const [dnsError, first] = await Promise.all([
    whyNoDnsAnswer({ ...source, now: source.clock.now() }),
    sample(source, INITIAL_SAMPLING),
  ]);
  const readEnd = (): Promise<[string, string]> => Promise.all([readCounters(source), readProc(source, 'net/arp')]);
  const early = await readEnd();
  const isSuspect = hasDamagedTraffic(before, early[0], resentToSilent(first, source)) || awaitsPeer(first, source);
  const tables = [...first, ...(isSuspect ? await sample(source, RAPID_SAMPLING) : [])];
  const awaitsGateway = !isSuspect && (await Promise.all(silentNeighbours(early[1]).map(isGateway))).includes(true);
  if (awaitsGateway) await sleep(source.clock, NEIGHBOUR_MS - INITIAL_SAMPLING.gapMs, source.options.signal);
  const [after, arp] = isSuspect || awaitsGateway ? await readEnd() : early;

  return {
    dnsError,
    silentNeighbours: silentNeighbours(arp),
    neighbours: neighbours(arp),
    stuckConnections: findStuckConnections(tables),
    losses: lossesIn(tables),
    checksumErrors: tcpCounter(after, 'InCsumErrors') - tcpCounter(before, 'InCsumErrors'),
  };
}

/** The kernel gives up on a neighbour after three seconds. Until then, one that is only slow looks the same. */
const NEIGHBOUR_MS = 3_000;

/**
 * True if segments were lost or had wrong checksums. On a sound link, a delayed ACK makes the kernel resend a segment as a tail loss probe
 * (RFC 8985). The peer then reports a duplicate (D-SACK), and such a probe does not count.
 */
function hasDamagedTraffic(before: string, after: string, explained: number): boolean {
  const rise = (counter: string): number => tcpCounter(after, counter) - tcpCounter(before, counter);
  const lost = rise('RetransSegs') - Math.min(rise('TCPLossProbes'), rise('TCPDSACKRecv'));
  return lost - explained > 1 || rise('InCsumErrors') > 0;
}

/** An estimate: a connection to a silent node resends one SYN for each sample that shows it. */
function resentToSilent(tables: readonly string[], { silentIps }: Source): number {
  return tables.flatMap((table) => findConnecting(table)).filter(({ peer }) => silentIps?.has(peer) === true).length;
}

/** True if a node, the VIP or an etcd member leaves a connection unanswered. No rule reads other peers, and every deleted pod is a silent one. */
function awaitsPeer(tables: readonly string[], { clusterIps, silentIps }: Source): boolean {
  return [...findStuckConnections(tables), ...findConnecting(tables.at(-1) ?? '')].some(
    ({ peer, port }) => silentIps?.has(peer) !== true && (clusterIps.has(peer) || port === ETCD_PEER_PORT),
  );
}

/** Without net/netstat, every retransmission counts as a loss. */
async function readCounters(source: Source): Promise<string> {
  return (await Promise.all([readProc(source, 'net/snmp'), readProc(source, 'net/netstat').catch(() => '')])).join('');
}

async function sample(source: Source, { count, gapMs }: typeof INITIAL_SAMPLING): Promise<readonly string[]> {
  const tables: string[] = [];
  const until = monotonic(source.clock) + 2 * count * gapMs;

  while (tables.length < count && monotonic(source.clock) < until) {
    if (tables.length > 0) await sleep(source.clock, gapMs, source.options.signal);
    // A node without IPv6 has no tcp6.
    tables.push(
      (await Promise.all([readProc(source, 'net/tcp'), readProc(source, 'net/tcp6').catch(() => '')])).join(''),
    );
  }

  return tables;
}

const SYSCTLS = [
  'net.ipv4.ip_forward',
  'net.bridge.bridge-nf-call-iptables',
  'net.netfilter.nf_conntrack_count',
  'net.netfilter.nf_conntrack_max',
];

/** Reads the sysctls that pod traffic depends on. A sysctl is omitted while its kernel module is not loaded. */
export async function readSysctls(source: NodeReading): Promise<Partial<NodeReadings>> {
  const entries = SYSCTLS.map(async (name) => {
    const value = Number.parseInt(await readProc(source, `sys/${name.replaceAll('.', '/')}`).catch(() => ''), 10);
    return Number.isNaN(value) ? [] : [[name, value] as const];
  });
  return { sysctls: Object.fromEntries((await Promise.all(entries)).flat()) };
}

async function readProc({ session, options }: NodeReading, path: string): Promise<string> {
  return new TextDecoder().decode(await session.readFile(`/proc/${path}`, options));
}
