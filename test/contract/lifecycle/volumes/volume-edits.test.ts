/** No edit of a volume takes the data from under a claim unannounced, neither at once nor at the next boot. */
import { describe, expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { convergeUnattended } from '../../../../src/lifecycle/apply/converge-operation.ts';
import type { Plan } from '../../../../src/lifecycle/core/plan/plan.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { visibleFiles } from '../../../../src/sim/machine/written-files.ts';
import {
  activeText,
  operatorWorld,
  volumesOn,
  type OperatorWorld,
  type WorldOptions,
} from '../../../support/example-world.ts';
import { objectsWithData } from '../../../support/pods-with-data.ts';
import { saveWorld } from '../../../support/saved-world.ts';

const FILE = '/var/mnt/data/pvc/kept';
const DISKS = [
  { name: 'sda', sizeBytes: 64 * 2 ** 30, transport: 'ata' },
  { name: 'nvme0n1', sizeBytes: 10 * 2 ** 30, transport: 'nvme', serial: 'N1' },
  { name: 'nvme1n1', sizeBytes: 10 * 2 ** 30, transport: 'nvme', serial: 'N2' },
  { name: 'nvme2n1', sizeBytes: 10 * 2 ** 30, transport: 'nvme', serial: 'N3' },
] as const;

const document = (kind: string, fields: string, name = 'data'): string =>
  `---\napiVersion: v1alpha1\nkind: ${kind}VolumeConfig\nname: ${name}\n${fields}\n`;
const on = (serial: string, size = 'minSize: 6GiB, maxSize: 6GiB'): string =>
  `provisioning: {diskSelector: {match: 'disk.serial == "${serial}"'}, ${size}}`;
const existing = (label: string): string =>
  document('Existing', `discovery: {volumeSelector: {match: 'volume.partition_label == "${label}"'}}`);

const FORMS = {
  directory: document('User', 'volumeType: directory'),
  partition: document('User', on('N1')),
  encrypted: document('User', `${on('N1')}\nencryption: {provider: luks2, keys: [{slot: 0, nodeID: {}}]}`),
  disk: document('User', `volumeType: disk\n${on('N1', '')}`),
  existing: existing('u-spare'),
};
type Form = keyof typeof FORMS;
const NAMES = Object.keys(FORMS) as Form[];
const idOf = (form: Form): string => (form === 'existing' ? 'e-data' : 'u-data');
const ERASE = ['erase:cp-1/u-data'];

function worldWith(documents: string, options: WorldOptions = {}): Promise<OperatorWorld> {
  return operatorWorld(
    { controlPlanes: 1, talos: 'v1.13.9' },
    { machine: (made) => ({ ...made, disks: DISKS }), edit: (config) => config + documents, ...options },
  );
}

async function applied(documents: string, options: WorldOptions = {}): Promise<OperatorWorld> {
  const world = await worldWith(documents, options);
  const result = await world.apply();
  expect(result.exit, result.message).toBe(0);
  return world;
}

/** A node with a claim, and a partition for the existing volume to find. */
const base = once(async () => {
  const world = await applied('', { inside: await applied(document('User', on('N2', 'maxSize: 1GiB'), 'spare')) });
  const path = '/api/v1/persistentvolumes/pinned';
  const volume = objectsWithData('cp-1')[path];
  world.put(path, { ...volume, spec: { ...volume.spec, local: { path: '/var/mnt/data/pvc' } } });
  return saveWorld(world);
});

const saved = new Map<Form, ReturnType<typeof saveWorld>>();

async function withFile(form: Form): Promise<OperatorWorld> {
  const restore = saved.get(form) ?? saveWorld(await applied(FORMS[form], { inside: (await base())() }));
  saved.set(form, restore);
  const world = await worldWith(FORMS[form], { inside: restore() });
  world.simulation.fault('cp-1', { kind: 'file', path: FILE });
  return world;
}

const hasFile = ({ simulation }: OperatorWorld): boolean =>
  visibleFiles(simulation.view('cp-1').machine).includes(FILE);
const rulesOf = ({ findings }: Plan): readonly string[] => findings.map(({ rule }) => rule);
const namesClaim = (plan: Plan | undefined): boolean =>
  (plan?.findings ?? []).some(({ message }) => message.includes('kube-system/pinned'));

async function reboot({ simulation, clock }: OperatorWorld): Promise<void> {
  const { boots } = simulation.view('cp-1').machine;
  simulation.fault('cp-1', { kind: 'restart' });
  await clock.advance(300_000);
  expect(simulation.view('cp-1').machine.boots).toBe(boots + 1);
}

describe.each(NAMES)('a volume of the form %s', (from) => {
  test.each(NAMES.filter((to) => to !== from))('becomes %s only with consent, and then at once', async (to) => {
    const world = await worldWith(FORMS[to], { inside: await withFile(from) });

    const refused = await world.apply();
    await reboot(world);

    expect([refused.exit, namesClaim(refused.plan), hasFile(world)]).toEqual([4, true, true]);

    await applied(FORMS[to], { inside: world, confirmed: [`erase:cp-1/${idOf(from)}`] });

    const type = to === 'directory' || to === 'disk' ? to : 'partition';
    expect((await volumesOn(world, 'cp-1')).find(({ id }) => id === idOf(to))).toMatchObject({ phase: 'ready', type });
    expect(hasFile(world)).toBe(false);

    world.simulation.fault('cp-1', { kind: 'file', path: FILE });
    await reboot(world);

    expect([hasFile(world), (await world.plan()).plan.steps]).toEqual([true, []]);
  });

  test.each<[string, string]>([
    ['removed', ''],
    ['renamed', document('User', on('N2'), 'other')],
    ...(from === 'partition' ? ['Raw', 'Swap'] : []).map((kind): [string, string] => [
      `replaced by a ${kind}VolumeConfig`,
      document(kind, on('N2')),
    ]),
  ])('is %s with its claim named, and comes back with its data', async (_, documents) => {
    const world = await worldWith(documents, { inside: await withFile(from) });

    const { plan } = await world.plan();
    const { exit } = await world.apply();

    expect([exit, namesClaim(plan)]).toEqual([0, true]);
    expect(await activeText(world, 'cp-1')).not.toMatch(/(User|Existing)VolumeConfig\nname: data/);
    await reboot(world);
    expect(hasFile(await applied(FORMS[from], { inside: world }))).toBe(true);
  });
});

test('a partition that is declared as an existing volume, and back, needs no consent', async () => {
  const inside = await withFile('partition');
  for (const documents of [existing('u-data'), FORMS.partition]) {
    const world = await worldWith(documents, { inside });
    const { plan } = await world.plan();
    const { exit } = await world.apply();

    expect([exit, namesClaim(plan), hasFile(inside)]).toEqual([0, false, true]);
  }
});

test('another selector for an existing volume needs consent, and takes effect at once', async () => {
  const inside = await applied(existing('u-data'), { inside: await withFile('partition') });

  expect(await (await worldWith(FORMS.existing, { inside })).apply()).toMatchObject({ exit: 4 });
  expect(hasFile(await applied(FORMS.existing, { inside, confirmed: ['erase:cp-1/e-data'] }))).toBe(false);
});

test.each<[string, Form, string, number]>([
  ['a new name does not fit', 'partition', document('User', on('N1'), 'other'), 4],
  ['a new name needs the whole disk', 'partition', document('User', `volumeType: disk\n${on('N1', '')}`, 'other'), 4],
  ['a new name needs a part of its disk', 'disk', document('User', on('N1'), 'other'), 4],
  ['a new name has no disk', 'directory', document('User', on('NONE'), 'other'), 4],
  [
    'only Talos refuses a new name',
    'partition',
    document('User', on('N1', 'minSize: 20GiB').replace('==', '!='), 'other'),
    3,
  ],
  ['its new type does not fit', 'directory', document('User', on('N1', 'minSize: 20GiB')), 4],
  ['its new type has no disk', 'disk', document('User', on('NONE')), 4],
  [
    'its new type needs a disk with another volume',
    'partition',
    document('User', `volumeType: disk\n${on('N2', '')}`),
    4,
  ],
])('a volume stays if %s, and goes once the edit is corrected', async (_, from, documents, exit) => {
  const world = await worldWith(documents, { inside: await withFile(from), confirmed: ERASE });
  const volume = async () =>
    (await volumesOn(world, 'cp-1')).find(({ id, phase }) => id === 'u-data' && phase === 'ready');

  expect([await world.apply(), await world.apply()]).toMatchObject([{ exit }, { exit }]);
  await reboot(world);

  expect([await volume(), hasFile(world)]).toMatchObject([{ type: from }, true]);
  await applied(document('User', on('N2'), 'third'), { inside: world });
  expect(await volume()).toBeUndefined();
});

test('a new name that does not fit is refused although Talos reports no offsets', async () => {
  const world = await worldWith(document('User', on('N1'), 'other'), { inside: await withFile('partition') });
  world.simulation.fault('cp-1', { kind: 'zero-offsets' });

  const { plan } = await world.plan();

  expect(plan.steps).toEqual([]);
  expect(rulesOf(plan)).toEqual(expect.arrayContaining(['volume-without-room', 'volume-kept']));
});

test('a volume that is in use keeps its old type in the config', async () => {
  const world = await worldWith(FORMS.directory, { inside: await withFile('partition'), confirmed: ERASE });
  world.simulation.faults.add({
    machine: 'cp-1',
    method: 'BlockDeviceWipe',
    fault: { kind: 'refused', code: 'FailedPrecondition', message: 'mounted or in use' },
  });

  expect(await world.apply()).toMatchObject({ message: expect.stringContaining('is in use') });
  await reboot(world);

  expect(hasFile(world)).toBe(true);
});

const POD = '/api/v1/namespaces/kube-system/pods/db';

async function startPod(world: OperatorWorld): Promise<OperatorWorld> {
  world.put(POD, { ...objectsWithData('cp-1')[POD], status: { phase: 'Running' } });
  await world.clock.advance(60_000);
  return world;
}

const unattended = (world: OperatorWorld) =>
  world.using((one) => one.run(convergeUnattended('all', true), {}, new AbortController().signal));
const IN_USE = { exit: 4, message: expect.stringContaining('in use by kube-system/db') };
const EDITS = { ...FORMS, none: '', renamed: document('User', on('N2'), 'other') };

describe.each(NAMES)('a claim on a volume of the form %s', (from) => {
  test.each(Object.entries(EDITS).filter(([to]) => to !== from))(
    'keeps it from becoming %s unattended, or under a pod',
    async (_, documents) => {
      const world = await worldWith(documents, {
        inside: await withFile(from),
        confirmed: [`erase:cp-1/${idOf(from)}`],
      });

      expect((await unattended(world)).plan?.left).toContainEqual(expect.objectContaining({ to: 'person' }));
      expect(hasFile(world)).toBe(true);

      const changes = (await startPod(world)).changes();

      expect(await world.apply()).toMatchObject(IN_USE);
      expect([hasFile(world), world.changes()]).toEqual([true, changes]);
    },
  );
});

describe('the files of a directory that has left the file', () => {
  const left = async () => applied('', { inside: await withFile('directory') });

  test.each(NAMES.filter((to) => to !== 'directory'))('are covered by the form %s only with consent', async (to) => {
    const world = await worldWith(FORMS[to], { inside: await left() });
    const confirmed = [`erase:cp-1/${idOf(to)}`];

    expect((await unattended(world)).plan?.left?.[0]).toMatchObject({ to: 'person', confirm: confirmed });
    const refused = await world.apply();

    expect([refused.exit, namesClaim(refused.plan), hasFile(world)]).toEqual([4, true, true]);
    expect(
      await (await worldWith(FORMS[to], { inside: await startPod(await left()), confirmed })).apply(),
    ).toMatchObject(IN_USE);
    expect(hasFile(await applied(FORMS[to], { inside: world, confirmed }))).toBe(false);
  });

  test('get their directory back unattended, under a pod', async () => {
    const world = await worldWith(FORMS.directory, { inside: await startPod(await left()) });

    await unattended(world);

    expect([hasFile(world), (await world.plan()).plan.steps]).toEqual([true, []]);
  });
});

test.each<[string, string, string]>([
  ['a mount over a path without files or claims', '', EDITS.renamed],
  ['growth', FORMS.partition, document('User', on('N1', 'minSize: 6GiB, maxSize: 8GiB, grow: true'))],
  ['the removal of a volume without a claim', FORMS.partition + EDITS.renamed, FORMS.partition],
])('%s runs unattended beside a pod', async (_, before, after) => {
  const inside = await startPod(await applied(before, { inside: (await base())() }));
  const world = await worldWith(after, { inside });

  const { outcomes } = await unattended(world);

  expect(outcomes).toContainEqual({ kind: 'done', step: expect.objectContaining({ kind: 'apply-volumes' }) });
  expect((await world.plan()).plan.steps).toEqual([]);
});

test('a volume is not mounted over an empty claim under its pod, with or without an operator', async () => {
  const world = await worldWith(FORMS.partition, { inside: (await base())(), confirmed: ERASE });
  await startPod(world);

  await unattended(world);
  const { exit, message } = await world.apply();

  expect([exit, message]).toEqual([4, '/var/mnt/data on cp-1 is in use by kube-system/db']);
  expect((await volumesOn(world, 'cp-1')).map(({ id }) => id)).not.toContain('u-data');
});

test.each([
  ['without a pod', false],
  ['whose pod waits for that volume', true],
])('an empty claim %s gets its volume from an operator, who needs no consent', async (_, hasPod) => {
  const world = await worldWith(FORMS.partition, { inside: (await base())() });
  if (hasPod) world.put(POD, { ...objectsWithData('cp-1')[POD], status: { phase: 'Pending' } });

  expect((await unattended(world)).outcomes).toEqual([]);
  expect(await world.apply()).toMatchObject({ exit: 0 });
});

test("a missing disk's successor is mounted unattended, under a pod and over files that were given up", async () => {
  const inside = await applied(FORMS.partition, { inside: await withFile('directory'), confirmed: ERASE });
  inside.simulation.fault('cp-1', { kind: 'disk-missing', disk: 'nvme0n1' });
  await reboot(inside);
  const world = await worldWith(document('User', on('N2')), { inside: await startPod(inside) });

  await unattended(world);
  await world.clock.advance(120_000);

  expect((await volumesOn(world, 'cp-1')).find(({ id }) => id === 'u-data')).toMatchObject({ phase: 'ready' });
});

test('without Kubernetes, a directory with files is not covered', async () => {
  const world = await worldWith(FORMS.partition, {
    inside: await withFile('directory'),
    isWithoutKubernetes: true,
    confirmed: ERASE,
  });

  const { outcomes } = await world.apply();

  expect(outcomes.map((one) => one.kind === 'failed' && one.error.message)).toContainEqual(
    expect.stringContaining('whether a pod uses'),
  );
  expect(hasFile(world)).toBe(true);
});

test.each<[string, string, string, (world: OperatorWorld) => void]>([
  ['in use by', FORMS.partition, '', (world) => world.put(POD, objectsWithData('cp-1')[POD])],
  ['would hide files', '', FORMS.partition, (world) => world.simulation.fault('cp-1', { kind: 'file', path: FILE })],
])('the step itself says "%s" of what came after the plan', async (words, before, after, arrive) => {
  const inside = await applied(before, { inside: (await base())() });
  const world = await worldWith(after, {
    inside,
    onEvent: ({ kind }) => void (kind === 'step-started' && arrive(inside)),
  });

  expect(await world.apply()).toMatchObject({ exit: 4, message: expect.stringContaining(words) });
});

test.each(
  Object.entries({ ...EDITS, elsewhere: document('User', `volumeType: disk\n${on('N3', '')}`) }).filter(
    ([to]) => to !== 'partition',
  ),
)('an undeclared neighbour keeps its file when a partition becomes %s', async (to, documents) => {
  const neighbour = document('User', on('N1', 'maxSize: 1GiB'), 'next');
  const path = '/var/mnt/next/kept';
  const inside = await applied(FORMS.partition + neighbour, { inside: await withFile('partition') });
  inside.simulation.fault('cp-1', { kind: 'file', path });
  await applied(FORMS.partition, { inside });

  const { exit } = await (await worldWith(documents, { inside, confirmed: ERASE })).apply();
  await applied((exit === 0 ? documents : FORMS.partition) + neighbour, { inside });

  expect(exit).toBe(to === 'disk' ? 4 : 0);
  expect(visibleFiles(inside.simulation.view('cp-1').machine)).toContain(path);
});

test('a rename and an upgrade go in one run', async () => {
  const edit = (config: string): string => config + document('User', on('N2'), 'other');
  const world = await operatorWorld(
    { controlPlanes: 1, talos: 'v1.13.10' },
    { inside: await withFile('partition'), edit, confirmed: ['reboot:cp-1'] },
  );

  const result = await world.apply();

  expect(result.exit, result.message).toBe(0);
  expect((await world.plan()).plan.steps).toEqual([]);
});

describe.each<[Form, Form]>([
  ['directory', 'partition'],
  ['partition', 'directory'],
])('a %s that becomes a %s at the next boot', (from, to) => {
  async function pending(): Promise<OperatorWorld> {
    const world = await worldWith(FORMS[to], { inside: await withFile(from), confirmed: ERASE });
    const config = world.rendered.get('cp-1')?.config ?? '';
    await world.ask('cp-1', (session) => session.applyConfiguration({ config, mode: 'no-reboot' }));
    await world.clock.advance(30_000);
    return world;
  }

  test('is named with its claim before the reboot, and stops an upgrade', async () => {
    const world = await pending();
    const edit = (config: string): string => config + FORMS[to];
    const upgrade = await operatorWorld(
      { controlPlanes: 1, talos: 'v1.13.10' },
      { inside: world, edit, confirmed: ['reboot:cp-1'] },
    );
    const reverted = await worldWith(FORMS[from], { inside: world });

    const { plan } = await world.plan();
    const reboots = [
      await world.preview({ verb: 'reboot', node: 'cp-1' }),
      await reverted.preview({ verb: 'reboot', node: 'cp-1' }),
    ];

    expect(plan.steps).toEqual([]);
    for (const one of [plan, ...reboots]) {
      expect(one.findings.map(({ message }) => message).join()).toContain(`from a ${from} to a ${to} at`);
      expect(namesClaim(one)).toBe(true);
    }

    expect(await upgrade.apply()).toMatchObject({ exit: 4, message: expect.stringContaining('hides its data') });
    expect(hasFile(world)).toBe(true);
    await reboot(world);
    expect(hasFile(world)).toBe(false);
  });

  test('keeps its data when the edit is taken back', async () => {
    const world = await worldWith(FORMS[from], { inside: await pending() });

    expect(rulesOf((await world.plan()).plan)).not.toContain('volume-type-pending');
    await world.apply();
    await reboot(world);

    expect(hasFile(world)).toBe(true);
  });

  test('is recreated by a wipe', async () => {
    const world = await pending();
    const wipe = operations.wipe({ node: 'cp-1', volume: 'data' });

    expect(await world.using((one) => one.run(wipe, {}, new AbortController().signal))).toMatchObject({ exit: 0 });

    expect((await volumesOn(world, 'cp-1')).find(({ id }) => id === 'u-data')).toMatchObject({ type: to });
  });

  test('gets its data back after that boot', async () => {
    const inside = await pending();
    await reboot(inside);

    expect(hasFile(await applied(FORMS[from], { inside, confirmed: ERASE }))).toBe(true);
  });
});
