/** Kata with Firecracker on simulated machines: containerd gets its part only when what it needs is on the node. */
import { expect, test } from 'vitest';
import type { Condition } from '../../../src/health/condition.ts';
import { operatorWorld, type OperatorWorld } from '../../support/example-world.ts';

const SCRATCH = '/var/mnt/blockfile-scratch/containerd-blockfile/scratch';

function file(talos: string, patches: string): string {
  return `ichor: 1
name: vms
endpoint: https://10.0.4.101:6443
talos: ${talos}
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
scheduling: true
nodes:
  ryzen:
    role: controlplane
    platform: metal
    address: 10.0.4.101
    mac: "00:23:24:00:00:01"
    install: { disk: { serial: S1 } }
    image: { installer: "registry.example/own/installer:${talos}", extensions: [kata-containers, firecracker] }
    volumes: { blockfile-scratch: { size: 500GB, disk: nvme } }
features: { kata-firecracker: { nodes: [ryzen], after: blockfile-scratch } }
${patches}`;
}

const PATCHES =
  'patches: [{ machine: { files: [{ path: /etc/cri/containerd.toml, op: overwrite, permissions: 0o644, content: "version = 3" }] } }]\n';

async function up(text: string): Promise<OperatorWorld> {
  const world = await operatorWorld(text);
  expect(await world.apply()).toMatchObject({ exit: 0 });
  return world;
}

async function featureOf(world: OperatorWorld): Promise<Condition | undefined> {
  const { conditions } = await world.status();
  return conditions.find(({ name }) => name === 'feature-kata-firecracker');
}

function containerdOf(world: OperatorWorld): Promise<string> {
  return world.ask('ryzen', async (session) =>
    new TextDecoder().decode(await session.readFile('/etc/cri/conf.d/cri.toml', {})),
  );
}

test('the snapshotter is held back until the scratch file is on its volume, then given, and is no difference', async () => {
  const world = await up(file('v1.13.9', PATCHES));
  const fresh = { condition: await featureOf(world), containerd: await containerdOf(world) };

  world.simulation.fault('ryzen', { kind: 'file', path: SCRATCH });
  const prepared = await featureOf(world);
  const { plan: unconfirmed } = await world.plan();
  expect(
    await (await operatorWorld(file('v1.13.9', PATCHES), { inside: world, confirmed: ['reboot:ryzen'] })).apply(),
  ).toMatchObject({ exit: 0 });

  const enabled = { condition: await featureOf(world), containerd: await containerdOf(world) };
  const { plan } = await world.plan();

  expect(fresh.containerd).not.toContain('blockfile');
  expect(fresh.condition).toMatchObject({
    state: 'waiting',
    message: `ryzen: the containerd config is held back: ${SCRATCH} does not exist: \`ichor export feature kata-firecracker\` writes the pod that creates it`,
  });
  expect(prepared).toMatchObject({
    state: 'waiting',
    message: expect.stringMatching(/^ryzen: the containerd config can be applied now .*`ichor apply`/),
  });
  expect([unconfirmed.steps, unconfirmed.differences]).toMatchObject([
    [],
    [{ node: 'ryzen', why: expect.stringContaining('--confirm reboot:ryzen') }],
  ]);
  expect(enabled.containerd).toContain('root_path = "/var/mnt/blockfile-scratch/containerd-blockfile"');
  expect(enabled.condition?.state).toBe('succeeded');
  expect([plan.steps, plan.differences]).toEqual([[], []]);
});

test('without its scratch file, or with a containerd.toml that disables it, the snapshotter is told to be of no use', async () => {
  const world = await up(file('v1.14.1', ''));
  world.simulation.fault('ryzen', { kind: 'file', path: SCRATCH });
  const disabled = await featureOf(world);
  const config = world.rendered.get('ryzen')?.released ?? '';
  await world.ask('ryzen', (session) => session.applyConfiguration({ config, mode: 'no-reboot' }));
  const early = await featureOf(world);

  expect(disabled).toMatchObject({
    state: 'waiting',
    message: expect.stringContaining(
      'held back: /etc/cri/containerd.toml contains io.containerd.snapshotter.v1.blockfile: add a patch that writes the file',
    ),
  });
  expect(early).toMatchObject({
    state: 'failed',
    message: expect.stringContaining('the containerd config is on the node, but a prerequisite is missing'),
  });
});

test.each(['v1.13.9', 'v1.14.1'])(
  'on %s one apply goes through all stages, and tries a pod only after the last',
  async (talos) => {
    const text = file(talos, '').replace('after: blockfile-scratch', 'after: blockfile-scratch, install: true');
    const world = await operatorWorld(text, { confirmed: ['reboot:ryzen'] });

    const result = await world.apply();

    const done = world.events.flatMap((event) => (event.kind === 'step-done' ? (event.step?.split('/')[0] ?? []) : []));
    expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
    expect(done.filter((kind) => /addon|change-config|for-config/.test(kind)).join(' ')).toMatch(
      /^install-addon( \S+-config)+ try-addon$/,
    );
    expect(await containerdOf(world)).toContain('kata-fc');
    expect((await featureOf(world))?.state).toBe('succeeded');
  },
);

test('without Firecracker the stages stop before containerd, and nothing is left to do', async () => {
  const text = file('v1.13.9', '')
    .replace(/ {4}image: .*\n/, '')
    .replace('after: blockfile-scratch', 'install: true');
  const world = await up(text);

  expect((await world.plan()).plan.steps).toEqual([]);
  expect(await featureOf(world)).toMatchObject({
    state: 'waiting',
    message: expect.stringContaining('/usr/local/bin/firecracker does not exist'),
  });
});
