/** Volumes for a running node whose disks are used or full. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { planCluster } from '../../../../src/lifecycle/apply/index.ts';
import { unread } from '../../../../src/observe/facts/observation.ts';
import type { DiskDefinition } from '../../../../src/sim/definition.ts';
import { volumeViews } from '../../../../src/sim/machine/volume-views.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { saveWorld } from '../../../support/saved-world.ts';

const GIB = 2 ** 30;
const FILE = fileOf({ controlPlanes: 1, workers: 1 });
const USED = [
  ['linux', 'nvme1n1', 'a file system on /dev/nvme1n1p2 (root)'],
  ['lvm', 'nvme2n1', 'LVM on /dev/nvme2n1'],
  ['mbr', 'nvme3n1', 'a partition of unknown content'],
  ['windows', 'nvme4n1', 'Windows'],
  ['lvm-active', 'nvme5n1', 'LVM on /dev/nvme5n1'],
] as const;
const NVME = { sizeBytes: 100 * GIB, transport: 'nvme' } as const;
const DISKS: readonly DiskDefinition[] = [
  { name: 'sda', sizeBytes: 100 * GIB, transport: 'ata' },
  { ...NVME, name: 'nvme0n1', serial: 'blank' },
  { ...NVME, name: 'sdc', serial: 'longhorn', transport: 'iscsi', holds: { kind: 'linux' } },
  {
    ...NVME,
    name: 'sdd',
    wwid: 'naa.6000c29a1b2c3d4e',
    transport: 'virtio',
    holds: { kind: 'linux' },
  },
  ...USED.map(([kind, name]) => ({ ...NVME, name, serial: kind, holds: { kind } })),
];

const running = once(async () => {
  const world = await operatorWorld(FILE, { machine: (made) => ({ ...made, disks: DISKS }) });
  expect(await world.apply()).toMatchObject({ exit: 0 });
  return saveWorld(world);
});

async function withVolumes(volumes: string, options: WorldOptions = {}, node = 'cp-1'): Promise<OperatorWorld> {
  const text = FILE.replace(`${node}:\n`, `$&    volumes: { ${volumes} }\n`);
  return operatorWorld(text, { inside: (await running())(), ...options });
}

const on = (serial: string, gib = 10, name = 'data') => `${name}: { disk: { serial: ${serial} }, size: ${gib}GiB }`;
const machineOf = (world: OperatorWorld, node = 'cp-1') => world.simulation.view(node).machine;
const wipe = (world: OperatorWorld) =>
  world.using((opened) =>
    opened.run(operations.wipe({ node: 'cp-1', volume: 'data' }), {}, new AbortController().signal),
  );

function volumesOf(world: OperatorWorld, node = 'cp-1'): readonly string[] {
  return volumeViews(machineOf(world, node))
    .filter(({ id, phase }) => id.startsWith('u-') && phase === 'ready')
    .map(({ id, disk }) => `${id} ${disk}`)
    .toSorted();
}

test.each(USED)('a disk with %s is named, and erased only with its consent', async (kind, name, text) => {
  const volumes = `${on(kind)}, ${on(kind, 20, 'more')}`;
  const asked = await withVolumes(volumes);
  const { contents, boots } = machineOf(asked);

  expect(await asked.apply()).toMatchObject({
    exit: 4,
    message: expect.stringContaining(text),
    hint: expect.stringContaining(`erase:cp-1/${name}`),
  });
  expect(machineOf(asked).contents).toEqual(contents);

  const run = await withVolumes(volumes, { inside: asked, confirmed: [`erase:cp-1/${name}`, 'reboot:cp-1'] });
  const result = await run.apply();

  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [] } });
  expect(volumesOf(run)).toEqual([`u-data ${name}`, `u-more ${name}`]);
  expect(machineOf(run).contents).toEqual({ ...contents, [name]: expect.anything() });
  expect(machineOf(run).boots - boots).toBe(kind === 'lvm-active' ? 1 : 0);
  expect(run.births()).toBe(1);
});

test.each([
  ["is a workload's network volume", on('longhorn'), 'volume-without-room'],
  ['is too small anyway', on('linux', 200), 'volume-without-room'],
  ['is the system disk', 'data: { disk: /dev/sda, size: 10GiB }', 'volume-without-room'],
  ['is one of two used ones', on('"lvm*"'), 'volume-disk-ambiguous'],
  [
    'has an MBR, and Talos might prefer it to a blank one',
    'data: { disk: nvme, size: 10GiB }',
    'volume-disk-ambiguous',
  ],
])('no step is planned if the disk %s', async (_, volumes, rule) => {
  const { plan } = await (await withVolumes(volumes)).plan();

  expect(plan.steps).toEqual([]);
  expect(plan.findings).toContainEqual(expect.objectContaining({ rule, severity: 'error' }));
});

test('a whole-disk volume is not sent if two disks match, and fails on the node if it selects by `system_disk`', async () => {
  const withWholeDisk = async (match: string) => {
    const patch = `{ apiVersion: v1alpha1, kind: UserVolumeConfig, name: data, volumeType: disk, provisioning: { diskSelector: { match: '${match}' } } }`;
    return operatorWorld(FILE.replace('cp-1:\n', `$&    patches: [${patch}]\n`), { inside: (await running())() });
  };
  const { plan } = await (await withWholeDisk('disk.serial in ["blank", "linux"]')).plan();

  expect(plan.steps).toEqual([]);
  expect(plan.findings).toContainEqual(expect.objectContaining({ rule: 'volume-disk-ambiguous', severity: 'error' }));

  const run = await withWholeDisk('disk.serial == "blank" && !system_disk');
  const config = run.rendered.get('cp-1')?.config ?? '';
  await run.ask('cp-1', (session) => session.applyConfiguration({ config, mode: 'no-reboot' }));
  await run.clock.advance(30_000);

  expect(volumeViews(machineOf(run))).toContainEqual(expect.objectContaining({ id: 'u-data', phase: 'failed' }));
});

function attach(world: OperatorWorld, nodeName: string, volumeHandle: string, attachmentMetadata = {}): void {
  world.put('/api/v1/persistentvolumes/pv', {
    metadata: { name: 'pv' },
    spec: { claimRef: { namespace: 'media', name: 'photos' }, csi: { driver: 'any.example', volumeHandle } },
  });
  world.put('/apis/storage.k8s.io/v1/volumeattachments/a', {
    metadata: { name: 'a' },
    spec: { nodeName, source: { persistentVolumeName: 'pv' } },
    status: { attached: true, attachmentMetadata },
  });
}

const WWN_LINK = { path: '/dev/disk/by-id/wwn-0x6000c29a1b2c3d4e' };
const ATTACHED = 'data: { disk: { wwid: naa.6000c29a1b2c3d4e }, size: 10GiB }';

test.each([
  ['its attachment', 'opaque', WWN_LINK],
  ['its handle', 'pool/6000C29A-1B2C-3D4E', {}],
])('a disk is not offered for erasing if %s shows it to be a persistent volume', async (_, handle, metadata) => {
  const world = await withVolumes(ATTACHED, { confirmed: ['erase:cp-1/sdd'] });
  attach(world, 'cp-1', handle, metadata);

  const { plan } = await world.plan();

  expect(plan.steps).toEqual([]);
  expect(plan.findings).toContainEqual(
    expect.objectContaining({ severity: 'error', message: expect.stringContaining('persistent volume media/photos') }),
  );
});

test.each([
  ['a volume on an unknown disk', 'cp-1', {}, [expect.stringContaining('media/photos')]],
  ['a volume on another disk', 'cp-1', WWN_LINK, []],
  ['a volume on another node', 'w-1', {}, []],
])('the offer to erase a disk beside %s says what is in doubt', async (_, node, metadata, warnings) => {
  const world = await withVolumes(on('linux'));
  attach(world, node, 'opaque', metadata);

  const { plan } = await world.plan();

  expect(plan.findings.flatMap(({ rule, message }) => (rule === 'volumes-lost' ? message : []))).toEqual(warnings);
  expect(plan.consents?.map(({ loss }) => loss.includes("may be a workload's volume"))).toEqual([warnings.length > 0]);
});

test('the offer to erase a disk says so if the attachments are unknown', async () => {
  const world = await withVolumes(on('linux'));
  const seen = await world.using((opened) => opened.preview(operations.apply(), new AbortController().signal));
  const observation = { ...seen.observation, attachedVolumes: unread<never>('timeout') };

  const plan = planCluster({ cluster: world.cluster, rendered: world.rendered, observation, now: 0, digest: String });

  expect(plan.findings.map(({ message }) => message)).toContainEqual(expect.stringMatching(/cannot tell.*timeout/));
  expect(plan.steps[0]?.args['destroys']).toEqual([expect.stringContaining("may be a workload's volume")]);
});

test('the offer to erase a disk names the claim of a local volume on it', async () => {
  const world = await withVolumes(on('linux'));
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: ['cp-1'] }];
  world.put('/api/v1/persistentvolumes/pv', {
    metadata: { name: 'pv' },
    spec: {
      claimRef: { namespace: 'media', name: 'photos' },
      local: { path: '/dev/nvme1n1p2' },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
    },
  });

  const { plan } = await world.plan();

  expect(plan.findings.find(({ rule }) => rule === 'volumes-lost')?.message).toContain('media/photos');
});

test('a volume that has already failed on a used disk is cured', async () => {
  const run = await withVolumes(on('lvm'), { confirmed: ['erase:cp-1/nvme2n1'] });
  const config = run.rendered.get('cp-1')?.config ?? '';
  await run.ask('cp-1', (session) => session.applyConfiguration({ config, mode: 'no-reboot' }));
  await run.clock.advance(30_000);
  expect(volumeViews(machineOf(run))).toContainEqual(expect.objectContaining({ id: 'u-data', phase: 'failed' }));

  const result = await run.apply();

  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(volumesOf(run)).toEqual(['u-data nvme2n1']);
});

test('`wipe` erases the used disk of a new volume, and of one that moves there', async () => {
  const first = await withVolumes(on('linux'), { confirmed: ['erase:cp-1/nvme1n1'] });
  expect(await wipe(first)).toMatchObject({ exit: 0 });
  const move = async (...confirmed: string[]) => wipe(await withVolumes(on('lvm'), { inside: first, confirmed }));

  expect(await move('erase:cp-1/u-data')).toMatchObject({ exit: 4 });
  expect(volumesOf(first)).toEqual(['u-data nvme1n1']);
  expect(await move('erase:cp-1/u-data', 'erase:cp-1/nvme2n1')).toMatchObject({ exit: 0 });
  expect(volumesOf(first)).toEqual(['u-data nvme2n1']);
});

test.each([
  ['u-data', on('blank', 90), `${on('blank', 40)}, ${on('blank', 50, 'more')}, ${on('blank', 5, 'tiny')}`, 'nvme0n1'],
  ['EPHEMERAL', '', 'EPHEMERAL: { maxSize: 40GiB }, more: { disk: system, size: 50GiB }', 'sda'],
])('one edit shrinks %s and adds a volume in its place', async (id, before, after, disk) => {
  const first = await withVolumes(before, {}, 'w-1');
  expect(await first.apply()).toMatchObject({ exit: 0 });
  const run = await withVolumes(after, { inside: first, confirmed: [`erase:w-1/${id}`] }, 'w-1');

  const { plan } = await run.plan();
  const result = await run.apply();

  expect(plan.findings.filter(({ severity }) => severity === 'error')).toEqual([]);
  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(volumesOf(run, 'w-1')).toContain(`u-more ${disk}`);
});

test('two new volumes that fit only one at a time are reported before Talos fails', async () => {
  const { plan } = await (await withVolumes(`${on('blank', 60)}, ${on('blank', 60, 'more')}`)).plan();

  expect(plan.findings.filter(({ rule }) => rule === 'volume-without-room')).toHaveLength(1);
});

test('the only control plane keeps its cluster through the reset of a data disk', async () => {
  const run = await withVolumes('', { confirmed: ['erase:cp-1/nvme1n1', 'reboot:cp-1'] });

  const result = await run.work({ verb: 'reset', node: 'cp-1', what: ['/dev/nvme1n1'] });

  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(machineOf(run).contents['nvme1n1']?.partitions).toEqual([]);
  expect((await run.plan()).plan.steps).toEqual([]);
});
