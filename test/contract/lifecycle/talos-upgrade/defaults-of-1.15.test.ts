/** Talos 1.15 generates more settings for a new cluster. An upgraded cluster gets none of them unasked, so that it can roll back. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { validateConfig } from '../../../../src/talos/validate/validate.ts';
import { broughtUp, edited, FILE, line } from '../../../support/edited-cluster.ts';
import { activeText, operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { importRunning } from '../../../support/imported-life.ts';
import { saveWorld } from '../../../support/saved-world.ts';

const OF_1_15 = /DiskSMARTConfig|WorkloadResourceConfig|readinessCheck|trustdCheckExtKeyUsage|Etcd(?:CA|Member)Config/g;
const CONFIRMED = { confirmed: ['reboot:cp-1', 'interrupt:cp-1'] };

const file = (talos: string): string => FILE.replace('v1.12.11', talos).replace('v1.33.6', 'v1.36.3');
const NEW = file('v1.15.0');
const withPatch = (kind: string, rest: string): string =>
  `${NEW}patches: [{ apiVersion: v1alpha1, kind: ${kind}, ${rest} }]\n`;

async function additions(world: OperatorWorld, node: string): Promise<readonly string[]> {
  return (await activeText(world, node)).match(OF_1_15) ?? [];
}

async function settled(world: OperatorWorld): Promise<OperatorWorld> {
  const run = await world.apply();
  expect(run.exit, run.message).toBe(0);

  const { steps, differences } = (await world.plan()).plan;
  expect([steps, differences.filter(({ isInert }) => !isInert)]).toEqual([[], []]);
  return world;
}

const created = once(() => broughtUp(NEW));
const JOINING = `${line('w-2', 22)}${line('cp-2', 12)}${line('cp-3', 13)}`;

/** The simulation also has the blank machines that join later. */
const upgradedFrom = (talos: string) =>
  once(async () => {
    const old = await settled(await operatorWorld(file(talos), { inside: await operatorWorld(file(talos) + JOINING) }));
    return saveWorld(await settled(await operatorWorld(NEW, { inside: old, ...CONFIRMED })));
  });
const UPGRADED = { 'v1.13.9': upgradedFrom('v1.13.9'), 'v1.14.9': upgradedFrom('v1.14.9') };

test('a new cluster gets all that talosctl 1.15 generates, and imports without a patch', async () => {
  const world = await edited(NEW, {}, created);
  const everywhere = ['DiskSMARTConfig', 'WorkloadResourceConfig', 'readinessCheck'];

  const { text, variables } = await importRunning(world);

  expect(await additions(world, 'cp-1')).toEqual([...everywhere, 'EtcdCAConfig', 'EtcdMemberConfig']);
  expect(await additions(world, 'w-1')).toEqual(['trustdCheckExtKeyUsage', ...everywhere]);
  expect([text.match(OF_1_15), variables]).toEqual([null, []]);
});

test.each(['v1.13.9', 'v1.14.9'] as const)(
  'a cluster from %s stays readable for Talos 1.14 after an edit, and new nodes are like the old ones',
  async (from) => {
    const text = `${NEW}${JOINING}labels: { a: b }\n`;

    const world = await settled(await edited(text, CONFIRMED, UPGRADED[from]));

    for (const node of ['cp-1', 'cp-2', 'w-1', 'w-2']) {
      const { load, errors } = validateConfig(await activeText(world, node), { talos: 'v1.14.9', mode: 'metal' });
      expect([await additions(world, node), load, errors], node).toEqual([[], [], []]);
    }
  },
);

test.each([
  ['v1.14.9', withPatch('DiskSMARTConfig', ''), ['DiskSMARTConfig']],
  ['v1.13.9', withPatch('DiskSMARTConfig', 'interval: 1h'), ['DiskSMARTConfig']],
  ['v1.14.9', withPatch('DiskSMARTConfig', '$patch: delete'), []],
  ['v1.14.9', withPatch('KubePrismConfig', 'readinessCheck: true'), ['readinessCheck']],
  ['v1.14.9', withPatch('ResolverConfig', 'hostDNS: { logLevel: warn }'), []],
] as const)('a cluster from %s gets only what its file asks for (%#)', async (from, text, wanted) => {
  const world = await settled(await edited(text, CONFIRMED, UPGRADED[from]));

  expect(await additions(world, 'w-1')).toEqual(wanted);

  const unpatched = await settled(await operatorWorld({ text: NEW }, { inside: world, ...CONFIRMED }));
  expect(await additions(unpatched, 'w-1')).not.toContain('WorkloadResourceConfig');
});

test('a new setting of 1.15 may come in the same edit as the upgrade', async () => {
  const text = withPatch('SecurityProfileConfig', 'ignoreCtrlAltDelete: true');

  const world = await settled(await edited(text, CONFIRMED, () => broughtUp(file('v1.14.9'))));

  expect(await activeText(world, 'cp-1')).toContain('ignoreCtrlAltDelete');
  expect(await additions(world, 'cp-1')).toEqual([]);
});

test("a worker does not check trustd's certificate while the file keeps a control plane on 1.14", async () => {
  const world = await settled(await operatorWorld(NEW.replace('controlplane,', 'controlplane, talos: v1.14.9,')));

  expect(await additions(world, 'w-1')).toEqual(['DiskSMARTConfig', 'WorkloadResourceConfig', 'readinessCheck']);
});
