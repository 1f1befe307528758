import { expect, test } from 'vitest';
import { readNode } from './node.ts';

const NODE = '0C00050A';
const POD = '0300F40A';
const STRANGER = '0909A8C0';
const DEAD = '0D00050A';

interface Kernel {
  /** The rise of each counter from one reading to the next. */
  readonly rises?: Readonly<Record<string, number>>;
  readonly socket?: string;
  readonly silent?: string;
  readonly lacks?: 'netstat' | 'routes';
}

const connecting = (peer: string, port = '192B'): string => `${peer}:${port} 02 00000001:00000000 01:0 00000000 0 0`;
const stuck = (peer: string): string => `${peer}:192B 01 000005F4:00000000 01:0 00000009 0 0`;

async function watch({ rises = {}, socket, silent, lacks }: Kernel) {
  const reads = new Map<string, number>();
  let now = 0;
  const counters = (group: string, names: readonly string[], nth: number): string =>
    `${group}: ${names.join(' ')}\n${group}: ${names.map((name) => 100 + nth * (rises[name] ?? 0)).join(' ')}\n`;
  const session = {
    time: async () => undefined,
    async listResources({ type }: { readonly type: string }) {
      if (lacks === 'routes' || !type.startsWith('Route')) throw new Error('no answer');
      return [{ metadata: {}, spec: { dst: '', gateway: '10.5.0.1' } }];
    },
    async readFile(path: string) {
      const name = path.replace('/proc/net/', '');
      const nth = reads.get(name) ?? 0;
      reads.set(name, nth + 1);
      const files: Readonly<Record<string, string>> = {
        snmp: counters('Tcp', ['RetransSegs', 'InCsumErrors'], nth),
        netstat: counters('TcpExt', ['TCPLossProbes', 'TCPDSACKRecv'], nth),
        tcp: `sl\n${socket === undefined ? '' : `0: 0B00050A:A1B2 ${socket}\n`}`,
        arp: `IP\n${silent === undefined ? '' : `${silent} 0x1 0x0\n`}`,
      };
      if (name === lacks || files[name] === undefined) throw new Error('no such file');

      return Buffer.from(files[name]);
    },
  };
  const setTimer = (ms: number, callback: () => void) => {
    now += ms;
    queueMicrotask(callback);
    return () => undefined;
  };
  const clock = { now: () => now, setTimer };
  const source = { session, clock, options: {}, mirrors: [], clusterIps: new Set(['10.5.0.12']), onUnread() {} };
  const readings = await readNode({ ...source, silentIps: new Set(['10.5.0.13']) } as never);

  return { readings, samples: reads.get('tcp'), arpReads: reads.get('arp') };
}

const probes = { RetransSegs: 5, TCPLossProbes: 5, TCPDSACKRecv: 5 };

test.each<[string, Kernel]>([
  ['nothing', {}],
  ['resent SYNs to a dead node', { socket: connecting(DEAD, '094C'), rises: { RetransSegs: 2 } }],
  ['probes that arrived as duplicates', { rises: probes }],
  ['a connection to a deleted pod', { socket: stuck(POD) }],
  ['a SYN to a host outside the cluster', { socket: connecting(STRANGER) }],
  ['a deleted pod in its ARP table', { silent: '10.244.0.3' }],
])('a node that shows %s is sampled only twice', async (_, kernel) => {
  expect(await watch(kernel)).toMatchObject({ samples: 2, arpReads: 1, readings: { losses: [] } });
});

test.each<[string, Kernel]>([
  ['retransmissions', { rises: { RetransSegs: 2 } }],
  ['probes that replaced lost segments', { rises: { ...probes, TCPDSACKRecv: 0 } }],
  ['duplicates after lost ACKs', { rises: { ...probes, TCPLossProbes: 0 } }],
  ['retransmissions of an unknown kind', { rises: probes, lacks: 'netstat' }],
  ['more losses than a dead node explains', { socket: connecting(DEAD), rises: { RetransSegs: 9 } }],
  ['a wrong checksum', { rises: { InCsumErrors: 1 } }],
  ['a stuck connection to a node', { socket: stuck(NODE) }],
  ['a SYN to a node', { socket: connecting(NODE) }],
  ["a SYN to an etcd member's former address", { socket: connecting(STRANGER, '094C') }],
])('a node that shows %s is sampled rapidly', async (_, kernel) => {
  expect(await watch(kernel)).toMatchObject({ samples: 32, arpReads: 2 });
});

test('wrong checksums are counted until the last sample', async () => {
  expect((await watch({ rises: { InCsumErrors: 2 } })).readings.checksumErrors).toBe(4);
});

test.each<[string, Kernel]>([
  ['the gateway', { silent: '10.5.0.1' }],
  ['a neighbour that may be the gateway', { silent: '10.5.0.9', lacks: 'routes' }],
])('%s gets time to answer ARP', async (_, kernel) => {
  expect(await watch(kernel)).toMatchObject({
    samples: 2,
    arpReads: 2,
    readings: { silentNeighbours: [kernel.silent] },
  });
});
