import { describe, expect, it } from 'vitest';
import { runIpxe, type IpxeMachine, type IpxeOutcome } from '../../sim/firmware/ipxe.ts';
import type { BootTarget } from '../boot-target.ts';
import { holdScript, leadScript, identifyScript, machineScript, profileScript } from './script.ts';

const SERVER = 'http://10.0.4.2:8080';
const SECOND = 'http://10.0.4.3:8080';
const MAC = '00:23:24:00:00:01';
const OTHER = '00:23:24:00:00:02';
const TARGET: BootTarget = {
  node: 'cp-1',
  macs: [MAC],
  usesHttpBoot: false,
  image: {
    id: 'talos',
    title: 'Talos',
    talos: 'v1.13.9',
    schematicId: 'a',
    arch: 'amd64',
    files: { kind: 'kernel', kernel: 'k', initramfs: 'i' },
    args: [],
  },
};

/** Returns the script that a server has at a path, or undefined if the path is a binary. */
type Scripts = (path: string, origin: string) => string | undefined;

const served =
  (own: (origin: string) => string): Scripts =>
  (path, origin) =>
    path === '/ipxe' ? own(origin) : path.endsWith('/boot.ipxe') ? identifyScript(origin) : undefined;

const exported: Scripts = (path, origin) => {
  if (path === '/ipxe/boot.ipxe') return leadScript(origin);
  if (path === '/ipxe/00-23-24-00-00-01.ipxe') return machineScript(TARGET, origin);
  if (path.endsWith('.ipxe')) throw new Error('no such file');
  return undefined;
};

const profile = (origin: string) => ({ group: 'g', kernel: `${origin}/k`, initrd: [`${origin}/i`], args: [] });
const live = served((origin) => machineScript(TARGET, origin));

interface Outage extends Partial<IpxeMachine> {
  /** The server goes down at the first request for this path. */
  readonly at?: string;
  readonly forMs?: number;
}

function start(scripts: Scripts, { at, forMs = Infinity, ...machine }: Outage): Promise<IpxeOutcome> {
  let now = 0;
  let backAt: number | undefined;

  return runIpxe(`${SERVER}/ipxe/boot.ipxe`, {
    settings: { 'netX/mac': MAC },
    wait: async (ms) => void (now += ms),
    async fetch(url) {
      const { origin, pathname } = new URL(url);
      if (pathname === at) backAt ??= now + forMs;
      if (origin === SERVER && now < (backAt ?? 0)) throw new Error('connection reset');
      return new Response(scripts(pathname, origin) ?? 'binary');
    },
    ...machine,
  });
}

describe.each([
  ['the script', live, '/ipxe'],
  ['the kernel', live, '/k'],
  ['the initramfs', live, '/i'],
  ['the kernel of a matchbox profile', served((origin) => profileScript(profile(origin), [], origin)), '/k'],
  ['the kernel of an exported script', exported, '/k'],
] as const)('an interrupted download of %s', (_name, scripts, at) => {
  it('is tried again until the server is back', async () => {
    expect(await start(scripts, { at, forMs: 150_000 })).toMatchObject({ kind: 'boot', kernel: `${SERVER}/k` });
  });

  it('fails over to a second server that DHCP offers', async () => {
    const configure = async () => ({ 'proxydhcp/filename': `${SECOND}/ipxe/boot.ipxe` });

    expect(await start(scripts, { at, configure })).toMatchObject({ kind: 'boot', kernel: `${SECOND}/k` });
  });

  it('falls back to a disk boot if the server stays down', async () => {
    expect(await start(scripts, { at })).toMatchObject({ kind: 'local' });
  });
});

it('a held machine keeps waiting during a server restart', async () => {
  const answers = [holdScript('it is not in the file', SERVER), machineScript(TARGET, SERVER)];

  const outcome = await start(
    served(() => answers.shift() ?? ''),
    { at: '/boot.ipxe', forMs: 30_000 },
  );

  expect(outcome.kind).toBe('boot');
});

it('a machine falls back to its disk if a file stays missing, even though every script is served', async () => {
  const missing: Scripts = (path, origin) => {
    if (path === '/i') throw new Error('no such file');
    return live(path, origin);
  };

  expect(await start(missing, {})).toMatchObject({ kind: 'local' });
});

it('exported scripts identify a machine by a NIC other than its boot NIC', async () => {
  const settings = { 'netX/mac': OTHER, 'net0/mac': OTHER, 'net1/mac': MAC };

  expect(await start(exported, { settings })).toMatchObject({ kind: 'boot' });
});
