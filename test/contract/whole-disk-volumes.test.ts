/** A user volume without a size takes its disk. */
import { expect, test } from 'vitest';
import { document, variedFile, verdict } from '../support/checked.ts';
import { operatorWorld, volumesOn } from '../support/example-world.ts';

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

test('a node that runs the volume without any size has nothing to do', async () => {
  const text = variedFile('w: null, talos: v1.15.0, kubernetes: v1.36.3', `cp: { volumes: { ${DATA} } }`);
  const earlier = await operatorWorld(text, { edit: (config) => config.replace(/ +minSize: 1GiB\n/, '') });
  expect(await earlier.apply()).toMatchObject({ exit: 0 });

  expect((await (await operatorWorld(text, { inside: earlier })).plan()).plan).toMatchObject({ steps: [], differences: [] });
});
