/** Without the discovery service, nodes find etcd only at the endpoint. So every operation starts it there, unless an earlier one has chosen. */
import { expect, test } from 'vitest';
import { restore } from '../../../../src/lifecycle/restore/restore-operation.ts';
import type { Plan } from '../../../../src/lifecycle/core/plan/plan.ts';
import { FILE, line } from '../../../support/edited-cluster.ts';
import { operatorWorld } from '../../../support/example-world.ts';
import { createMemoryDatabaseFile } from '../../../support/memory-store.ts';

const NEVER = new AbortController().signal;
const AT_FIRST = FILE + line('cp-2', 12) + line('cp-3', 13);
const AT_LAST = AT_FIRST.replace('//10.0.4.11', '//10.0.4.13');

function starterIn({ steps }: Plan): string | undefined {
  return steps.find(({ kind }) => kind === 'bootstrap-etcd' || kind === 'recover-etcd')?.node;
}

test.each([
  ['the first control plane', AT_FIRST, 'cp-1'],
  ['the last control plane', AT_LAST, 'cp-3'],
  ['a name', AT_FIRST.replace('//10.0.4.11', '//api.example.test'), 'cp-1'],
])('with %s as the endpoint, a bring-up starts etcd on the expected node', async (_, text, starter) => {
  const world = await operatorWorld({ text });

  expect(starterIn((await world.plan()).plan)).toBe(starter);
});

test('a restore onto blank machines starts etcd at the endpoint', async () => {
  const world = await operatorWorld({ text: AT_LAST });
  expect(await world.apply()).toMatchObject({ exit: 0 });
  const snapshot = createMemoryDatabaseFile('saved.db');
  await world.ask('cp-1', (session) => snapshot.save(session.etcdSnapshot({})));

  for (const name of ['cp-1', 'cp-2', 'cp-3'])
    world.simulation.fault(name, { kind: 'boot-entry', entry: 'reset-maintenance' });
  await world.clock.advance(300_000);
  const result = await world.using((opened) => opened.run(restore({ snapshot }), {}, NEVER));

  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(result.outcomes.map(({ step }) => step.id)).toContain('recover-etcd/cp-3');
});

test('a bring-up that was killed right after its bootstrap of another node gets no second etcd', async () => {
  const stop = new AbortController();
  const world = await operatorWorld(
    { text: AT_LAST },
    {
      latencies: { etcdPull: 600_000 },
      onEvent: ({ kind, step }) => void (kind === 'step-started' && step === 'bootstrap-etcd/cp-3' && stop.abort()),
    },
  );
  await world.apply(stop.signal);
  expect(world.changes().filter((call) => call.includes('Bootstrap'))).toEqual([]);
  await world.clock.advance(120_000);

  // Ichor up to 0.7.0 chose the first in the file.
  await world.ask('cp-1', (session) => session.bootstrap({}, {}));
  const next = await operatorWorld({ text: AT_LAST }, { inside: world });
  const result = await next.apply();

  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(next.changes().filter((call) => call.includes('Bootstrap'))).toEqual(['cp-1 Bootstrap 1']);
  expect(next.births()).toBe(1);
});
