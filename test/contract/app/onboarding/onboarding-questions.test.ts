/** The questions of `init --discover` and `add`, for machines as they are bought. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Prompts } from '../../../../src/cli/onboarding/prompts.ts';
import { EFI_SYSTEM, LINUX_FILESYSTEM } from '../../../../src/sim/machine/disk-content.ts';
import { disk, machine, site, usedPc } from '../../../support/onboarding-site.ts';

const INIT = 'init --discover --subnet 10.0.4.0/24';

type Turn = readonly [question: string, answer: string];

/** Gives each answer, in order, when its question appears, and presses Enter at all others. */
function person(...turns: Turn[]): Prompts & { readonly asked: readonly string[] } {
  const asked: string[] = [];
  const answerTo = (question: string): string | undefined => {
    if (asked.push(question) > 30) throw new Error(`the questions do not end: ${question}`);
    return turns[0] !== undefined && question.includes(turns[0][0]) ? turns.shift()?.[1] : undefined;
  };

  return {
    asked,
    text: async (question, proposal) => answerTo(question) ?? proposal,
    async select(question, options) {
      const answer = answerTo(question) ?? '';
      const chosen = options.find(([label]) => label.includes(answer));
      if (chosen === undefined) throw new Error(`${question} does not offer ${answer}`);
      return chosen[1];
    },
  };
}

test('Enter at every question takes three PCs with Windows, and apply still asks', async () => {
  const { ichor, file } = await site(usedPc(51), usedPc(52), usedPc(53));
  const user = person();

  const said = await ichor(INIT, 0, user);

  expect(user.asked.filter((question) => question.includes('erases Windows;'))).toHaveLength(3);
  expect(said).toContain('erases Windows from /dev/sda on cp-1, cp-2, cp-3.');
  expect(file()).toMatchObject({
    network: { vip: '10.0.4.10', cni: 'flannel' },
    nodes: { 'cp-3': { address: '10.0.4.53', install: { disk: { serial: 'S53' } } } },
  });

  await ichor('check --live --strict');
  expect(await ichor('apply --yes', 4)).toMatch(
    /cp-1 cp-2 cp-3 +Windows and all its files on .dev.sda[^]*needs your consent\n.*erase:cp-1.sda/,
  );
});

test('own addresses, Cilium, a second disk and a closed NTS port take thirteen questions, and the cluster comes up', async () => {
  const { ichor, file, simulation, boot } = await site(
    usedPc(51),
    usedPc(52),
    usedPc(53, disk('sdb', 8000, { rotational: true })),
  );
  for (const name of simulation.names)
    simulation.fault(name, { kind: 'time-server-silent', server: 'time.cloudflare.com:4460' });
  const user = person(['First static', '10.0.4.10'], ['CNI', 'Cilium']);

  await ichor(INIT, 0, user);
  const run = await ichor('apply --yes --confirm erase:cp-1/sda,erase:cp-2/sda,erase:cp-3/sda');

  expect(user.asked).toHaveLength(13);
  expect(user.asked[3]).toContain('/dev/sdb may hold data');
  expect(run).toMatch(/Cilium[^]*3 of 3 nodes Ready/i);
  expect(file()).toMatchObject({
    network: { vip: '10.0.4.9', cni: { cilium: { version: expect.any(String) } } },
    nodes: { 'cp-3': { address: '10.0.4.12', install: { disk: { serial: 'S53' } } } },
  });

  await boot(usedPc(54));
  const adding = person();
  expect(await ichor('add w-1', 0, adding)).toMatch(/\n\+ {2}w-1:\n\+ {4}role: worker\n[^]*Next: ichor apply$/);
  expect(adding.asked).toEqual([expect.stringContaining('erases Windows')]);
});

test.each([
  ['', 'Cluster name', 'My Lab', 'Use lower-case'],
  ['its name', 'Name', 'cp-1', 'Another node has this name'],
  ['its address', 'Static address', '10.0.4.53', 'is already in use'],
  ['its hardware', 'intel: Intel processor', 'intel, amd-gpo', 'Did you mean amd-gpu?'],
  ['its hardware', 'Hardware', 'nvidia-gb10', 'is for arm64'],
  ['', 'Gateway', '10.0.5.1', 'outside the subnet'],
  ['', 'Gateway', '10.0.4.52', 'address of cp-2'],
  ['', 'Name servers', '1.1.1.1, 9.9.9', 'not an IPv4 address'],
  ['', 'First static', '10.0.5.11', 'outside the subnet'],
  ['', 'First static', '10.0.4.49', '10.0.4.51 is the address of the machine that becomes cp-1'],
  ['', 'First static', '10.0.4.252', 'address of the gateway'],
  ['', 'First static', '10.0.4.0', 'network or broadcast'],
  ['', 'VIP', '10.0.4.255', 'network or broadcast'],
  ['', 'VIP', '10.0.4.53', 'becomes cp-3'],
])('a wrong answer is refused at once: %s %s %s', async (change, question, answer, problem) => {
  const { ichor } = await site(machine(51), machine(52), machine(53));
  const user = change === '' ? person([question, answer]) : person(['cp-2', change], [question, answer]);

  await ichor(`${INIT} --print`, 0, user);

  const at = user.asked.findIndex((one) => one.includes(problem));
  expect(user.asked.slice(at - 1, at + 1)).toEqual([
    expect.stringContaining(question),
    expect.stringContaining(question),
  ]);
});

test.each<[number, Turn, string]>([
  [4, ['cp-2', 'Skip'], 'cp-1 cp-2 cp-3'],
  [4, ['cp-1', 'worker'], 'cp-1 cp-2 cp-3 worker-1'],
  [3, ['cp-1', 'Skip'], 'cp-1 worker-1'],
  [1, ['cp-1', 'worker'], 'cp-1'],
])('%i machines and the answer %j give %s', async (count, turn, names) => {
  const { ichor, file } = await site(...Array.from({ length: count }, (_, index) => machine(51 + index)));

  await ichor(INIT, 0, person(turn));

  expect(Object.keys(file().nodes).join(' ')).toBe(names);
});

test('neither Enter nor --used-disks takes a USB drive, or a hard disk that looks empty in a used machine', async () => {
  const hardDisk = disk('sdb', 8000, { rotational: true });
  const used = (gib: number) => disk('sda', gib, { holds: { kind: 'linux' } });
  const { ichor, file } = await site(
    machine(51, { disks: [used(32), hardDisk] }),
    machine(52, { disks: [used(2), hardDisk] }),
    machine(53, { disks: [disk('sda', 64, { transport: 'usb' })] }),
  );

  expect(await ichor(`${INIT} --yes --machines 3 --used-disks`, 4)).toMatch(/disk: 10.0.4.52 [^]*10.0.4.53/);
  await ichor(INIT, 0, person());

  expect(Object.values(file().nodes)).toMatchObject([{ address: '10.0.4.51', install: { disk: { serial: 'S-sda' } } }]);
});

test.each([
  ['windows', undefined, 'S-sda'],
  ['windows', 'zfs', 'S-sda'],
  ['linux', 'mbr', undefined],
  [undefined, 'windows', 'S-sdb'],
  ['windows', 'linux', undefined],
  ['zfs', undefined, undefined],
  ['mbr', undefined, undefined],
  ['lvm', 'ceph', undefined],
] as const)('of two SSDs with %s and %s, Enter and --used-disks take %s', async (first, second, serial) => {
  const disks = [
    disk('sda', 512, first && { holds: { kind: first } }),
    disk('sdb', 128, second && { holds: { kind: second } }),
  ];
  const { ichor } = await site(machine(51, { disks }));

  for (const flags of ['', ' --used-disks', ' --used-disks --yes --machines 1']) {
    const said = await ichor(`${INIT} --print${flags}`, serial === undefined ? 4 : 0, person());
    expect(/serial: (\S+)/.exec(said)?.[1]).toBe(serial);
    expect(said).not.toContain('Another operating system');
  }
});

const APFS = '7c3457ef-0000-11aa-aa11-00306543ecac';

test.each([
  ['EFI', EFI_SYSTEM, LINUX_FILESYSTEM, 'zfs', 'S-sda'],
  ['EFI', EFI_SYSTEM, LINUX_FILESYSTEM, 'windows', undefined],
  ['', LINUX_FILESYSTEM, LINUX_FILESYSTEM, 'zfs', undefined],
  ['EFI System Partition', EFI_SYSTEM, APFS, 'mbr', undefined],
  ['EFI System Partition', EFI_SYSTEM, APFS, 'lvm', undefined],
] as const)(
  'with the FAT partition %j of type %s before %s, and a disk with %s, --used-disks takes %s',
  async (...[label, type, dataType, kind, serial]) => {
    const size = 2 ** 30;
    const partitions = [
      { index: 1, uuid: '1', offset: size, size, label, type, content: 'vfat' },
      { index: 2, uuid: '2', offset: 2 * size, size, label: 'data', type: dataType, content: '' },
    ];
    const { ichor } = await site(
      machine(51, { disks: [disk('sda', 512, { partitions }), disk('sdb', 128, { holds: { kind } })] }),
    );

    const said = await ichor(`${INIT} --print --used-disks --yes --machines 1`, serial === undefined ? 4 : 0);

    expect(/serial: (\S+)/.exec(said)?.[1]).toBe(serial);
  },
);

test.for<[string, readonly number[], string, readonly Turn[], readonly string[]]>([
  ['Enter', [256, 119], '', [], ['100GiB', '48GiB']],
  ['Enter, with a small disk', [256, 64], '', [], ['100GiB']],
  ['Enter, with a control plane without workloads', [119, 256, 256], ' --control-planes 1', [], ['100GiB']],
  ['No', [256], '', [['Create a data volume', 'No:']], []],
  ['--yes', [256], ' --yes --machines 1', [], []],
])('%s decides which install disks get a data volume', async ([, sizes, flags, turns, limits]) => {
  const { ichor } = await site(...sizes.map((gib, index) => machine(51 + index, { disks: [disk('sda', gib)] })));

  const said = await ichor(`${INIT} --print${flags}`, 0, person(...turns));

  expect(said.match(/(?<=maxSize: )\w+/g) ?? []).toEqual(limits);
  const withVolume = said.match(/class: (data-volume|common)/g)?.length ?? 0;
  expect(said.match(/local-path-provisioner/g) ?? []).toHaveLength(Math.min(limits.length, 1));
  expect(said.includes('local-path: { install: true, default: true }')).toBe(limits.length > 0);
  expect(said.match(/local-path: false/g) ?? []).toHaveLength(limits.length === 0 ? 0 : sizes.length - withVolume);
});

test('the recommended data volume fits the smallest disk that gets one, and gives a default class', async () => {
  const media = { talos: 'v1.14.7' };
  const { ichor, file } = await site(
    ...[100, 64].map((gib, index) => machine(51 + index, { disks: [disk('sda', gib)], media })),
  );
  await ichor(INIT, 0, person(['CNI', 'Cilium']));

  await ichor('check --live --strict');

  expect(await ichor('apply --yes --verbose')).toContain('u-local-path-provisioner is ready on /dev/sda');
  expect(await ichor('status --evidence')).toMatch(/StorageClass local-path: \S+, the default/);
  expect(file()).toMatchObject({ kubernetes: expect.stringMatching(/^v1\.36\./) });
  await ichor('plan');
});

const SPARE = disk('nvme0n1', 932, { transport: 'nvme', model: 'Red SN700' });

test('a second disk is offered by model and size, and gets the data volume', async () => {
  const media = { talos: 'v1.14.7' };
  const { ichor } = await site(machine(51, { disks: [disk('sda', 119), SPARE], media }), machine(52, { media }));
  const offer = 'will be overwritten: Red SN700 (1001 GB) of cp-1; other nodes use their install disk';

  const said = await ichor(INIT, 0, person(['Create a data volume', offer]));

  expect(said).toContain('The data volume overwrites /dev/nvme0n1 of cp-1.');
  await ichor('check --live --strict');
  const run = await ichor('apply --yes --verbose');
  expect(run).toContain('u-local-path-provisioner is ready on /dev/nvme0n1');
  expect(run).toContain('u-local-path-provisioner is ready on /dev/sda');
});

test.for<[string, number, string, readonly Turn[], string | undefined]>([
  ['Enter', 119, '', [], 'system'],
  ['Enter, with a small install disk', 64, '', [], undefined],
  ['--yes', 119, ' --yes --machines 1', [], undefined],
  ['the choice, with a small install disk', 64, '', [['Create a data volume', 'second disk']], '{ serial: S-nvme0n1 }'],
])('only a choice takes the second disk: %s', async ([, gib, flags, turns, place]) => {
  const { ichor } = await site(machine(51, { disks: [disk('sda', gib), SPARE] }));

  const said = await ichor(`${INIT} --print${flags}`, 0, person(...turns));

  expect(/local-path-provisioner: \{ disk: (\{.*?\}|\w+)/.exec(said)?.[1]).toBe(place);
});

test.for([
  ['has data', disk('sdb', 500, { holds: { kind: 'zfs' } })],
  ['is a USB drive', disk('sdb', 500, { transport: 'usb' })],
  ['is too small', disk('sdb', 8)],
] as const)('a second disk that %s is not offered', async ([, second]) => {
  const { ichor } = await site(machine(51, { disks: [disk('sda', 119), second] }));
  const user = person(...(second.holds === undefined ? [] : [['cp-1', '/dev/sda'] as const]));

  await ichor(`${INIT} --print`, 0, user);

  expect(user.asked.at(-2)).toContain('Create a data volume on the install disk of cp-1');
});

test('a bucket gets both kinds of backup, and its keys are stored encrypted', async () => {
  const { ichor, file, read } = await site(machine(51));
  const user = person(
    ['S3 bucket', '/mnt/nas'],
    ['S3 bucket', 's3://backups/home'],
    ['URL of the S3 server', 'http://10.0.4.2:8333'],
    ['Access key ID', 'key-of-the-nas'],
    ['Secret access key', ''],
    ['Secret access key', 'q7x2/k9v4+z'],
  );

  const said = await ichor(INIT, 0, user);

  expect(file()).toMatchObject({
    backup: { to: 's3://backups/home', every: '24h', s3: { secretAccessKey: { sops: 'keys.sops.yaml#s3-secret' } } },
    features: { 'volume-backup': { install: true } },
  });
  expect(said + read('keys.sops.yaml') + read('cluster.yaml')).not.toContain('q7x2');
  expect(await ichor('secrets decrypt keys.sops.yaml')).toContain('q7x2/k9v4+z');

  await ichor('check --strict');
  await ichor('apply --yes');
});

test('the YAML of the guide on volume backups can be pasted into the new file', async () => {
  const { ichor, folder, read } = await site(machine(51));
  await ichor(INIT, 0, person());
  const [backup, feature] = [...readFileSync('docs/guide/volume-backup.md', 'utf8').matchAll(/```yaml.*\n([^`]*)```/g)];

  const pasted = read('cluster.yaml').replace('features:\n', `features:\n${feature?.[1]?.replace('features:\n', '')}`);
  writeFileSync(join(folder, 'cluster.yaml'), `${pasted}${backup?.[1]}`);

  await ichor('check --strict');
  expect(await ichor('apply --yes')).toContain('volume-backup');
});

test('status warns of a cluster without any backup until it has one or accepts that, and exits with 0', async () => {
  const { ichor, edit } = await site(machine(51));
  const summary = async () => JSON.parse(await ichor('status --output json')).backups;
  await ichor(INIT, 0, person());
  await ichor('apply --yes');

  expect(await summary()).toEqual({ etcd: 'none', claims: 0, savedClaims: 0, isWarning: true, daily: 'taken' });
  for (const command of ['status', 'doctor']) expect(await ichor(command)).toContain('[no-backup]');

  edit((file) => Object.assign(file, { accept: [{ rule: 'no-backup', reason: 'Velero takes them' }] }));
  expect(await summary()).toMatchObject({ etcd: 'none', isWarning: false });
  await ichor('check --live --strict');

  edit((file) => Object.assign(file, { accept: undefined }));
  await ichor('backup');
  expect(await summary()).toMatchObject({ etcd: expect.any(Number), isWarning: false });
});

const RECIPIENT = 'age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p';

test.for([
  ['no rule for the bundle', `path_regex: ^apps/, age: ${RECIPIENT}`, 1, 'no creation rule'],
  ['a rule that leaves secrets readable', `encrypted_regex: ^data$, age: ${RECIPIENT}`, 4, 'in the clear'],
  ['a rule without a key', 'path_regex: yaml', 1, 'has no key'],
] as const)('a .sops.yaml with %s is refused before the first question', async ([, rule, code, problem]) => {
  const { ichor, folder } = await site(machine(51));
  writeFileSync(join(folder, '.sops.yaml'), `creation_rules: [{ ${rule} }]\n`);
  const user = person();

  expect(await ichor(INIT, code, user)).toContain(problem);
  expect(user.asked).toEqual([]);
  await ichor(`${INIT} --print`, 0, person());
});

test('a .sops.yaml with a fitting rule is used', async () => {
  const { ichor, folder, read } = await site(machine(51));
  writeFileSync(join(folder, '.sops.yaml'), `creation_rules: [{ age: ${RECIPIENT} }]\n`);

  await ichor(INIT, 0, person());

  expect(read('secrets.sops.yaml')).toContain(RECIPIENT);
});

test('a system that stays on another disk is named', async () => {
  const { ichor } = await site(usedPc(51, disk('sdb', 128)));

  expect(await ichor(INIT, 0, person(['cp-1', '/dev/sdb']))).toContain(
    'Another operating system remains on /dev/sda of cp-1',
  );
});

test('a new gateway that is unreachable is questioned, and the user can insist', async () => {
  const { ichor } = await site(machine(51));
  const typed: Turn = ['Gateway', '10.0.4.11'];
  const init = `${INIT} --print`;

  expect(await ichor(init, 0, person(typed))).toContain('gateway: 10.0.4.254');
  expect(await ichor(init, 0, person(typed, ['is unreachable', 'anyway']))).toContain('gateway: 10.0.4.11');
  expect(await ichor(`${init} --yes --machines 1 --gateway 10.0.4.11`)).toMatch(/warning: .*is unreachable/);
});

test.each([
  ['--first-address 10.0.4.21', '10.0.4.23'],
  ['--first-address 10.0.4.21 --vip 10.0.4.23', '10.0.4.24'],
  ['--vip 10.0.4.10', '10.0.4.56'],
])('after init %s, add proposes %s, but not to a script', async (flags, address) => {
  const { ichor, boot } = await site(machine(51), machine(52));
  await ichor(`${INIT} --yes --machines 2 ${flags}`);
  await boot(machine(56));

  expect(await ichor('add w-1 --dry-run', 0, person())).toContain(`address: ${address}`);
  expect(await ichor('add w-1 --dry-run --yes')).toContain('address: 10.0.4.56');
});
