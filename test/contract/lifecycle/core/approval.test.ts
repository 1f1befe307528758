/** What was approved bounds what runs: every operation × another run that finishes during the prompt, and the rounds after the first. */
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import type { Plan, RunRequest } from '../../../../src/lifecycle/core/index.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { anyOperation, OPERATION_NAMES } from '../../../support/any-operation.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { broughtUp } from '../../../support/edited-cluster.ts';
import { activeText, operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';

type Name = (typeof OPERATION_NAMES)[number];

const { signal } = new AbortController();
const BASE = fileOf({ controlPlanes: 1, workers: 1 }).replaceAll(
  /^ {4}address: 10\.0\.4\.(\d+)$/gm,
  '$&\n    power: { redfish: { address: 10.0.9.$1 } }',
);
const file = ({ mtu = 1400, files = 1000, maps = 1000 } = {}, base = BASE): string =>
  `${base.replace('network:\n', `network:\n  cni: { cilium: { values: { MTU: ${mtu} } } }\n`)}patches: [{ machine: { sysctls: { fs.file-max: "${files}", vm.max_map_count: "${maps}" } } }]\n`;
const up = once(() => broughtUp(file()));
const open = async (options: WorldOptions = {}) =>
  operatorWorld(file({ files: 1111 }), { inside: (await up())(), ...options });
const apply = (world: OperatorWorld, request: RunRequest) => world.using((opened) => opened.apply(request, signal));
const started = ({ events }: OperatorWorld) =>
  events.flatMap(({ kind, step }) => (kind === 'step-started' ? [step] : []));
const ids = (plan: Plan | undefined) => plan?.steps.map(({ id }) => id) ?? [];

/** Edits a node's config as talosctl would, without the Lease. */
async function editOnNode(world: OperatorWorld, node: string): Promise<void> {
  const config = (await activeText(world, node)).replace('vm.max_map_count: "1000"', 'vm.max_map_count: "2222"');
  await world.ask(node, (session) => session.applyConfiguration({ config, mode: 'no-reboot' }));
}

const THREE = fileOf({ controlPlanes: 3, workers: 1 });
const threeUp = once(() => broughtUp(file({}, THREE)));
/** The repairs, each with the fault that gives it something to do. The other run makes the same repair first. */
const FAULTS: Partial<Record<Name, (world: OperatorWorld) => void>> = {
  powerOn: ({ simulation }) => simulation.power('w-1', 'off'),
  clearAlarms: ({ simulation }) => simulation.fault('cp-1', { kind: 'etcd-size', fileBytes: 2.4e9, usedBytes: 1e8 }),
  recover: ({ simulation }) => ['cp-2', 'cp-3'].forEach((node) => simulation.fault(node, { kind: 'dead' })),
};

test.each(OPERATION_NAMES)(
  '%s runs only what was approved, if another run finishes during the prompt',
  async (name) => {
    const needsThree = name === 'drillVip' || name === 'recover';
    const base = needsThree ? THREE : BASE;
    const inside = (await (needsThree ? threeUp : up)())();
    const world = await operatorWorld(file({ files: 1111 }, base), {
      inside,
      rotates: name === 'rotate' ? 'talos-ca' : undefined,
    });
    const other = await operatorWorld(file({ mtu: 1300, maps: 2222 }, base), { inside, computer: 'there' });
    const snapshot = await world.ask('cp-1', (session) => buffer(session.etcdSnapshot({})));
    FAULTS[name]?.(world);
    await world.clock.advance(60_000);
    const askConsent = async () => true;
    const asked: Plan[] = [];
    let othersExit: number | undefined;
    const approve = async (plan: Plan): Promise<boolean> => {
      if (asked.push(plan) > 1) return false;
      const operation = anyOperation(name in FAULTS ? name : 'apply', 'w-1', snapshot);
      othersExit = (await other.using((opened) => opened.run(operation, { askConsent }, signal))).exit;
      // The check for repeated calls counts those of all runs.
      (world.simulation.faults.calls as Map<string, number>).clear();
      return true;
    };

    const result = await world.using((opened) =>
      opened.run(anyOperation(name, 'w-1', snapshot), { approve, askConsent }, signal),
    );

    expect(othersExit, result.message).toBe(0);
    const unshown = started(world).filter((id = '') => !ids(asked[0]).includes(id));

    // A rebuild announces the install that follows its wipes.
    if (name.startsWith('rebuild')) expect([result.exit, asked.length]).toEqual([0, 1]);
    else expect(unshown).toEqual([]);
    if (name === 'rebuild') expect(ids((await other.plan()).plan)).toContain('change-config/w-1');
    if (name === 'apply') expect([result.exit, asked.length]).toEqual([4, 2]);
    if (name === 'apply' || name in FAULTS) expect(started(world)).toEqual([]);
  },
);

test.each([
  ['an add-on', { mtu: 1300 }, 'update Cilium'],
  ['the same setting', { files: 2222 }, 'fs.file-max'],
  ['a setting', { maps: 2222 }, 'vm.max_map_count'],
])(
  'where nobody can be asked, a change of %s before the Lease is taken ends the run with 4',
  async (_, edit, named) => {
    const world = await open();
    const other = await operatorWorld(file(edit), { inside: world, computer: 'there' });
    const interfere = once(() => other.apply());
    const operation = { ...operations.apply(), readFindings: () => interfere().then(() => []) };

    const result = await world.using((opened) => opened.run(operation, {}, signal));

    expect(result).toMatchObject({ exit: 4, outcomes: [], message: expect.stringMatching(`out of date.*${named}`) });
    expect(ids((await other.plan()).plan)).toEqual([]);
  },
);

test.each([
  ['Talos version', 'talos: v1.13.10'],
  ['extension', 'image: { extensions: [iscsi-tools] }'],
])("`--yes` does not undo a node's new %s", async (_, key) => {
  const onNode = (role: string, line: string): string => file().replace(`    role: ${role}\n`, `$&    ${line}\n`);
  const inside = (await up())();
  const world = await operatorWorld(onNode('controlplane', 'labels: { rack: a }'), { inside });
  const other = await operatorWorld(onNode('worker', key), { inside, computer: 'there' });
  const interfere = once(async () => {
    expect(await other.apply()).toMatchObject({ exit: 0 });
    (world.simulation.faults.calls as Map<string, number>).clear();
  });
  const operation = { ...operations.apply(), readFindings: () => interfere().then(() => []) };

  const result = await world.using((opened) => opened.run(operation, {}, signal));

  expect(result).toMatchObject({ exit: 4, outcomes: [], message: expect.stringMatching(/out of date.*w-1/) });
  expect(ids((await other.plan()).plan)).toEqual([]);
});

test('the second question shows the change that would be undone, and a yes runs it', async () => {
  const world = await open();
  const other = await operatorWorld(file({ mtu: 1300 }), { inside: world, computer: 'there' });
  const asked: Plan[] = [];

  const result = await apply(world, {
    approve: async (plan) => asked.push(plan) > 1 || (await other.apply()).exit === 0,
  });

  expect(result.exit, result.message).toBe(0);
  expect(asked.map((plan) => ids(plan).includes('install-addon/cni'))).toEqual([false, true]);
});

test('a run whose work somebody else has done during the prompt asks nothing more', async () => {
  const world = await open();
  const other = await operatorWorld(file({ files: 1111 }), { inside: world, computer: 'there' });
  let questions = 0;

  const result = await apply(world, { approve: async () => ++questions === 1 && (await other.apply()).exit === 0 });

  expect(result).toMatchObject({ exit: 0, outcomes: [] });
});

test.each(['a person', '--yes', 'a saved plan'])('an edit on a node during the run stays, with %s', async (mode) => {
  const world = await open();
  let questions = 0;
  const request = {
    prepare: once(() => editOnNode(world, 'w-1')),
    ...(mode === 'a person' && { approve: async () => ++questions === 1 }),
    ...(mode === 'a saved plan' && { expected: (await world.plan()).plan }),
  };

  expect(await apply(world, request)).toMatchObject({
    exit: 4,
    hint: expect.stringContaining('earlier plan are done'),
  });
  expect(await activeText(world, 'w-1')).toMatch(/file-max: "1111"[^]*max_map_count: "2222"/);
});

test.each([
  [0, 'the approved edit', false],
  [4, 'another change too', true],
])('a saved plan ends with %i if a node that it could not read needs %s', async (exit, _, isEdited) => {
  const world = await open();
  if (isEdited) await editOnNode(world, 'w-1');
  world.simulation.fault('w-1', { kind: 'silent' });
  await world.clock.advance(120_000);
  const { plan: expected } = await world.plan();

  const result = await apply(world, {
    expected,
    prepare: async () => void world.simulation.fault('w-1', { kind: 'heal' }),
  });

  expect(result.exit, result.message).toBe(exit);
});

const ONE = fileOf({ controlPlanes: 1, workers: 0 });
const at = (talos: string, kubernetes: string): string =>
  ONE.replace(/^talos: .*/m, `talos: ${talos}`).replace(/^kubernetes: .*/m, `kubernetes: ${kubernetes}`);

test.each([
  ['a VIP as the new endpoint', ONE.replace('4.100:', '4.101:').replace(/ +vip: .*\n/, ''), ONE, 'interrupt:cp-1'],
  ['an upgrade whose later stage reboots', at('v1.13.9', 'v1.31.9'), at('v1.14.1', 'v1.33.4'), 'reboot:cp-1'],
])('%s asks for its consent before the first change, and for approval once', async (_, before, after, consent) => {
  const inside = await operatorWorld(before);
  await inside.apply();

  expect(await (await operatorWorld(after, { inside })).apply()).toMatchObject({
    exit: 4,
    outcomes: [],
    hint: expect.stringContaining(consent),
  });

  let questions = 0;
  const result = await apply(await operatorWorld(after, { inside, confirmed: [consent] }), {
    approve: async () => ++questions === 1,
  });

  expect(result.exit, result.message).toBe(0);
});

test('a change that waits for new control planes offers its consent at the start', async () => {
  const three = fileOf({ controlPlanes: 3, workers: 0 });
  const inside = await operatorWorld(three);
  await (await operatorWorld(ONE, { inside })).apply();

  const { plan } = await (await operatorWorld(three.replace('cp-1:', 'attic:'), { inside })).plan();

  expect(plan.consents).toMatchObject([{ action: 'rename', subject: 'attic' }]);
});

test('a run that ends unhealthy names the consent that its cure lacks', async () => {
  const quota = '{ cluster: { etcd: { extraArgs: { quota-backend-bytes: "4294967296" } } } }';
  const world = await operatorWorld(file().replace('    role: controlplane\n', `$&    patches: [${quota}]\n`), {
    inside: (await up())(),
  });
  world.simulation.fault('cp-1', { kind: 'etcd-size', fileBytes: 2.2e9, usedBytes: 2.19e9 });

  expect(await world.apply()).toMatchObject({ exit: 3, hint: expect.stringContaining('--confirm reboot:cp-1') });
});
