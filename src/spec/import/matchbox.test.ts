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

// @proves S4-15 S4-20
test('a group is a machine with the version of its kernel and the arguments that are its own', () => {
  const { machines, notes } = readMatchbox(folder(GROUP));

  expect(machines).toEqual([
    {
      id: 'cp-1',
      macs: ['00:23:24:00:00:01'],
      talos: 'v1.11.5',
      // Arguments that Talos 1.11 has by itself are left out; consoles replace each other, so that both are needed.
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

// @proves S4-16
test('comments, which are not JSON, are taken out and said, with what matchbox does about them', () => {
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

// @proves S4-17
test('an id that is not the file’s name is said: the name counts', () => {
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
])('of %s it lists what is not carried over: %s', (text, place, what) => {
  const { notes } = readMatchbox([...folder(GROUP), { file: 'groups/x.json', text }]);

  expect(notes).toContainEqual(expect.objectContaining({ kind: 'lost', place, what }));
});

test('a folder without a machine is refused with what to name', () => {
  expect(() => readMatchbox([])).toThrow(/selects a machine by MAC, UUID or serial/);
});

test('without configs the machines alone make a file, with what is guessed said', () => {
  const { text, notes } = draftMachines(readMatchbox(folder(GROUP)));

  expect(text).toContain('cp-1:');
  expect(text).toContain('mac: "00:23:24:00:00:01"');
  expect(text).toContain('talos: v1.11.5');
  expect(text).toContain('boot: { primary: pxe, server: http://10.0.4.2 }');
  expect(notes.at(-1)).toMatchObject({ kind: 'check' });
});

test('a file that is not JSON is named without a word of it: arguments may hold secrets', () => {
  const broken = { file: 'groups/w-1.json', text: '{"metadata": {"token": abc123}}' };

  const { notes } = readMatchbox([...folder(GROUP), broken]);

  expect(notes.filter(({ place }) => place === broken.file)).toMatchObject([{ kind: 'lost', what: 'the file' }]);
  expect(JSON.stringify(notes)).not.toContain('abc');
});
