import { expect, test } from 'vitest';
import { draftMachines, readMatchbox } from './matchbox.ts';

const PROFILE = {
  id: 'cp-1',
  boot: {
    kernel: '/assets/talos/1.11.5/amd64/vmlinuz',
    initrd: ['/assets/talos/1.11.5/amd64/initramfs.xz'],
    args: [
      'initrd=initramfs.xz',
      'init_on_alloc=1',
      'init_on_free=1',
      'slab_nomerge',
      'pti=on',
      'console=tty0',
      'console=ttyS0',
      'printk.devkmsg=on',
      'talos.platform=metal',
      'talos.config=http://10.0.4.2/assets/talos/1.11.5/cp-1.yaml?uuid=${uuid}',
    ],
  },
};

function folder(group: string, profile: object = PROFILE): Parameters<typeof readMatchbox>[0] {
  return [
    { file: 'groups/cp-1.json', text: group },
    { file: 'profiles/cp-1.json', text: JSON.stringify(profile) },
  ];
}

const GROUP = JSON.stringify({ id: 'cp-1', profile: 'cp-1', selector: { mac: '00-23-24-00-00-01' } });

test('a group becomes a machine with its kernel’s Talos version and its non-default kernel arguments', () => {
  const { machines, notes } = readMatchbox(folder(GROUP));

  expect(machines).toEqual([
    {
      id: 'cp-1',
      macs: ['00:23:24:00:00:01'],
      talos: 'v1.11.5',
      // The defaults of Talos 1.11 are omitted. Both consoles are kept, because setting a console replaces the default consoles.
      kernelArgs: ['init_on_free=1', 'console=tty0', 'console=ttyS0'],
      arch: 'amd64',
      server: 'http://10.0.4.2',
      configPath: 'assets/talos/1.11.5/cp-1.yaml',
    },
  ]);
  expect(notes.map(({ kind, place }) => `${kind} ${place}`)).toEqual([
    'check profiles/cp-1.json: boot.kernel',
    'changed profiles/cp-1.json: boot.args',
  ]);
});

test('comments in JSON are stripped, with a note on how matchbox treats them', () => {
  const commented = `{
  # the first control plane
  "id": "cp-1",
  "profile": "cp-1",  # Links to profile
  "selector": { "mac": "00:23:24:00:00:01" }  # its card
}`;
  const { machines, notes } = readMatchbox(folder(commented));

  expect(machines[0]?.macs).toEqual(['00:23:24:00:00:01']);
  expect(notes).toContainEqual(
    expect.objectContaining({
      kind: 'changed',
      place: 'groups/cp-1.json',
      reason: expect.stringContaining('default group'),
    }),
  );
});

test('the file name overrides a different id, and the mismatch is reported', () => {
  const { machines, notes } = readMatchbox(folder(GROUP.replace('"id":"cp-1"', '"id":"cp-1.1"')));

  expect(machines[0]?.id).toBe('cp-1');
  expect(notes).toContainEqual(expect.objectContaining({ place: 'groups/cp-1.json: id', what: '"cp-1.1"' }));
});

test.each([
  ['{"profile":"cp-1"}', 'groups/x.json', 'the default group'],
  ['{"profile":"cp-1","selector":{"os":"installed"}}', 'groups/x.json: selector.os', '"installed"'],
  ['{"profile":"nope","selector":{"mac":"00:23:24:00:00:02"}}', 'groups/x.json: profile', '"nope"'],
  ['{"profile":"cp-1","selector":{"mac":"zz"}}', 'groups/x.json: selector.mac', '"zz"'],
  [
    '{"profile":"cp-1","selector":{"mac":"00:23:24:00:00:02"},"metadata":{"ip":"1"}}',
    'groups/x.json: metadata.ip',
    '"1"',
  ],
  ['{', 'groups/x.json', 'the file'],
])('the group %s gets a note about data that is not imported, at %s', (text, place, what) => {
  const { notes } = readMatchbox([...folder(GROUP), { file: 'groups/x.json', text }]);

  expect(notes).toContainEqual(expect.objectContaining({ kind: 'lost', place, what }));
});

test('a folder without machines is rejected, and the error lists the supported selectors', () => {
  expect(() => readMatchbox([])).toThrow(/selects a machine by MAC, UUID or serial/);
});

test('without configs, the file is drafted from the machines and the guesses are reported', () => {
  const { text, notes } = draftMachines(readMatchbox(folder(GROUP)));

  expect(text).toContain('cp-1:');
  expect(text).toContain('mac: "00:23:24:00:00:01"');
  expect(text).toContain('talos: v1.11.5');
  expect(text).toContain('boot: { primary: pxe, server: http://10.0.4.2 }');
  expect(notes.at(-1)).toMatchObject({ kind: 'check' });
});

test('invalid JSON is reported without quoting the file, because arguments may contain secrets', () => {
  const broken = { file: 'groups/w-1.json', text: '{"metadata": {"token": abc123}}' };

  const { notes } = readMatchbox([...folder(GROUP), broken]);

  expect(notes.filter(({ place }) => place === broken.file)).toMatchObject([{ kind: 'lost', what: 'the file' }]);
  expect(JSON.stringify(notes)).not.toContain('abc');
});
