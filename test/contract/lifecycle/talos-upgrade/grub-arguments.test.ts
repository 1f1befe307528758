/** With GRUB, the installer may take the kernel arguments from the running config, so that config must be right before it runs. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { schematicId } from '../../../../src/talos/schematic/schematic.ts';
import { broughtUp, edited, FILE, line } from '../../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';

const ARGUMENT = 'intel_iommu=on';
const IMAGE = `image: { kernelArgs: [${ARGUMENT}] }\n`;
const confirmed = ['reboot:cp-1'];

const file = (talos: string, more = ''): string => FILE.replace(line('w-1', 21), '').replace('v1.12.11', talos) + more;
const on11 = once(() => broughtUp(file('v1.11.6')));
const calls = ({ simulation }: OperatorWorld): number => simulation.faults.calls.get('cp-1 Upgrade') ?? 0;

async function commandLine(world: OperatorWorld): Promise<string> {
  return Buffer.from(await world.ask('cp-1', (session) => session.readFile('/proc/cmdline'))).toString();
}

async function applied(text: string, inside: OperatorWorld, more: readonly string[] = []): Promise<OperatorWorld> {
  const world = await operatorWorld({ text }, { inside, confirmed: [...confirmed, ...more] });
  const result = await world.apply();
  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [] } });
  return world;
}

test.each([
  ['v1.11.6', 'v1.11.6'],
  ['v1.11.6', 'v1.13.9'],
  ['v1.11.6', 'v1.14.1'],
  ['v1.13.9', 'v1.13.9'],
  ['v1.14.1', 'v1.14.1'],
])(
  'a node installed with %s and now on %s gets an argument with one upgrade, and loses it with one',
  async (first, talos) => {
    const saved = first === 'v1.11.6' ? on11 : () => broughtUp(file(first));
    const inside = await applied(file(talos), await edited(file(first), {}, saved));
    const before = calls(inside);

    expect(await commandLine(await applied(file(talos, IMAGE), inside))).toContain(ARGUMENT);
    expect(await commandLine(await applied(file(talos), inside))).not.toContain(ARGUMENT);
    expect(calls(inside) - before).toBe(2);
  },
);

test('an argument that is added together with a new minor is in effect after it', async () => {
  const world = await applied(file('v1.12.11', IMAGE), await edited(file('v1.11.6'), {}, on11));

  expect(await commandLine(world)).toContain(ARGUMENT);
});

test('a node that has the schematic without its argument is left alone until `install:NODE` cures it', async () => {
  const world = await edited(file('v1.11.6', IMAGE), { confirmed }, on11);
  const { id, canonical: body } = schematicId({ customization: { extraKernelArgs: [ARGUMENT] } });
  await world.clock.run(world.factories.fetch('https://factory.talos.dev/schematics', { method: 'POST', body }));
  const image = `factory.talos.dev/metal-installer/${id}:v1.11.6`;
  await world.ask('cp-1', (session) => session.upgrade({ image, stage: true }));
  await world.clock.advance(900_000);
  await world.apply();
  expect(await commandLine(world)).not.toContain(ARGUMENT);

  expect((await world.plan()).plan).toMatchObject({
    steps: [],
    findings: expect.arrayContaining([
      expect.objectContaining({ rule: 'image-content', hint: expect.stringContaining('--confirm install:cp-1') }),
    ]),
  });
  expect(await commandLine(await applied(file('v1.11.6', IMAGE), world, ['install:cp-1']))).toContain(ARGUMENT);
});
