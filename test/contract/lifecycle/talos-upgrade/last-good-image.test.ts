/** An image that does not boot, or whose boot never finishes, never replaces the last good one, and never stays the default. */
import { expect, test } from 'vitest';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';

const PANICS = 'kernelArgs: [rdinit=/missing]';
const HANGS = 'extensions: [qemu-guest-agent]';
const OTHER = 'extensions: [util-linux-tools]';

const OPTIONS: WorldOptions = {
  confirmed: ['reboot:cp-1'],
  latencies: { bootTimeout: Infinity },
  machine: (one) => ({ ...one, hasSystemdBoot: true }),
};

function file(image: string, planes = [1]): string {
  const nodes = planes.map(
    (n) =>
      `  cp-${n}: { role: controlplane, address: 10.0.4.10${n}, mac: "00:23:24:00:01:0${n}", install: { disk: nvme } }`,
  );
  return `ichor: 1
name: lab
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
scheduling: true
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
image: { ${image} }
accept: [{ rule: extension-wrong-platform, reason: a test }]
nodes:
${nodes.join('\n')}
`;
}

async function applied(text: string, options: WorldOptions = {}): Promise<OperatorWorld> {
  const world = await operatorWorld(text, { ...OPTIONS, ...options });
  const result = await world.apply();
  expect(result, result.message).toMatchObject({ exit: 0 });
  return world;
}

const machineOf = ({ simulation }: OperatorWorld) => simulation.view('cp-1').machine;

/** A cluster whose upgrade is killed once its installer runs. */
async function installed(image: string): Promise<OperatorWorld> {
  const world = await operatorWorld(file(image), { ...OPTIONS, inside: await applied(file('')) });
  const kill = new AbortController();
  const stop = world.simulation.onChange(() => void (machineOf(world).run?.installer && kill.abort()));
  await world.apply(kill.signal);
  stop();
  await world.clock.advance(600_000);

  return world;
}

async function neverBooted(planes: number[]): Promise<OperatorWorld> {
  const kill = new AbortController();
  const inside = await operatorWorld(file(HANGS, planes), {
    ...OPTIONS,
    onEvent: ({ kind }) => void (kind === 'condition' && kill.abort()),
  });
  await inside.apply(kill.signal);

  return inside;
}

const BOOTS = {
  'is never booted': undefined,
  'is passed over in the boot menu': { kind: 'boot-entry', entry: 'previous' },
  'is booted': { kind: 'restart' },
} as const;

test.each([
  ['GRUB', ''],
  ['Secure Boot', ', secureboot: true'],
])('with %s, an own installer whose boot fails does not stay the default after the boot menu', async (_, more) => {
  const at = (talos: string): string => file(`installer: "registry.lan/own:${talos}"${more}`).replace('v1.13.9', talos);
  const inside = await applied(at('v1.13.9'), { machine: (one) => one });
  inside.simulation.fault('cp-1', { kind: 'boot-fails', talos: 'v1.13.10', message: 'read-only file system' });
  const kill = new AbortController();
  const stop = inside.simulation.onChange(
    () => void (machineOf(inside).run?.image.talos === 'v1.13.10' && kill.abort()),
  );
  await (await operatorWorld(at('v1.13.10'), { ...OPTIONS, inside })).apply(kill.signal);
  stop();
  inside.simulation.fault('cp-1', { kind: 'boot-entry', entry: 'previous' });
  await inside.clock.advance(900_000);
  expect(machineOf(inside).installation?.current.talos).toBe('v1.13.10');

  const result = await (await operatorWorld(at('v1.13.9'), { ...OPTIONS, inside })).apply();

  expect(machineOf(inside).installation?.current.talos).toBe('v1.13.9');
  // Nothing records the installer of the earlier image.
  expect(result).toMatchObject({ exit: 2, message: expect.stringContaining('image installer') });
});

test.each([
  [PANICS, 'is never booted', ''],
  [PANICS, 'is passed over in the boot menu', ''],
  [PANICS, 'is passed over in the boot menu', OTHER],
  [HANGS, 'is booted', ''],
] as const)('the image with %s %s, and the file then asks for { %s }', async (bad, boot, wanted) => {
  const inside = await installed(bad);
  const good = machineOf(inside).run?.image;
  const fault = BOOTS[boot];
  if (fault !== undefined) inside.simulation.fault('cp-1', fault);
  await inside.clock.advance(900_000);

  const world = await applied(file(wanted), { inside });

  const { run, installation } = machineOf(world);
  expect(installation?.current).toEqual(run?.image);
  expect(wanted === '' ? installation?.current : installation?.previous).toEqual(good);
  expect((await world.plan()).plan.steps).toEqual([]);
});

test.each([
  ['its first boot', () => installed(HANGS), [1]],
  ['a boot without a fallback', () => neverBooted([1, 2, 3]), [1, 2, 3]],
])('a run that starts early in %s notices that the boot is stuck', async (_, cluster, planes) => {
  const inside = await cluster();
  inside.simulation.fault('cp-1', { kind: 'restart' });
  do await inside.clock.advance(1_000);
  while (inside.simulation.view('cp-1').run?.etcd !== 'running');

  await applied(file(OTHER, planes), { inside });

  expect(inside.simulation.inspect()).toMatchObject(planes.map(() => ({ stage: 'running' })));
});

test('a repair of the next boot that has to wait stays in the plan as a difference', async () => {
  const inside = await installed(PANICS);

  const { plan } = await (await operatorWorld(file(''), { ...OPTIONS, inside, isWithoutKubernetes: true })).plan();

  expect(plan.differences).toMatchObject([{ node: 'cp-1', differences: [{ path: 'next boot' }] }]);
});

test('after a choice in the boot menu, reboot is refused and rollback keeps the running image', async () => {
  const world = await installed(PANICS);
  world.simulation.fault('cp-1', { kind: 'boot-entry', entry: 'previous' });
  await world.clock.advance(900_000);
  const good = machineOf(world).run?.image;

  expect(await world.work({ verb: 'reboot', node: 'cp-1' })).toMatchObject({
    exit: 4,
    hint: expect.stringContaining('ichor rollback cp-1'),
  });
  expect(await world.work({ verb: 'rollback', node: 'cp-1' })).toMatchObject({ exit: 0 });
  expect(machineOf(world).installation?.current).toEqual(good);
});

test.each([[[1]], [[1, 2, 3]]])(
  'control planes %j that have never finished a boot take a new image',
  async (planes) => {
    const inside = await neverBooted(planes);
    expect(inside.simulation.inspect().map(({ stage }) => stage)).toEqual(planes.map(() => 'booting'));

    await applied(file('', planes), { inside });

    expect(inside.simulation.inspect().map(({ stage }) => stage)).toEqual(planes.map(() => 'running'));
  },
);

test('a wait for a boot names the service that hangs, and what it waits for', async () => {
  const kill = new AbortController();
  const waits: string[] = [];
  const world = await operatorWorld(file(HANGS), {
    ...OPTIONS,
    inside: await applied(file('')),
    onEvent(event) {
      if (event.kind !== 'step-waiting' || !event.what.includes('finish booting')) return;
      waits.push(event.what);
      if (event.what.includes('ext-')) kill.abort();
    },
  });

  await world.apply(kill.signal);

  expect(waits.at(-1)).toMatch(/^cp-1 to finish booting; .*ext-qemu-guest-agent waits for \S/);
});
