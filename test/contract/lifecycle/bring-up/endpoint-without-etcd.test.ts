/** Without discovery, a control plane finds etcd only at the endpoint. No command may promise a join while that machine has none. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { converge } from '../../../../src/lifecycle/apply/index.ts';
import { rebuild } from '../../../../src/lifecycle/rebuild/rebuild-operation.ts';
import { restore } from '../../../../src/lifecycle/restore/restore-operation.ts';
import { reset } from '../../../../src/lifecycle/teardown/reset-operation.ts';
import { broughtUp, edited, FILE, line } from '../../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { createMemoryDatabaseFile } from '../../../support/memory-store.ts';

const NEVER = new AbortController().signal;
const WITHOUT_DISCOVERY = 'patches: [{ cluster: { discovery: { enabled: false } } }]\n';
const AT_FIRST = FILE + line('cp-2', 12) + line('cp-3', 13) + WITHOUT_DISCOVERY;
const AT_LAST = AT_FIRST.replace('//10.0.4.11', '//10.0.4.13');
const DISCOVERING = AT_LAST.replace(WITHOUT_DISCOVERY, '');
const ADVICE = 'Set `endpoint` to the address of cp-1';

const undiscovering = once(() => broughtUp(AT_LAST));
const discovering = once(() => broughtUp(DISCOVERING));

async function blank(world: OperatorWorld, names: readonly string[]): Promise<void> {
  for (const name of names) world.simulation.fault(name, { kind: 'boot-entry', entry: 'reset-maintenance' });
  await world.clock.advance(300_000);
}

async function expectAdviceToWork(inside: OperatorWorld, text = AT_FIRST): Promise<void> {
  const result = await (await operatorWorld({ text }, { inside })).apply();

  expect(result, result.message).toMatchObject({ exit: 0 });
}

test('a rebuild of the endpoint is refused before the wipe', async () => {
  const world = await edited(AT_LAST, { confirmed: ['erase:cp-3'] }, undiscovering);

  const result = await world.using((opened) => opened.run(rebuild({ node: 'cp-3' }), {}, NEVER));

  expect(result).toMatchObject({ exit: 4, outcomes: [], hint: expect.stringContaining(ADVICE) });
});

test.each([
  ['another control plane', AT_LAST, undiscovering, 'cp-2'],
  ['the endpoint with discovery', DISCOVERING, discovering, 'cp-3'],
])('a rebuild of %s goes ahead', async (_, text, saved, node) => {
  const world = await edited(text, { confirmed: [`erase:${node}`] }, saved);

  const result = await world.using((opened) => opened.run(rebuild({ node }), {}, NEVER));

  expect(result, result.message).toMatchObject({ exit: 0 });
});

test('a reset of the endpoint warns, the next apply refuses at once, and its advice works', async () => {
  const world = await edited(AT_LAST, { confirmed: ['erase:cp-3'] }, undiscovering);
  expect(JSON.stringify(await world.preview({ verb: 'reboot', node: 'cp-3' }))).not.toContain(ADVICE);

  const wiped = await world.using((opened) => opened.run(reset({ node: 'cp-3', what: [], graceful: true }), {}, NEVER));
  expect(wiped, wiped.message).toMatchObject({ exit: 0 });
  expect(wiped.plan?.findings).toContainEqual(
    expect.objectContaining({ rule: 'endpoint-goes', hint: expect.stringContaining(ADVICE) }),
  );

  const refused = await world.apply();
  expect(refused).toMatchObject({ exit: 4, hint: expect.stringContaining(ADVICE) });
  expect(refused.plan?.steps.filter(({ node }) => node === 'cp-3')).toEqual([]);

  await expectAdviceToWork(world);
});

async function restoredWithoutEndpoint(text: string, saved: typeof discovering) {
  const world = await edited(text, { confirmed: ['forget:cp-3'] }, saved);
  const snapshot = createMemoryDatabaseFile('saved.db');
  await world.ask('cp-1', (session) => snapshot.save(session.etcdSnapshot({})));
  await blank(world, ['cp-1', 'cp-2', 'cp-3']);
  world.simulation.power('cp-3', 'off');

  const result = await world.using((opened) => opened.run(restore({ snapshot }), {}, NEVER));
  expect(result, result.message).toMatchObject({ exit: 0 });

  return { world, result };
}

test.each([
  ['without', AT_LAST, undiscovering, []],
  ['with', DISCOVERING, discovering, ['join-etcd/cp-2']],
])('%s discovery, a restore that lacks the endpoint reboots no worker', async (_, text, saved, joins) => {
  const { world, result } = await restoredWithoutEndpoint(text, saved);

  const steps = result.plan?.steps ?? [];
  expect(steps.filter(({ node }) => node === 'w-1')).toEqual([]);
  expect(steps.filter(({ kind }) => kind === 'join-etcd').map(({ id }) => id)).toEqual(joins);
  expect(JSON.stringify(result.plan?.findings)).toContain('cp-3 is the endpoint 10.0.4.13');
  expect(result.hint).toContain(ADVICE);

  world.simulation.power('cp-3', 'on');
  await world.clock.advance(300_000);
  await expectAdviceToWork(world, text.replace('//10.0.4.13', '//10.0.4.11'));
});

test('the advice also works if the endpoint is gone for good', async () => {
  const { world } = await restoredWithoutEndpoint(AT_LAST, undiscovering);

  const removed = await world.work({ verb: 'remove', node: 'cp-3', keepsDisk: false });
  expect(removed, removed.message).toMatchObject({ exit: 0 });

  await expectAdviceToWork(world, AT_FIRST.replace(line('cp-3', 13), ''));
});

test('a simulated control plane does not join while the machine of the endpoint is off', async () => {
  const { world } = await restoredWithoutEndpoint(AT_LAST, undiscovering);

  const result = await world.using((opened) => opened.run(converge({ nodes: new Set(['cp-2']) }), {}, NEVER));

  expect(result.message).toContain('s waiting for etcd on cp-2 to join');
});
