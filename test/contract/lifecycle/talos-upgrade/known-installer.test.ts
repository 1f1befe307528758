/** Where Ichor knows the running installer, another one in the file is an ordinary upgrade, however often the run is interrupted. */
import { describe, expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import type { RunEvent } from '../../../../src/lifecycle/core/engine/event.ts';
import { pendingDifferences } from '../../../../src/lifecycle/core/plan/plan.ts';
import { broughtUp, edited, FILE } from '../../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';

const SCHEMATIC = '';
const OWN = 'installer: "registry.lan/own/first:r1"';
const OTHER = 'installer: "registry.lan/own/second:r1"';
/** Takes a reboot of its own once the upgrade is under way. */
const LATER = 'patches: [{ machine: { files: [{ path: /var/later, op: create, content: x, permissions: 0o644 }] } }]\n';
const confirmed = ['reboot:cp-1'];

const fileWith = (image: string, talos = 'v1.13.9'): string =>
  `${FILE.replace('v1.12.11', talos).replace(/ {2}w-1.*\n/, '')}scheduling: true\nimage: { ${image} }\n`;
const installed = {
  [SCHEMATIC]: once(() => broughtUp(fileWith(SCHEMATIC))),
  [OWN]: once(() => broughtUp(fileWith(OWN))),
};

async function dueIn(world: OperatorWorld): Promise<readonly string[]> {
  const { plan } = await world.plan();
  return [
    ...plan.steps.filter(({ impact }) => ['upgrade', 'reboot'].includes(impact)).map(({ kind }) => kind),
    ...pendingDifferences(plan).flatMap(({ confirm }) => confirm ?? 'a difference'),
  ];
}

const installs = ({ simulation }: OperatorWorld) => simulation.view('cp-1').machine.installation;

test.each([
  ['a schematic to an own installer', SCHEMATIC, OWN],
  ['an own installer to another', OWN, OTHER],
  ['an own installer to a schematic', OWN, SCHEMATIC],
] as const)('from %s is one upgrade, without a consent', async (_, from, to) => {
  const world = await edited(fileWith(to), { confirmed }, installed[from]);

  expect(await dueIn(world)).toEqual(['upgrade']);
  expect(await world.apply()).toMatchObject({ exit: 0 });
  world.simulation.fault('cp-1', { kind: 'restart' });
  await world.clock.advance(600_000);
  expect(await dueIn(world)).toEqual([]);
});

test.each([
  ['the same version', 'v1.13.9', 'registry.lan/own/first:r1'],
  ['a later version of the schematic', 'v1.13.10', undefined],
])('after another tool has installed %s, the consents decide', async (_, talos, own) => {
  const inside = await edited(fileWith(SCHEMATIC), {}, installed[SCHEMATIC]);
  const image = own ?? /factory\S+:/.exec(inside.rendered.get('cp-1')?.config ?? '')?.[0] + talos;
  await inside.ask('cp-1', (session) => session.upgrade({ image, stage: false, rebootMode: 'default' }));
  await inside.clock.advance(1_200_000);

  expect(await dueIn(await operatorWorld(fileWith(OWN, talos), { inside }))).toEqual(['install:cp-1']);
  for (const [word, due] of [
    ['install:cp-1', ['upgrade']],
    ['adopt:cp-1/installer', []],
  ] as const)
    expect(await dueIn(await operatorWorld(fileWith(OWN, talos), { inside, confirmed: [word] }))).toEqual(due);
});

test('after a rollback, the schematic that the node reports is not doubted', async () => {
  const inside = await edited(fileWith(OWN), { confirmed }, installed[SCHEMATIC]);
  await inside.apply();

  expect(await inside.work({ verb: 'rollback', node: 'cp-1' })).toMatchObject({ exit: 0 });
  expect(await dueIn(await operatorWorld(fileWith(SCHEMATIC), { inside }))).toEqual([]);
});

describe.each([
  ['a schematic', SCHEMATIC],
  ['an own installer', OWN],
] as const)('an upgrade from %s', (_, from) => {
  const text = fileWith(OTHER) + LATER;
  const isMoment = ({ kind, step = '', ...rest }: RunEvent): boolean =>
    kind === 'step-started' ||
    (step.startsWith('upgrade/') &&
      kind === 'step-waiting' &&
      /to answer again|to keep|to finish booting/.test(JSON.stringify(rest))) ||
    (step.startsWith('upgrade/') && ['step-progress', 'step-done'].includes(kind));

  test(
    'can be interrupted at every step, and is done once although the next run reboots the node',
    { timeout: 400_000 },
    async () => {
      for (let moment = 1; ; moment++) {
        const kill = new AbortController();
        let seen = 0;
        const onEvent = (event: RunEvent): void => void (isMoment(event) && ++seen === moment && kill.abort());
        const inside = await edited(fileWith(OTHER), { confirmed, onEvent }, installed[from]);
        const good = installs(inside)?.current;
        await inside.apply(kill.signal);
        const last = inside.events.filter(isMoment)[moment - 1];
        if (last === undefined) return expect(moment).toBeGreaterThan(6);

        const next = await operatorWorld(text, { inside, confirmed });
        const result = await next.apply();

        const at = JSON.stringify(last);
        expect(result, `${at}: ${result.message}`).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
        expect(installs(next)?.previous, at).toEqual(good);
      }
    },
  );
});

test('a power cut after the upgrade step of an interrupted run leaves no doubt', async () => {
  const kill = new AbortController();
  const onEvent = ({ kind, step }: RunEvent): void =>
    void (kind === 'step-done' && step === 'upgrade/cp-1' && kill.abort());
  const world = await edited(fileWith(OTHER), { confirmed, onEvent }, installed[OWN]);
  await world.apply(kill.signal);

  world.simulation.fault('cp-1', { kind: 'restart' });
  await world.clock.advance(600_000);

  expect(await dueIn(world)).toEqual([]);
});
