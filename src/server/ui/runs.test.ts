import { expect, test } from 'vitest';
import { createManualClock } from '../../../test/support/manual-clock.ts';
import { createMemoryJournal } from '../../../test/support/memory-store.ts';
import type { Store } from '../../store/port.ts';
import { RunReader } from './runs.ts';

const MINUTE = 60_000;

function journaled({ isSimulated = false, behindMs = 0 } = {}) {
  const clock = createManualClock();
  const journal = createMemoryJournal();
  const reads: string[] = [];
  const read: typeof journal.read = (cluster, id) => (reads.push(id), journal.read(cluster, id));
  const store = { journal: { ...journal, read } } as Store;
  const reader = new RunReader({ store, clock, ...(isSimulated && { simulated: 'world.json' }) }, clock);
  let seq = 0;
  const write = async (runId: string, kind: string, more: object = {}): Promise<void> => {
    await clock.advance(1_000);
    await journal.append('home', { v: 1, runId, seq: (seq += 1), time: clock.now() - behindMs, kind, ...more });
  };
  const words = async () => (await reader.list('home')).runs.map(({ id, word }) => `${id} ${word}`);

  return { clock, reader, reads, write, words };
}

test.each([
  [0, 'done'],
  [2, 'changes pending'],
  [3, 'failed'],
  [4, 'refused'],
  [130, 'stopped'],
])('a run that exits with %i is shown as "%s", and its journal is not read again', async (exit, word) => {
  const { clock, reads, write, words } = journaled();
  await write('status', 'observed');
  await write('a', 'run-started');
  expect(await words()).toEqual(['a running']);

  await write('a', 'run-finished', { exit, message: 'ended' });
  expect(await words()).toEqual([`a ${word}`]);
  await clock.advance(MINUTE);
  await words();
  expect(reads).toEqual(['a', 'status', 'a']);
});

test('an unfinished run is presumed dead while it stays silent for too long, or once a newer run starts', async () => {
  const { clock, write, words } = journaled();
  await write('a', 'run-started');
  await clock.advance(12 * MINUTE);
  expect(await words()).toEqual(['a no end recorded']);

  await write('a', 'step-waiting');
  expect(await words()).toEqual(['a running']);
  await write('b', 'run-started');
  expect(await words()).toEqual(['b running', 'a no end recorded']);
});

test("a simulated run whose clock is an hour behind is shown in the reader's time", async () => {
  const { clock, reader, write } = journaled({ isSimulated: true, behindMs: 60 * MINUTE });
  await write('a', 'run-started');
  await write('a', 'step-started', { step: 'one', node: 'cp-1', description: 'reboot' });

  expect(await reader.run('home', 'a')).toMatchObject({
    word: 'running',
    startedAt: clock.now() - 1_000,
    lanes: [{ name: 'cp-1', spans: [{ from: clock.now(), to: undefined }] }],
  });
});

const STEP = { v: 1, id: 'reach-node/cp-1', kind: 'reach-node', node: 'cp-1', args: {} };
const planned = (steps: readonly object[], title?: string) => ({ plan: { steps }, ...(title && { title }) });

test.each([
  ['its first plan', [planned([STEP], 'upgrade Talos'), planned([STEP], 'wait'), planned([])], 0, 'Upgrade Talos'],
  ['an empty plan', [planned([])], 0, 'No changes'],
  ['a plan that a refusal has emptied', [planned([])], 4, undefined],
  ['the journal of an earlier Ichor', [planned([STEP]), planned([])], 0, undefined],
])("a run's title, for %s", async (_, plans, exit, title) => {
  const { reader, write } = journaled();
  await write('a', 'run-started', { command: 'ichor apply' });

  for (const one of plans) {
    await write('a', 'plan', one);
    if (one.plan.steps.length > 0) await write('a', 'step-skipped', { step: STEP.id });
  }

  await write('a', 'run-finished', { exit, message: 'ended' });

  expect((await reader.list('home')).runs).toMatchObject([{ command: 'ichor apply', title }]);
});

test('a run waits until its first step, counts from there, and has the title of the plan that was approved', async () => {
  const { clock, reader, write, words } = journaled();
  await write('a', 'run-started');
  await write('a', 'plan', planned([STEP], 'change 4 settings'));
  await write('a', 'plan', planned([STEP], 'change 5 settings'));
  await clock.advance(5 * MINUTE);
  expect(await words()).toEqual(['a waiting to start']);

  await write('a', 'step-started', { step: STEP.id });

  expect(await reader.current('home')).toMatchObject({
    word: 'running',
    title: 'Change 5 settings',
    beganAt: clock.now(),
  });
});
