/** A user volume without a size takes its disk, and the plan names the disk of each new volume. */
import { expect, test } from 'vitest';
import { shownActions } from '../../../../src/lifecycle/core/index.ts';
import { document, variedFile, verdict } from '../../../support/checked.ts';
import { operatorWorld, volumesOn, type OperatorWorld } from '../../../support/example-world.ts';
import { NEXT_TALOS } from '../../../support/next-release.ts';

const DATA = 'data: { disk: { serial: D1 } }';
const ofWorker = (volumes: string, patch = ''): string => `w: { volumes: { ${volumes} }, patches: [${patch}] }`;
const patch = (fields: string): string => document('UserVolumeConfig', `name: data, ${fields}`);

test.each([
  ['alone on its disk', ofWorker(DATA)],
  ['beside a volume on another disk', ofWorker(`${DATA}, more: { disk: { serial: D2 } }`)],
  ['that a patch makes a whole-disk volume', ofWorker(DATA, patch('volumeType: disk'))],
  ['that a patch makes smaller than the default minimum', ofWorker(DATA, patch('provisioning: { maxSize: 500MB }'))],
])('a volume %s needs no size', async (_, variation) => {
  expect(await verdict(variation)).toEqual([]);
});

test.each([
  ['beside another', ofWorker(`${DATA}, more: { size: 10GB, disk: { serial: D1 } }`)],
  ['on the system disk', ofWorker('EPHEMERAL: { maxSize: 40GB }, data: { disk: system }')],
  ['on the install disk', ofWorker('EPHEMERAL: { maxSize: 40GB }, data: { disk: { serial: S2 } }')],
  ['for swap', ofWorker('data: { kind: swap, disk: { serial: D1 } }')],
])('a volume %s needs a size', async (_, variation) => {
  expect(await verdict(variation)).toContain('error talos-refuses');
});

test('the volume fills its disk', async () => {
  const world = await operatorWorld(variedFile('w: null, talos: v1.14.1', `cp: { volumes: { ${DATA} } }`));

  expect(await world.apply()).toMatchObject({ exit: 0 });

  const disk = world.simulation.view('cp').machine.definition.disks.find(({ serial }) => serial === 'D1');
  const volume = (await volumesOn(world, 'cp')).find(({ id }) => id === 'u-data');
  expect(Number(volume?.sizeBytes) / Number(disk?.sizeBytes)).toBeCloseTo(1);
});

test('the plan names the disk that it will format, and none that has its volume', async () => {
  const file = (volumes: string): string => variedFile('w: null', `cp: { volumes: { ${volumes} } }`);
  const first = 'data: { size: 10GB, disk: { serial: D1 } }';
  const all = `${first}, logs: { size: 1GB, disk: { serial: D1 } }, more: { disk: { serial: D2 } }`;
  const formats = async (world: OperatorWorld): Promise<readonly string[]> =>
    (await world.plan()).plan.steps.flatMap(shownActions).filter((action) => action.startsWith('format'));
  const machines = await operatorWorld(file(all));
  const world = await operatorWorld(file(first), { inside: machines });
  const path = (serial: string): string =>
    `/dev/${world.simulation.view('cp').machine.definition.disks.find((disk) => disk.serial === serial)?.name}`;

  await world.clock.advance(120_000);
  expect(await formats(world)).toEqual([`format ${path('D1')} for volume data`]);
  await world.apply();
  const edited = variedFile(`cp: { volumes: { ${all} } }`, ofWorker(DATA));
  expect(await formats(await operatorWorld(edited, { inside: world }))).toEqual([
    `format free space of ${path('D1')} for volume logs`,
    `format ${path('D2')} for volume more`,
    expect.stringMatching(/^format the disk that matches .*D1.* for volume data$/),
  ]);
});

test('a running node gets no volume whose selector matches none of its disks', async () => {
  const file = (keys: string): string => variedFile('w: null', `cp: { ${keys} }`);
  const world = await operatorWorld(file(`volumes: { ${DATA} }`));
  await world.apply();
  const planOf = async (volume: string, patches = '') => {
    const edited = file(`volumes: { ${DATA}, ${volume} }, patches: [${patches}]`);
    const { steps, findings } = (await (await operatorWorld(edited, { inside: world })).plan()).plan;
    return { hasSteps: steps.length > 0, isRefused: findings.some(({ rule }) => rule === 'volume-disk-missing') };
  };
  const byKey = 'more: { disk: { serial: NONE } }';
  const selector = `diskSelector: { match: 'disk.serial == "NONE"' }`;
  const byPatch = document('UserVolumeConfig', `name: more, provisioning: { ${selector}, minSize: 1GB }`);

  expect(await planOf(byKey)).toEqual({ hasSteps: false, isRefused: true });
  expect(await planOf('', byPatch)).toEqual({ hasSteps: false, isRefused: true });

  // The driver may bring the disk.
  expect(await planOf(byKey, '{ machine: { kernel: { modules: [{ name: nbd }] } } }')).toEqual({
    hasSteps: true,
    isRefused: false,
  });
});

test('a node that runs the volume without any size has nothing to do', async () => {
  const text = variedFile(`w: null, talos: ${NEXT_TALOS}, kubernetes: v1.36.3`, `cp: { volumes: { ${DATA} } }`);
  const earlier = await operatorWorld(text, {
    edit: (config) => config.replace(/ +(minSize: 1GiB|grow: true)\n/g, ''),
  });
  expect(await earlier.apply()).toMatchObject({ exit: 0 });

  expect((await (await operatorWorld(text, { inside: earlier })).plan()).plan).toMatchObject({
    steps: [],
    differences: [],
  });
});
