/** The file claims only what a run has sent. A value that somebody sets by hand later is not removed without `--prune`. */
import { expect, test } from 'vitest';
import { edited, FILE, patched } from '../../../support/edited-cluster.ts';
import { activeText, operatorWorld } from '../../../support/example-world.ts';

test.each([
  ['lacks its consent', '{ machine: { env: { GODEBUG: a } } }', 'env: { GODEBUG: b }'],
  [
    'is refused by its step',
    '{ machine: { time: { servers: [10.0.4.5] }, sysfs: { kernel.mm.ksm.run: "1" } } }',
    'sysfs: { kernel.mm.ksm.run: "0" }',
  ],
])('a setting that %s is not claimed', async (_, patch, byHand) => {
  const world = await edited(patched(patch));
  world.simulation.fault('cp-1', { kind: 'time-server-silent', server: '10.0.4.5' });
  expect((await world.apply()).exit).not.toBe(0);

  const config = (await activeText(world, 'cp-1')).replace(/^machine:\n/m, `machine:\n    ${byHand}\n`);
  await world.ask('cp-1', (session) => session.applyConfiguration({ config, mode: 'auto' }));
  await world.clock.advance(600_000);

  const { plan } = await (await operatorWorld({ text: FILE }, { inside: world })).plan();

  expect(plan.steps.filter(({ kind }) => kind !== 'probe-pods')).toEqual([]);
  expect(plan.differences).toMatchObject([{ node: 'cp-1', why: expect.stringContaining('--prune') }]);
});

test('a silent time server is not written into META', async () => {
  const text = `${FILE}image: { staticAddress: true }\n`;
  const before = await edited(text);
  expect(await before.apply()).toMatchObject({ exit: 0 });

  const withServer = text.replace('network: {', 'network: { timeservers: [10.0.4.5],');
  const world = await operatorWorld({ text: withServer }, { inside: before });
  for (const name of ['cp-1', 'w-1']) world.simulation.fault(name, { kind: 'time-server-silent', server: '10.0.4.5' });
  const result = await world.apply();

  expect(result.message).toContain('cannot reach any of its new time servers');
  expect(result.hint).toContain('Nothing was changed.');
  expect((await (await operatorWorld({ text }, { inside: world })).plan()).plan.steps).toEqual([]);
});
