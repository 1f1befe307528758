import { describe, expect, it } from 'vitest';
import { createMemoryJournal } from '../../../test/support/memory-store.ts';
import type { NetbootFact } from './event.ts';
import { openTimelines, readTimelines } from './timeline-journal.ts';
import { stuckMachine, type Timelines } from './timeline.ts';

const MAC = '00:23:24:00:00:01';
const CP_1 = { node: 'cp-1', mac: MAC, address: '10.0.4.61' };

const asked = (firmware: string, subject: object = CP_1): NetbootFact => ({
  kind: 'asked',
  port: 67,
  why: '',
  file: 'snponly.efi',
  firmware,
  ...subject,
});
const fetched = (file: string): NetbootFact => ({ kind: 'fetched', ...CP_1, file, sizeBytes: 1, ms: 1 });
const script = (gives: 'talos' | 'hold', subject: object = CP_1): NetbootFact => ({
  kind: 'script',
  gives,
  why: '',
  machine: { mac: MAC, maker: 'QEMU' },
  ...subject,
});

/** Records the events one second apart, and returns the timelines. */
async function follow(facts: readonly NetbootFact[], journal = createMemoryJournal(), from = 0): Promise<Timelines> {
  const timelines = await openTimelines(journal, 'lab');
  for (const [index, fact] of facts.entries()) await timelines.take({ v: 1, time: from + index * 1_000, ...fact });
  return timelines.timelines();
}

const steps = (timelines: Timelines, key: string): readonly string[] | undefined =>
  timelines.get(key)?.steps.map(({ step }) => step);

const BOOT = [
  asked('UEFI'),
  fetched('snponly.efi'),
  asked('iPXE on UEFI'),
  script('talos'),
  fetched('/assets/a/vmlinuz'),
  fetched('/assets/a/initramfs.xz'),
  { kind: 'stage', ...CP_1, stage: 'maintenance' },
] as const satisfies readonly NetbootFact[];

describe('a boot timeline', () => {
  it.each([
    [4, undefined],
    [5, 'has-kernel'],
    [6, undefined],
  ])('of a server without secrets stalls only where a request must follow: %i events, %s', async (count, step) => {
    const journal = createMemoryJournal();
    const timelines = await openTimelines(journal, 'lab', true);
    for (const fact of BOOT.slice(0, count)) await timelines.take({ v: 1, time: 0, ...fact });

    const stored = [...(await readTimelines(journal, 'lab')).values()];

    expect(stored.map((one) => stuckMachine(one, 600_000)?.step)).toEqual([step]);
  });

  it('runs from the first packet to Talos, and restarts at the next boot', async () => {
    const journal = createMemoryJournal();
    const first = await follow(BOOT, journal);

    expect(steps(first, 'cp-1')).toEqual([
      'asked',
      'has-ipxe',
      'asked',
      'told-talos',
      'has-kernel',
      'has-image',
      'maintenance',
    ]);
    expect(await readTimelines(journal, 'lab')).toEqual(first);
    expect(steps(await follow([asked('UEFI')], journal, 600_000), 'cp-1')).toEqual(['asked']);
  });

  it('continues under the node name once a waiting machine is added to the cluster file', async () => {
    const unknown = { mac: MAC };
    const timelines = await follow([asked('BIOS', unknown), script('hold', unknown), script('talos')]);

    expect([...timelines.keys()]).toEqual(['cp-1']);
    expect(steps(timelines, 'cp-1')).toEqual(['asked', 'waits', 'told-talos']);
    expect(timelines.get('cp-1')).toMatchObject({ maker: 'QEMU' });
  });

  it.each([
    [1, 'asked', 'PXE-4'],
    [2, 'has-ipxe', 'PXE-9'],
    [4, 'told-talos', 'PXE-10'],
    [6, 'has-image', 'PXE-14'],
    [7, undefined, undefined],
  ])('that ends after %i events is stuck at %s', async (count, step, symptom) => {
    const timeline = (await follow(BOOT.slice(0, count))).get('cp-1');
    if (timeline === undefined) throw new Error('no timeline');

    expect(stuckMachine(timeline, 10_000)).toBeUndefined();
    const stuck = stuckMachine(timeline, 600_000);
    expect([stuck?.step, stuck?.symptom]).toEqual([step, symptom]);
  });

  const address = { kind: 'address', ...CP_1, by: '10.0.4.1' } as const;
  const ignored = { kind: 'asked', ...CP_1, port: 67, why: '', firmware: 'UEFI' } as const;

  it.each<[string, readonly NetbootFact[]]>([
    ['is sent to its disk by PXE', [{ ...ignored, file: '' }, address]],
    ['is sent to its disk by HTTP boot', [{ ...ignored, file: 'http://10.0.4.2:8080/boot-from-disk.efi' }, address]],
    ['is ignored', [ignored, address]],
    ['renews its lease', [address]],
    ['leases an address once Talos runs', [...BOOT, address]],
    ['is unknown until iPXE lists its NICs', [...BOOT, asked('UEFI', { mac: MAC }), ...BOOT.slice(3)]],
  ])('is not stuck if the machine %s', async (_name, facts) => {
    const timelines = await follow(facts);

    expect([...timelines.values()].flatMap((one) => stuckMachine(one, 600_000) ?? [])).toEqual([]);
    expect(timelines.has(MAC)).toBe(false);
  });

  it('is kept for at most 256 unknown machines, so that fake machines cannot exhaust memory', async () => {
    const made = Array.from({ length: 300 }, (_, index) =>
      asked('BIOS', { mac: `02:00:00:00:${(index >> 8).toString(16)}:${(index & 255).toString(16)}` }),
    );

    expect((await follow(made)).size).toBe(256);
  });
});
