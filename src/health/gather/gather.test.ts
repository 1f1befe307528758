import { expect, test } from 'vitest';
import { toTroubledPod } from './kubernetes.ts';
import { notableLines, withTimestamps, withoutRecovered } from './log-lines.ts';
import { lossesIn, silentNeighbours, findStuckConnections, tcpCounter } from './proc-net.ts';
import { PODS } from '../../kubernetes/kinds/pods.ts';

test('connections with retransmits are read from both TCP tables', () => {
  const table = `sl local_address rem_address st tx_queue rx_queue tr tm->when retrnsmt
    0: 1500050A:A1B2 0B00050A:094C 02 00000001:00000000 01:00000064 00000002 0
    1: 1500050A:A1B3 0B00050A:192B 01 00000000:00000000 00:00000000 00000000 0
    2: 0000000000000000FFFF00000B00050A:192B 0000000000000000FFFF00001500050A:9C40 01 00000A00:00000000 01:00000064 0000000A 0`;

  expect(findStuckConnections([table])).toEqual([
    { local: '10.5.0.21', peer: '10.5.0.11', port: 2380, isOpen: false, unsentBytes: 1, retransmits: 2 },
    { local: '10.5.0.11', peer: '10.5.0.21', port: 40_000, isOpen: true, unsentBytes: 2560, retransmits: 10 },
  ]);
});

test.each([
  ['recovers repeatedly is lossy', '0/10 1/1 0/3 0/2 0/5 2/1', [3], 0],
  ['never recovers is stuck', '0/10 1/1 2/1 3/1', [], 1],
  ['recovers from an earlier fault is neither lossy nor stuck', '5/1 0/2 0/3 0/9', [], 0],
  ['shrinks its window while idle is neither lossy nor stuck', '0/40 0/10 0/4 0/20', [], 0],
])('a connection that %s', (_, states, setbacks, stuck) => {
  const tables = states
    .split(' ')
    .map((state) => state.split('/'))
    .map(
      ([retransmits, window]) =>
        `sl\n0: 1500050A:A1B2 0B00050A:094C 01 00000A00:00000000 01:00000064 ${retransmits} 0 0 7 2 0 20 4 1 ${window} -1`,
    );

  expect(lossesIn(tables).map((loss) => loss.setbacks)).toEqual(setbacks);
  expect(findStuckConnections(tables)).toHaveLength(stuck);
});

test('silent neighbours are read from the ARP table, and checksum errors from the TCP counters', () => {
  expect(silentNeighbours('IP address HW type Flags\n10.5.0.9 0x1 0x0\n10.5.0.1 0x1 0x2\n')).toEqual(['10.5.0.9']);
  expect(tcpCounter('Tcp: InErrs InCsumErrors\nTcp: 9 7\nUdp: InCsumErrors\nUdp: 3\n', 'InCsumErrors')).toBe(7);
});

test.each([
  '2026/06/01 12:00:00.123456 retrying error',
  '2026-06-01T12:00:00.633Z \u001b[31mERROR\u001b[0m controller failed',
  '{"level":"warn","ts":"2026-06-01T12:00:00.1Z"}',
  '{"ts":1780315200000.27,"err":"no"}',
  'kern: warning: [2026-06-01T12:00:00.5Z]: r8169',
])('the timestamp of the line %j is parsed, and the next line inherits it', (line) => {
  expect(notableLines('any', withTimestamps([line, 'more'])).map(({ at }) => new Date(at).toISOString())).toEqual(
    Array(2).fill('2026-06-01T12:00:00.000Z'),
  );
});

const waiting = (reason: string) => ({ phase: 'Pending', containerStatuses: [{ state: { waiting: { reason } } }] });
const killed = {
  lastState: { terminated: { reason: 'OOMKilled' } },
  state: { waiting: { reason: 'CrashLoopBackOff' } },
};

test.each([
  ['has just been created', 10, waiting('ContainerCreating'), undefined],
  ['has not started after ten minutes', 600, waiting('ContainerCreating'), 'ContainerCreating'],
  ['cannot pull its image', 10, waiting('ErrImagePull'), 'ErrImagePull'],
  ['has completed', 600, { phase: 'Succeeded' }, undefined],
  ['is ready', 600, { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] }, undefined],
  [
    'ran out of memory',
    600,
    { phase: 'Running', conditions: [{ status: 'False' }], containerStatuses: [killed] },
    'OOMKilled',
  ],
])('a pod that %s is judged by its age and status', (_what, seconds, status, reason) => {
  const metadata = { name: 'a', uid: '1', resourceVersion: '1', creationTimestamp: new Date(0).toISOString() };

  expect(
    toTroubledPod(PODS.parse({ apiVersion: 'v1', kind: 'Pod', metadata, status }), [], seconds * 1000)?.reason,
  ).toBe(reason);
});

test.each([
  ['has not restarted yet', ['failed'], 60_000, 1],
  ['has only just restarted', ['failed', 'starting'], 1_000, 1],
  ['has failed again', ['failed', 'starting', 'failed'], 60_000, 2],
  ['has recovered', ['failed', 'starting'], 60_000, 0],
])('the failures of a controller that %s are kept or dropped', (_, events, now, kept) => {
  const lines = events.map((event) => ({
    at: 0,
    text: `controller ${event} {"controller": "k8s.ManifestApplyController"}`,
  }));

  expect(withoutRecovered(lines, now).filter(({ text }) => text.includes('failed'))).toHaveLength(kept);
});
