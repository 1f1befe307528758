/** A plan holds the file against the PCI devices that a machine reports, and no run waits for a device that is not there. */
import { expect, test } from 'vitest';
import { MACHINE_PROFILES } from '../../../../src/catalog/hardware/machines.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { edited, FILE } from '../../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';

const FEATURE = `${FILE}features: { amd-gpu: { nodes: [w-1], install: true } }\n`;
const hardware = (name: string): string => FILE.replace('worker,', `worker, hardware: [${name}],`);
const ACCEPT = 'accept: [{ rule: hardware-missing, reason: it comes tomorrow }]\n';
const BARE: WorldOptions = { machine: (made) => ({ ...made, devices: [] }) };

async function booted(text: string, options: WorldOptions = {}): Promise<OperatorWorld> {
  const world = await operatorWorld(text, options);
  await world.clock.advance(120_000);
  return world;
}

test('each profile that is found by a PCI device and checks its work also checks that device', () => {
  const checked = MACHINE_PROFILES.filter(({ detect, checks }) => detect?.pci && checks);

  expect(
    checked.filter(({ checks }) => !checks?.some(({ kind }) => kind === 'pci-driver')).map(({ name }) => name),
  ).toEqual([]);
});

test.each([
  ['a GPU feature', FEATURE, 'vendor 1002'],
  ['a GPU of the vendor that made the chipset', hardware('intel-gpu'), 'vendor 8086 and class 0300'],
  ['an accelerator', hardware('coral'), 'vendor 1ac1'],
])('%s stops an install, an upgrade and a rebuild of a machine without it', async (_, text, device) => {
  const { signal } = new AbortController();
  const stopped = { exit: 4, outcomes: [], message: expect.stringContaining(`reports no PCI device of ${device}`) };
  const running = await edited(text, { confirmed: ['erase:w-1'] });

  expect(await (await booted(text, BARE)).apply()).toMatchObject(stopped);
  expect(await running.apply()).toMatchObject(stopped);
  expect(await running.using((one) => one.run(operations.rebuild({ node: 'w-1' }), {}, signal))).toMatchObject(stopped);
  expect((await (await booted(text)).plan()).plan.findings.map(({ rule }) => rule)).not.toContain('hardware-missing');
});

test.each([
  ['the device plugin', FEATURE],
  ['the health check', hardware('amd-gpu')],
])('if the file accepts that, %s does not wait for the device', async (_, text) => {
  const world = await edited(text + ACCEPT);
  expect(await world.apply()).toMatchObject({ exit: 3, message: expect.stringContaining('no PCI device') });

  const since = world.clock.now();
  expect(await world.apply()).toMatchObject({ exit: 3 });
  expect(world.clock.now() - since).toBeLessThan(3 * 60_000);
});

test('a node that has the software already gets a warning, and its Talos upgrade', async () => {
  const first = await edited(hardware('amd-gpu') + ACCEPT);
  await first.apply();
  const text = hardware('amd-gpu').replace('worker,', 'worker, talos: v1.12.12,');

  const { steps, findings } = (await (await operatorWorld(text, { inside: first })).plan()).plan;

  expect(steps.map(({ id }) => id)).toContain('upgrade/w-1');
  expect(findings.map(({ rule }) => rule)).toContain('hardware-missing');
});

test('a card older than Turing stops the install of a driver that does not support it', async () => {
  const inside = await booted(hardware('nvidia-legacy'));
  const stops = async (text: string): Promise<boolean> => {
    const { findings } = (await (await operatorWorld(text, { inside })).plan()).plan;
    return findings.some((one) => one.rule === 'nvidia-card-too-old' && one.stops !== undefined);
  };

  expect(await stops(hardware('nvidia-lts'))).toBe(true);
  expect(await stops(`${FILE}features: { nvidia: { nodes: [w-1] } }\n`)).toBe(true);
  expect(await stops(`${FILE}features: { nvidia: { nodes: [w-1], driver: proprietary, branch: lts } }\n`)).toBe(false);
  expect(await stops(hardware('nvidia-legacy'))).toBe(false);
});
