import { describe, expect, it } from 'vitest';
import { findNetbootSymptoms, NETBOOT_SYMPTOMS } from '../../catalog/netboot-symptoms.ts';
import type { BootStep, Timeline } from '../boot/timeline.ts';
import { findClosedPorts, judgeNetboot, type NetbootEvidence } from './judge.ts';

const WELL: NetbootEvidence = {
  address: '10.0.4.2',
  http: 'http://10.0.4.2:8080',
  server: 'running',
  problems: [],
  remote: [],
  hasLocalNodes: true,
  timelines: new Map(),
  now: 600_000,
  isRoot: true,
  offers: [
    { address: '10.0.4.1', givesAddresses: true },
    { address: '10.0.4.2', givesAddresses: false, bootFile: 'snponly.efi' },
  ],
  taken: [],
  isContained: false,
  closed: [],
  fetched: [{ url: 'tftp://10.0.4.2/snponly.efi' }],
};

const wrong = (changes: Partial<NetbootEvidence>): readonly unknown[] =>
  judgeNetboot({ ...WELL, ...changes }).flatMap(({ state, message, symptom }) =>
    state === 'wrong' ? [[message, symptom]] : [],
  );

const sendsHere = (bootFile: string, biosFile = bootFile): Partial<NetbootEvidence> => ({
  offers: [{ address: '10.0.4.1', givesAddresses: true, bootFile, biosFile, nextServer: '10.0.4.2' }],
});

const unknown = (changes: Partial<NetbootEvidence>): readonly string[] =>
  judgeNetboot({ ...WELL, ...changes }).flatMap(({ state, message, hint = '' }) =>
    state === 'unknown' ? [`${message}. ${hint}`] : [],
  );

const reached = (step: BootStep, time = 0): Timeline => ({ steps: [{ step, time }] });

describe('the netboot doctor', () => {
  it('finds no problem in a healthy setup', () => {
    expect(judgeNetboot(WELL).map(({ state }) => state)).toEqual(Array.from({ length: 4 }, () => 'right'));
  });

  it('accepts a container that receives DHCP replies, and a boot server that leases addresses itself', () => {
    expect(wrong({ isContained: true })).toEqual([]);
    expect(wrong({ offers: [{ address: '10.0.4.2', givesAddresses: true }] })).toEqual([]);
  });

  it.each([
    ['undionly.kpxe'],
    ['/undionly.kpxe'],
    ['snponly.efi', 'undionly.kpxe'],
    ['http://10.0.4.2:8080/boot.ipxe'],
  ])('accepts a router that points machines to %s on this server', (file, biosFile?: string) =>
    expect(wrong(sendsHere(file, biosFile))).toEqual([]),
  );

  it('reports a remote network as unknown until one of its nodes gets through, and requires no local DHCP server for it', () => {
    const remote = [{ network: '192.168.40.0/24', nodes: ['cp-1', 'w-1'] }];
    const far = { remote, hasLocalNodes: false, isContained: true, offers: WELL.offers?.slice(1) ?? [] };

    expect(wrong(far)).toEqual([]);
    expect(unknown(far)).toEqual([
      expect.stringMatching(/^cp-1, w-1 are in 192\.168\.40\.0\/24.*DHCP relay to 10\.0\.4\.2/),
    ]);
    expect(unknown({ ...far, timelines: new Map([['w-1', reached('installed')]]) })).toEqual([]);
  });

  it('lists machines that are waiting or recently got stuck', () => {
    const timelines = new Map([
      ['00:23:24:00:00:99', reached('waits')],
      ['cp-1', reached('told-talos')],
      ['cp-2', reached('told-talos', -86_400_000)],
    ]);

    expect(unknown({ timelines })).toEqual([
      expect.stringContaining('00:23:24:00:00:99 is waiting'),
      expect.stringContaining('cp-1 has stopped: it was told to start Talos'),
    ]);
  });

  it('asks for root only if the user is not root', () => {
    const { closed: _, ...unread } = WELL;
    const hints = (isRoot: boolean) => judgeNetboot({ ...unread, isRoot }).flatMap(({ hint }) => hint ?? []);

    expect([hints(false), hints(true)]).toEqual([
      ['Reading the firewall rules requires root.'],
      [expect.stringContaining('nft')],
    ]);
  });

  it.each<[string, Partial<NetbootEvidence>, string, string | undefined]>([
    ['a missing DHCP server', { offers: [] }, 'No DHCP server assigns addresses', 'PXE-1'],
    [
      'another boot server',
      { offers: [{ address: '10.0.4.1', givesAddresses: true, bootFile: 'pxelinux.0' }] },
      '10.0.4.1 tells machines to boot pxelinux.0 from 10.0.4.1',
      'PXE-2',
    ],
    [
      'a wrong next-server',
      { offers: [{ address: '10.0.4.1', givesAddresses: true, bootFile: 'a.efi', nextServer: '10.0.4.9' }] },
      'to boot a.efi from 10.0.4.9',
      'PXE-4',
    ],
    [
      'a port that is taken',
      { server: 'none', taken: [{ name: 'UDP port 69', owner: 'dnsmasq (812)', isShared: false }] },
      'UDP port 69 is in use by dnsmasq (812)',
      undefined,
    ],
    [
      'an isolated container',
      { address: '172.17.0.2', isContained: true, offers: [] },
      'container has an isolated network',
      'PXE-1',
    ],
    ['a missing DHCP server from a container', { isContained: true, offers: [] }, 'No DHCP server', 'PXE-1'],
    ['a missing boot server', { server: 'none' }, 'No boot server runs', undefined],
    ['a problem that the server reports', { problems: ['cluster.yaml was not reloaded'] }, 'not reloaded', undefined],
    [
      'a DHCP server beside ours',
      { offers: ['10.0.4.1', '10.0.4.2'].map((address) => ({ address, givesAddresses: true })) },
      'two machines may get the same address',
      undefined,
    ],
    ['a router that offers a missing file', sendsHere('pxelinux.0'), 'which this server does not have', 'PXE-5'],
    ['a router that offers only a UEFI file', sendsHere('snponly.efi'), 'BIOS machines get the same offer', 'PXE-6'],
    [
      'a router that offers a URL with the wrong port',
      sendsHere('http://10.0.4.2/boot.ipxe'),
      'to boot http://10.0.4.2/',
      'PXE-4',
    ],
    ['a firewall', { closed: ['UDP 4011'] }, 'has no rule for UDP 4011', 'PXE-4'],
    [
      'a missing file',
      { fetched: [{ url: 'http://10.0.4.2:8080/a', problem: 'status 404' }] },
      'http://10.0.4.2:8080/a: status 404',
      'PXE-10',
    ],
  ])('detects %s', (_name, changes, message, symptom) => {
    expect(wrong(changes)).toEqual([[expect.stringContaining(message), symptom]]);
  });
});

it.each([
  ['chain input { type filter hook input priority filter; policy drop; udp dport { 67, 69 } accept }', ['UDP 4011']],
  ['chain input { type filter hook input priority filter; policy accept; }', []],
  ['-P INPUT DROP\n-A INPUT -p udp -m udp --dport 67:69 -j ACCEPT', ['UDP 4011']],
])('finds the ports that a default-deny firewall blocks: %s', (rules, closed) => {
  expect(findClosedPorts(rules, ['UDP 67', 'UDP 69', 'UDP 4011'])).toEqual(closed);
});

it.each([
  ['PXE-E53: No boot filename received', ['PXE-2']],
  ['pxe-7', ['PXE-7']],
  ['Kernel panic - not syncing: VFS: Unable to mount root fs on unknown-block(0,0)', ['PXE-14']],
  ['KSPP kernel parameter pti is required', ['PXE-18']],
  ['Realtek', ['PXE-20']],
  ['No bootable device.', ['PXE-19']],
  ['something else', []],
])('maps the screen message "%s" to %j', (words, ids) => {
  expect(findNetbootSymptoms(words).map(({ id }) => id)).toEqual(ids);
  expect(NETBOOT_SYMPTOMS).toHaveLength(20);
});
