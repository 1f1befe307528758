/** An upgraded node keeps the config of Talos 1.13, while a rebuild gives it the documents and defaults of 1.14. */
import { expect, test } from 'vitest';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { defaultsAfter, lackedDefaults } from '../../../../src/observe/machine-config/new-defaults.ts';
import { variedFile, verdict } from '../../../support/checked.ts';
import { activeText, operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';

const SUBNETS =
  '{ cluster: { network: { podSubnets: [10.42.0.0/16, "fd00:42::/108"], serviceSubnets: [10.43.0.0/16, "fd00:43::/108"] } } }';
const MASK = '{ cluster: { controllerManager: { extraArgs: { node-cidr-mask-size-ipv6: "112" } } } }';
/** Talos 1.14 accepts this range in the old field, and refuses it in KubeNetworkConfig. */
const LARGE_RANGE = '{ cluster: { network: { serviceSubnets: [10.96.0.0/11] } } }';
const signal = new AbortController().signal;

const file = (talos: string, patches: string): string =>
  variedFile(`w: null, cp: { boot: { backup: usb } }, scheduling: true, talos: ${talos}, patches: [${patches}]`);
const rebuilding = (inside: OperatorWorld, patches: string, options: WorldOptions = {}) =>
  operatorWorld(file('v1.14.7', patches), { inside, confirmed: ['destroy:lab/system-disks'], ...options });
const rebuild = (world: OperatorWorld, wipeDisk = false) =>
  world.using((one) => one.run(operations.rebuildAll({ wipeDisk }), {}, signal));
const wipesOf = (world: OperatorWorld) => world.changes().filter((call) => call.includes('Reset'));

async function upgraded(patches: string, versions = ['v1.13.9', 'v1.14.7']): Promise<OperatorWorld> {
  const inside = await operatorWorld(file('v1.13.9', patches));
  for (const talos of versions) {
    const { exit, message } = await (
      await operatorWorld(file(talos, patches), { inside, confirmed: ['reboot:cp'] })
    ).apply();
    expect(exit, message).toBe(0);
  }

  return inside;
}

test.each([
  ['by the node', ['v1.13.9', 'v1.14.7'], false],
  ['by known rules, if no node runs that Talos', ['v1.13.9'], true],
])('a config that the blank node would refuse is found before the wipe: %s', async (_, versions, wipeDisk) => {
  const world = await rebuilding(await upgraded(LARGE_RANGE, versions), LARGE_RANGE);

  const { exit, message, hint } = await rebuild(world, wipeDisk);

  expect(message).toMatch(/^cp would refuse its config after the wipe: .*is too large/);
  expect([exit, wipesOf(world), hint?.includes('No node runs')]).toEqual([4, [], wipeDisk]);
});

test('the mask of the pod subnets reaches every node, from whatever patch', async () => {
  const found = await verdict(`talos: v1.14.1, patches: [${SUBNETS}], cp: { patches: [${MASK}] }`);

  expect(found).not.toContain('error talos-refuses');
});

test('the plan names each gained default, and its patch keeps the default off', async () => {
  const patches = `${SUBNETS}, ${MASK}`;
  const home = await upgraded(patches);
  const gainsOf = async (world: OperatorWorld) => {
    const { plan } = await world.using((one) => one.preview(operations.rebuildAll(), signal));
    return plan.findings.filter(({ rule }) => rule === 'rebuild-new-default');
  };
  const gains = await gainsOf(await rebuilding(home, patches));
  const world = await rebuilding(home, [patches, ...gains.map(({ hint = '' }) => /`(\{.*\})`/.exec(hint)?.[1])].join());

  expect(gains).toHaveLength(3);
  expect(await gainsOf(world)).toEqual([]);
  const { exit, message } = await rebuild(world);
  expect(exit, message).toBe(0);
  expect(lackedDefaults(await activeText(world, 'cp'))).toHaveLength(3 + defaultsAfter('v1.14.7').length);
});

test('a refusal after the wipe does not claim that nothing was changed', async () => {
  const world: OperatorWorld = await rebuilding(await upgraded(''), '', {
    onEvent() {
      const wanted = world.rendered.get('cp') ?? { config: '' };
      if (wipesOf(world).length > 0)
        Object.assign(wanted, { config: wanted.config.replace('10.96.0.0/12', '10.96.0.0/11') });
    },
  });

  const { hint, message } = await rebuild(world);

  expect(message).toContain('cp refuses its config');
  expect(hint).toMatch(/^This run has already erased data on cp\./);
});
