import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { broughtUp, edited, FILE, line } from '../../../support/edited-cluster.ts';
import type { OperatorWorld } from '../../../support/example-world.ts';

const THREE = FILE + line('cp-2', 12) + line('cp-3', 13);
const three = once(() => broughtUp(THREE));
const defrag = (world: OperatorWorld) =>
  world.using((opened) => opened.run(operations.defrag(), {}, new AbortController().signal));

test('a full etcd is defragmented with its leader last, and apply then clears the alarm', async () => {
  const world = await edited(THREE, {}, three);
  world.simulation.fault('cp-1', { kind: 'etcd-size', fileBytes: 3 * 2 ** 30, usedBytes: 2 ** 30 });

  const result = await defrag(world);

  expect(result).toMatchObject({ exit: 0, next: 'ichor etcd alarms --clear' });
  expect(result.outcomes.map(({ step }) => step.node)).toEqual(['cp-2', 'cp-3', 'cp-1']);
  expect((await world.ask('cp-2', (session) => session.etcdStatus())).dbSizeBytes).toBe(2 ** 30);
  expect(await world.apply()).toMatchObject({ exit: 0, outcomes: [{ step: { kind: 'disarm-alarm' } }] });
});

test('no member is defragmented while another one is down', async () => {
  const world = await edited(THREE, {}, three);
  world.simulation.power('cp-3', 'off');

  expect(await defrag(world)).toMatchObject({ exit: 4, outcomes: [] });
});
