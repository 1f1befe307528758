/** Disks as real machines have them: without serial numbers, with names that swap, and with what an installer has left. */
import { expect, test } from 'vitest';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { qemuDiskLink } from '../../../../src/spec/data-disk.ts';
import { activeText, operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { converge } from '../../../../src/lifecycle/apply/converge-operation.ts';
import { cordonNode } from '../../../../src/kubernetes/drain/cordon.ts';

const SYSTEM = qemuDiskLink('drive-scsi0');
const DATA = qemuDiskLink('DATA1');
const ENCRYPTION = 'encryption: { provider: luks2, keys: [{ slot: 0, nodeID: {} }] }';
const VOLUME = `data: { size: 1GB, disk: ${DATA} }`;
const signal = new AbortController().signal;

const cluster = (worker: string): string => `ichor: 1
name: lab
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
scheduling: true
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:01:01", install: { disk: nvme } }
  w-1: { role: worker, address: 10.0.4.121, ${worker} }
`;
const file = (volumes = VOLUME, more = ''): string =>
  cluster(`mac: "00:23:24:00:01:21", install: { disk: ${SYSTEM} }, volumes: { ${volumes} }, ${more}`);
const extension = (name: string): string => file(VOLUME, `image: { extensions: [siderolabs/${name}] }`);

async function applied(text: string, options: WorldOptions = {}): Promise<OperatorWorld> {
  const world = await operatorWorld(text, options);
  const result = await world.apply();
  expect(result, result.message).toMatchObject({ exit: 0 });
  return world;
}

function findPartition(world: OperatorWorld, wanted: string) {
  const { definition, contents } = world.simulation.view('w-1').machine;
  return definition.disks.flatMap(({ name, links, sizeBytes }) =>
    (contents[name]?.partitions ?? [])
      .filter(({ label }) => label === wanted)
      .map(({ uuid, content }) => ({ uuid, content, link: links?.[0], diskGib: sizeBytes / 2 ** 30 })),
  )[0];
}

async function planOf(world: OperatorWorld) {
  const { steps, findings } = (await world.plan()).plan;
  return { steps, rules: findings.map(({ rule }) => rule) };
}

test.each(['v1.13.9', 'v1.14.1'])(
  'install, rebuild and reset find their disks when names swap at every boot: %s',
  async (talos) => {
    const world = await operatorWorld(file(VOLUME, `talos: ${talos}`), {
      confirmed: ['erase:w-1', 'erase:w-1/sda', 'erase:w-1/sdb'],
    });
    await world.clock.advance(120_000);
    world.simulation.fault('w-1', { kind: 'disk-names-swap' });
    world.simulation.fault('w-1', { kind: 'zero-offsets' });

    expect(await world.apply()).toMatchObject({ exit: 0 });
    const data = findPartition(world, 'u-data');
    expect(world.simulation.view('w-1').machine.installation?.disk).toBe('sdb');
    expect([findPartition(world, 'STATE')?.link, data?.link]).toEqual([SYSTEM, DATA]);

    expect(await world.using((one) => one.run(operations.rebuild({ node: 'w-1' }), {}, signal))).toMatchObject({
      exit: 0,
    });
    expect(findPartition(world, 'u-data')).toEqual(data);
    expect(await planOf(world)).toEqual({ steps: [], rules: expect.not.arrayContaining(['volume-grows']) });

    expect(await world.work({ verb: 'reset', node: 'w-1', what: [DATA], graceful: true, off: false })).toMatchObject({
      exit: 0,
    });
    expect(findPartition(world, 'u-data')?.uuid).not.toBe(data?.uuid);
  },
);

test('a changed selector keeps the volume, until a wipe moves it', async () => {
  const on = (disk: string): string => file(`EPHEMERAL: { maxSize: 60GB }, data: { size: 1GB, disk: ${disk} }`);
  let world = await applied(on(DATA));
  const data = findPartition(world, 'u-data');

  for (const disk of ['/dev/sdb', 'virtio', '{ serial: none }', '/dev/sda', 'system']) {
    world = await applied(on(disk), { inside: world, confirmed: ['erase:w-1/u-data'] });
    expect(findPartition(world, 'u-data'), disk).toEqual(data);
  }

  expect((await planOf(world)).rules).toContain('volume-on-other-disk');
  await world.using((one) => one.run(operations.wipe({ node: 'w-1', volume: 'data' }), {}, signal));
  expect(findPartition(world, 'u-data')?.link).toBe(SYSTEM);
});

test.each([
  ['8.4', 0, 20],
  ['9.1', 4, undefined],
])('a volume lands on the Proxmox disk that it names, or nowhere: VE %s', async (version, exit, diskGib) => {
  const vm = (disks: string, volumes: string): string =>
    cluster(`platform: nocloud, volumes: { ${volumes} },
      proxmox: { url: "https://atlas:8006", token: { env: T }, node: atlas, vmid: 311, memory: 4GiB, disk: 64GiB, disks: [${disks}] }`);
  const small = '{ name: small, size: 10GiB }';
  const large = '{ name: large, size: 20GiB }';
  const volume = '{ size: 1GB, disk: { serial: large } }';

  const inside = await applied(vm(`${small}, ${large}`, `a: ${volume}`), { proxmox: (made) => ({ ...made, version }) });
  const reordered = await operatorWorld(vm(`${large}, ${small}`, `a: ${volume}, b: ${volume}`), { inside });

  expect(await reordered.apply()).toMatchObject({ exit });
  expect(['u-a', 'u-b'].map((label) => findPartition(inside, label)?.diskGib)).toEqual([20, diskGib]);
});

test('encrypting an existing STATE takes a rebuild, and fails no run on another node', async () => {
  const world = await operatorWorld(file(`${VOLUME}, STATE: { ${ENCRYPTION} }`), {
    inside: await applied(file()),
    confirmed: ['erase:w-1'],
  });

  expect(await world.apply()).toMatchObject({ exit: 4, hint: expect.stringContaining('ichor rebuild --node w-1') });
  expect(await activeText(world, 'w-1')).not.toContain('luks2');
  expect(await world.using((one) => one.run(converge({ nodes: new Set(['cp-1']) }), {}, signal))).toMatchObject({
    exit: 0,
  });
  expect(await world.using((one) => one.run(operations.rebuild({ node: 'w-1' }), {}, signal))).toMatchObject({
    exit: 0,
  });
  expect(findPartition(world, 'STATE')?.content).toBe('luks');
});

test('no change of volumes switches on a default that the cluster lacks', async () => {
  const newer = (volumes: string): string => file(volumes, 'talos: v1.14.1');
  const inside = await operatorWorld(newer(VOLUME));
  await inside.using((one) => one.run(converge({ nodes: new Set(['cp-1']) }), {}, signal));

  for (const more of [
    '',
    `more: { size: 200MB, disk: ${DATA} }`,
    'EPHEMERAL: { minSize: 9GB }',
    'EPHEMERAL: { maxSize: 60GB }',
  ]) {
    await applied(newer(`${VOLUME}, ${more}`), { inside, confirmed: ['erase:w-1/EPHEMERAL'] });
    expect(await activeText(inside, 'w-1'), more).not.toContain('secure: true');
  }
});

test('a reboot waits until a new volume is ready', async () => {
  const text = file(
    `${VOLUME}, vault: { size: 200MB, disk: ${DATA}, ${ENCRYPTION} }`,
    'patches: [{ machine: { env: { A: b } } }]',
  );
  const world = await operatorWorld(text, { inside: await applied(file()), confirmed: ['reboot:w-1'] });

  const { steps } = await planOf(world);

  expect(steps.find(({ impact }) => impact === 'reboot')?.waitsFor).toContain('volume-ready/w-1/u-vault');
  expect(await world.apply()).toMatchObject({ exit: 0 });
});

test('a killed upgrade goes on with the node still drained, and a failed installer ends the way back', async () => {
  const inside = await applied(file());
  const world = await operatorWorld(extension('iscsi-tools'), { inside });
  const kill = new AbortController();
  const stop = world.simulation.onChange(
    () => void (world.simulation.view('w-1').machine.run?.installer && kill.abort()),
  );
  await world.apply(kill.signal);
  stop();
  await world.clock.advance(600_000);
  await world.withKubernetes(({ objects }) => cordonNode(objects, 'w-1', 'a killed run', {}));

  const { steps, rules } = await planOf(world);
  const third = await (await operatorWorld(extension('util-linux-tools'), { inside: world })).apply();

  expect(third).toMatchObject({ exit: 4, outcomes: [], message: expect.stringContaining('has not booted it yet') });
  expect(rules).toContain('image-not-booted');
  expect(steps.map(({ kind }) => kind)).not.toContain('uncordon');
  expect(await world.apply()).toMatchObject({ exit: 0 });
  expect((await world.kubernetesNodes()).map(({ unschedulable }) => unschedulable)).not.toContain(true);

  world.simulation.fault('w-1', { kind: 'install-fails', message: 'failed to copy the UKI' });
  const broken = await operatorWorld(extension('util-linux-tools'), { inside });
  expect(await broken.apply()).toMatchObject({ exit: 3, hint: expect.stringContaining('deleted the previous image') });
  expect(await broken.work({ verb: 'rollback', node: 'w-1' })).toMatchObject({
    exit: 4,
    message: expect.stringContaining('the installer of'),
  });
  expect(world.simulation.faults.calls.get('w-1 Rollback')).toBeUndefined();
});

test('an upgrade whose installer never started leaves the way back', async () => {
  const world = await applied(extension('iscsi-tools'), { inside: await applied(file()) });
  const upgrade = world.ask('w-1', async (session) => {
    for await (const _ of session.lifecycleUpgrade({ image: 'example.com/not-pulled:v1.13.9', store: 'system' }));
  });
  await expect(upgrade).rejects.toThrow('not found in containerd store');

  expect(await world.work({ verb: 'rollback', node: 'w-1' })).toMatchObject({ exit: 0 });
});
