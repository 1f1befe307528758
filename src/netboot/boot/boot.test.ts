import { beforeEach, describe, expect, it } from 'vitest';
import { runIpxe } from '../../sim/firmware/ipxe.ts';
import { createMemoryJournal } from '../../../test/support/memory-store.ts';
import type { BootTarget } from '../boot-target.ts';
import type { BootClient } from '../dhcp/client.ts';
import { firmwareOf } from '../firmware.ts';
import { createBootDecider, type BootDecider, type BootDeciderOptions } from './decider.ts';
import { createBootDirectory, type BootNode } from './directory.ts';
import { openDiskStateStore } from './disk-state.ts';

const MINUTE = 60_000;
const SERVER = 'http://10.0.4.2:8080';

function target(node: string, isSigned = false): BootTarget {
  return {
    node,
    macs: [],
    usesHttpBoot: false,
    image: {
      id: 'talos',
      title: 'Talos v1.13.9',
      talos: 'v1.13.9',
      schematicId: 'a',
      arch: 'amd64',
      files: isSigned ? { kind: 'uki', uki: 'assets/uki.efi' } : { kind: 'kernel', kernel: 'k', initramfs: 'i' },
      args: ['talos.platform=metal'],
    },
  };
}

const NODES: readonly BootNode[] = [
  { name: 'cp-1', macs: ['00:23:24:00:00:01'], serial: 'SN-1', target: target('cp-1') },
  { name: 'w-1', macs: [], uuid: '4c4c4544-0042-3510-8052-b4c04f500001', target: target('w-1') },
  { name: 'w-2', macs: [], serial: 'SN-2', target: target('w-2') },
  { name: 'diskless', macs: ['00:23:24:00:00:05'], isPersistent: true, target: target('diskless') },
  { name: 'safe', macs: ['00:23:24:00:00:04'], target: target('safe', true) },
];

function client(changes: Partial<BootClient> = {}): BootClient {
  const firmware = firmwareOf(7);
  if (firmware === undefined) throw new Error('no firmware 7');
  return { mac: '00:23:24:00:00:01', firmware, protocol: 'pxe', ...changes };
}

let now: number;
let installed: Set<string>;
let wiped: Set<string>;
beforeEach(() => {
  now = 0;
  installed = new Set();
  wiped = new Set();
});

function desk(changes: Partial<BootDeciderOptions> = {}): BootDecider {
  return createBootDecider({
    directory: () => createBootDirectory(NODES, 'cluster.yaml'),
    diskOf: (name) => (installed.has(name) ? 'installed' : wiped.has(name) ? 'wipe' : 'from-network'),
    diskTarget: (node) => node.target,
    deferredTarget: () => undefined,
    configArguments: () => [],
    hasFile: () => true,
    unknown: 'hold',
    server: SERVER,
    now: () => now,
    ...changes,
  });
}

describe('a machine is identified', () => {
  it.each([
    ['its MAC, ignoring case', { mac: '00:23:24:00:00:01' }, 'cp-1'],
    ['a NIC other than its boot NIC', { mac: '02:00:00:00:00:01', otherMacs: ['00:23:24:00:00:01'] }, 'cp-1'],
    ['its UUID', { mac: '02:00:00:00:00:01', uuid: '4C4C4544-0042-3510-8052-B4C04F500001' }, 'w-1'],
    ['its serial number', { mac: '02:00:00:00:00:01', serial: 'SN-2' }, 'w-2'],
  ])('by %s', (_name, machine, node) => {
    expect(createBootDirectory(NODES, 'cluster.yaml').find(machine)).toMatchObject({
      kind: 'node',
      node: { name: node },
    });
  });

  it('unless its other NICs belong to different nodes', () => {
    const mixed = { mac: '02:00:00:00:00:01', otherMacs: ['00:23:24:00:00:01', '00:23:24:00:00:04'] };

    expect(createBootDirectory(NODES, 'cluster.yaml').find(mixed)).toEqual({
      kind: 'unknown',
      why: 'it has NICs of both cp-1 and safe',
    });
  });

  it('unless another identifier in the cluster file contradicts the match', () => {
    const moved = { mac: '00:23:24:00:00:01', serial: 'SN-9' };

    expect(createBootDirectory(NODES, 'cluster.yaml').find(moved)).toEqual({
      kind: 'unknown',
      why: 'it matches cp-1, but its serial number is SN-9, and the cluster file says SN-1',
    });
  });
});

describe('the boot decider', () => {
  it('gives the same answer over DHCP and in the script', () => {
    expect(desk().planFor(client())).toEqual({ kind: 'script', why: 'it is cp-1' });
    expect(desk().scriptFor({ mac: '00:23:24:00:00:01' })).toMatchObject({ gives: 'talos', node: 'cp-1' });

    installed.add('cp-1');

    expect(desk().planFor(client())).toEqual({ kind: 'disk', why: 'cp-1 is installed' });
    expect(desk().scriptFor({ mac: '00:23:24:00:00:01' })).toMatchObject({ gives: 'disk', node: 'cp-1' });
  });

  it('gives the config URL only to armed nodes', () => {
    const armed = desk({
      configArguments: (node) => (node === 'w-1' ? ['talos.config=https://10.0.4.2:8443/config'] : []),
    });

    expect(armed.scriptFor({ uuid: '4c4c4544-0042-3510-8052-b4c04f500001' }).text).toContain(' talos.config=https://');
    expect(armed.scriptFor({ mac: '00:23:24:00:00:01' }).text).not.toContain('talos.config=');
  });

  it('serves the installed image, and never a config, to a node that always netboots', () => {
    const mac = '00:23:24:00:00:05';
    const talos = {
      ...target('diskless').image,
      talos: 'v1.13.8',
      files: { kind: 'kernel', kernel: 'old', initramfs: 'i' },
    } as const;
    let isHere = true;
    const served = desk({
      diskTarget: (node) => (isHere ? { ...node.target, image: talos } : undefined),
      configArguments: () => ['talos.config=https://10.0.4.2:8443/config'],
      profileFor: () => ({ group: 'g', kernel: '/assets/k', initrd: [], args: [] }),
    });
    installed.add('diskless');

    expect(served.planFor(client({ mac }))).toEqual({ kind: 'script', why: 'diskless has v1.13.8 on its disk' });
    expect(served.scriptFor({ mac })).toMatchObject({ gives: 'talos', node: 'diskless' });
    expect(served.scriptFor({ mac }).text).toContain(
      `kernel ${SERVER}/old initrd=initramfs.xz talos.platform=metal ||`,
    );

    isHere = false;
    expect(served.scriptFor({ mac })).toMatchObject({
      gives: 'hold',
      why: expect.stringContaining('not downloaded yet'),
    });
  });

  it('serves a wipe script without a config URL to a node that is being reinstalled', () => {
    wiped.add('cp-1');
    const script = desk({ configArguments: () => ['talos.config=https://10.0.4.2:8443/config'] }).scriptFor({
      mac: '00:23:24:00:00:01',
    });

    expect(script).toMatchObject({ gives: 'wipe', node: 'cp-1' });
    expect(script.text).toContain(' talos.experimental.wipe=system');
    expect(script.text).not.toContain('talos.config=');
  });

  it("boots a matchbox profile, and adds the config server's URL for armed nodes", () => {
    const profile = { group: 'g', kernel: '/assets/k', initrd: ['/assets/i'], args: ['a=1'] };
    const served = desk({
      profileFor: (labels) => (labels.get('mac') === 'x' ? profile : undefined),
      configArguments: () => ['talos.config=https://10.0.4.2:8443/config'],
    });
    const node = served.scriptFor({ mac: '00:23:24:00:00:01' }, new Map([['mac', 'x']]));
    const stranger = served.scriptFor({ mac: '02:00:00:00:00:99' }, new Map([['mac', 'x']]));

    expect(node.text).toContain('kernel /assets/k a=1 talos.config=https://10.0.4.2:8443/config ||');
    expect(stranger).toMatchObject({ gives: 'talos', why: 'it matches groups/g.json in the matchbox directory' });
    expect(stranger.text).not.toContain('talos.config');

    installed.add('cp-1');
    expect(served.scriptFor({ mac: '00:23:24:00:00:01' }, new Map([['mac', 'x']])).gives).toBe('disk');
  });

  it("needs a matchbox node's own image only for a wipe, or after its profile is removed", () => {
    const mac = '00:23:24:00:00:01';
    const nodes = NODES.map((node) => ({ ...node, isDeferred: true }));
    let fetched: BootTarget | undefined;
    const served = desk({
      directory: () => createBootDirectory(nodes, 'cluster.yaml'),
      deferredTarget: () => fetched,
      profileFor: (labels) =>
        labels.get('mac') === mac ? { group: 'g', kernel: '/assets/k', initrd: [], args: [] } : undefined,
    });
    const byOtherCard = () => served.scriptFor({ mac: '02:00:00:00:00:01', otherMacs: [mac] });

    expect(byOtherCard().text).toContain('kernel /assets/k');
    expect(served.scriptFor({ mac })).toMatchObject({ gives: 'hold', why: 'the image of cp-1 is not downloaded yet' });
    wiped.add('cp-1');
    expect(byOtherCard().gives).toBe('hold');

    fetched = target('cp-1');
    expect(byOtherCard().gives).toBe('wipe');
  });

  it('serves the signed image directly to Secure Boot firmware', () => {
    expect(desk().planFor(client({ mac: '00:23:24:00:00:04' }))).toMatchObject({
      kind: 'image',
      path: 'assets/uki.efi',
    });
  });

  it('does not offer a missing iPXE binary, but still serves a NIC with iPXE in its ROM', () => {
    const bare = desk({ hasFile: () => false });

    expect(bare.planFor(client())).toEqual({
      kind: 'ignore',
      why: 'it is cp-1, but iPXE for UEFI (snponly.efi) is missing',
    });
    expect(bare.planFor(client({ ipxe: { hasHttp: true } }))).toMatchObject({ kind: 'script' });
  });

  it('holds an unknown machine for ten minutes, or ignores it if configured to', () => {
    const stranger = { mac: '02:00:00:00:00:99' };
    const asked = desk();

    expect(asked.scriptFor(stranger).gives).toBe('hold');
    now = 9 * MINUTE;
    expect(asked.scriptFor(stranger).gives).toBe('hold');

    now = 10 * MINUTE;
    expect(asked.scriptFor(stranger).gives).toBe('disk');
    expect(desk({ unknown: 'ignore' }).planFor(client(stranger))).toMatchObject({ kind: 'ignore' });
    expect(desk({ unknown: 'ignore' }).scriptFor(stranger).gives).toBe('disk');
  });

  it("chains from the first script to each machine's own, using commands that old iPXE supports", async () => {
    const scripts = desk();
    const fetch = async (url: string): Promise<Response> => {
      const { pathname, searchParams } = new URL(url);
      if (pathname !== '/ipxe') return new Response(pathname === '/boot.ipxe' ? scripts.leadScript() : 'binary');
      return new Response(scripts.scriptFor({ mac: searchParams.get('mac')?.replaceAll('-', ':') ?? '' }).text);
    };
    const start = (mac: string) => runIpxe(`${SERVER}/boot.ipxe`, { settings: { 'netX/mac': mac }, fetch });

    expect(await start('00:23:24:00:00:01')).toMatchObject({ kind: 'boot', kernel: `${SERVER}/k` });
    installed.add('cp-1');
    expect(await start('00:23:24:00:00:01')).toMatchObject({ kind: 'local' });
  });
});

describe('the disk state store', () => {
  it('survives a server restart, but starts empty for a recreated cluster', async () => {
    const journal = createMemoryJournal();
    const open = (id: string) => openDiskStateStore({ journal, cluster: { name: 'lab', id }, now: () => 0 });
    const first = await open('one');
    await first.set('cp-1', 'installed');
    await first.set('w-1', 'installed');
    await first.set('w-1', 'from-network');

    const second = await open('one');
    const other = await open('two');

    expect(['cp-1', 'w-1'].map(second.stateOf)).toEqual(['installed', 'from-network']);
    expect(other.stateOf('cp-1')).toBe('from-network');
    await first.set('w-1', 'wipe');
    await second.refresh();
    expect(second.stateOf('w-1')).toBe('wipe');

    await first.setStart('w-1', '10.0.4.61');
    await first.setImages('cp-1', { current: { talos: 'v1.13.9', schematic: 'a' } });
    await second.refresh();
    expect(second.starts()).toEqual(new Map([['w-1', { address: '10.0.4.61', time: 0 }]]));
    expect(second.imagesOf('cp-1')?.current.talos).toBe('v1.13.9');
    expect(second.stateOf('cp-1')).toBe('installed');
  });

  it('keeps a boot order until the machine has booted', async () => {
    const journal = createMemoryJournal();
    const open = () => openDiskStateStore({ journal, cluster: { name: 'lab', id: 'one' }, now: () => 0 });
    const first = await open();
    await first.set('w-1', 'from-network');
    const isOrderedAtFirst = first.isOrdered('w-1');

    await first.order('w-1', 'from-network');
    const second = await open();
    const isOrdered = second.isOrdered('w-1');
    await second.setStart('w-1', '10.0.4.61');

    expect([isOrderedAtFirst, isOrdered, second.isOrdered('w-1')]).toEqual([false, true, false]);
    expect(second.stateOf('w-1')).toBe('from-network');
  });
});
