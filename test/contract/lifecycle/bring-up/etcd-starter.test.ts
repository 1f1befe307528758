/** Without the discovery service, nodes find etcd only at the endpoint. So every operation starts it there, unless an earlier one has chosen. */
import { expect, test } from 'vitest';
import { restore } from '../../../../src/lifecycle/restore/restore-operation.ts';
import type { Plan } from '../../../../src/lifecycle/core/plan/plan.ts';
import { FILE, line } from '../../../support/edited-cluster.ts';
import { operatorWorld } from '../../../support/example-world.ts';
import { createMemoryDatabaseFile } from '../../../support/memory-store.ts';

const NEVER = new AbortController().signal;
const WITHOUT_DISCOVERY = 'patches: [{ cluster: { discovery: { enabled: false } } }]\n';
const AT_FIRST = FILE + line('cp-2', 12) + line('cp-3', 13) + WITHOUT_DISCOVERY;
const AT_LAST = AT_FIRST.replace('//10.0.4.11', '//10.0.4.13');
const AT_NAME = AT_FIRST.replace('//10.0.4.11', '//api.example.test');
const AT_VIP = AT_FIRST.replace('//10.0.4.11', '//10.0.4.10').replace('network: {', 'network: { vip: 10.0.4.10,');

function starterIn({ steps }: Plan): string | undefined {
  return steps.find(({ kind }) => kind === 'bootstrap-etcd' || kind === 'recover-etcd')?.node;
}

test.each([
  ['the first control plane', AT_FIRST, 'cp-1'],
  ['the last control plane', AT_LAST, 'cp-3'],
  ['a name', AT_NAME, 'cp-1'],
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

test.each([
  ['its address', AT_LAST, 'the API server of cp-3 is ready'],
  ['a VIP', AT_VIP, 'the API server of cp-. is ready'],
  ['a name', AT_NAME, 'the API server of cp-1, cp-2, cp-3 is ready'],
])('a restore that erases cp-1 reboots no worker before the endpoint answers at %s', async (_, text, evidence) => {
  const world = await operatorWorld(
    { text: text.replace(WITHOUT_DISCOVERY, '') },
    { confirmed: ['overwrite:etcd', 'erase:cp-1'] },
  );
  expect(await world.apply()).toMatchObject({ exit: 0 });

  const snapshot = createMemoryDatabaseFile('saved.db');
  await world.ask('cp-1', (session) => snapshot.save(session.etcdSnapshot({})));

  const result = await world.using((opened) => opened.run(restore({ snapshot }), {}, NEVER));

  expect(result, result.message).toMatchObject({ exit: 0 });

  const answered = world.events.findLast(({ step }) => step === 'await-endpoint');
  const rebooting = world.events.find(({ kind, step }) => kind === 'step-started' && step === 'reboot-watchers/w-1');
  expect(answered).toMatchObject({ evidence: expect.stringMatching(evidence) });
  expect(rebooting?.seq).toBeGreaterThan(answered?.seq ?? Infinity);
});

/** Ichor up to 0.7.0 bootstrapped the first in the file. */
async function killedAfterBootstrapOfFirst(text: string) {
  const stop = new AbortController();
  const world = await operatorWorld(
    { text },
    {
      latencies: { etcdPull: 600_000 },
      onEvent: ({ kind, step }) => void (kind === 'step-started' && step === 'bootstrap-etcd/cp-3' && stop.abort()),
    },
  );
  await world.apply(stop.signal);
  expect(world.changes().filter((call) => call.includes('Bootstrap'))).toEqual([]);

  await world.clock.advance(120_000);
  await world.ask('cp-1', (session) => session.bootstrap({}, {}));

  return operatorWorld({ text }, { inside: world });
}

test('a bring-up that was killed right after its bootstrap of another node gets no second etcd', async () => {
  const next = await killedAfterBootstrapOfFirst(AT_LAST.replace(WITHOUT_DISCOVERY, ''));
  const result = await next.apply();

  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(next.changes().filter((call) => call.includes('Bootstrap'))).toEqual(['cp-1 Bootstrap 1']);
  expect(next.births()).toBe(1);
});

test('without discovery, the run then says why nobody joins, and its advice completes the cluster', async () => {
  const next = await killedAfterBootstrapOfFirst(AT_LAST);
  await next.clock.advance(900_000);

  const stuck = await next.apply();
  expect(JSON.stringify(stuck)).toContain('Set `endpoint` to the address of cp-1 until all have joined');

  const advised = await operatorWorld({ text: AT_FIRST }, { inside: next });
  const result = await advised.apply();

  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(advised.births()).toBe(1);
});
