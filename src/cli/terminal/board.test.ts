import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createColours } from './colours.ts';
import type { EventBody, RunEvent } from '../../lifecycle/core/engine/event.ts';
import { renderBoard } from './board.ts';
import { EMPTY_PROGRESS, advance } from '../../app/views/progress.ts';
import { RunLog } from './run-log.ts';
import { mergeSimilarRows } from '../../app/views/run-rows.ts';

const colours = createColours(false);

function event(time: number, body: EventBody, node?: string): RunEvent {
  return { v: 1, runId: 'r', seq: 1, time, ...(node === undefined ? {} : { node, step: `x/${node}` }), ...body };
}

function play(events: readonly RunEvent[]) {
  return events.reduce(advance, EMPTY_PROGRESS);
}

const start = event(1000, { kind: 'run-started', cluster: 'home', command: 'apply' });

describe('progress of a run', () => {
  it("a row shows what its node is waiting for, and the time since the node's first step", () => {
    const progress = play([
      start,
      event(2000, { kind: 'step-started', description: 'apply the machine config', expectedMs: 5000 }, 'cp-1'),
      event(
        12_000,
        {
          kind: 'step-waiting',
          what: 'Talos to be installed',
          since: 4000,
          sinceMs: 8000,
          expectedMs: 60_000,
          deadlineMs: 900_000,
        },
        'cp-1',
      ),
    ]);

    const lines = renderBoard(progress, { now: 14_000, columns: 100, rows: 10, colours });

    expect(lines[0]).toMatch(/^● cp-1  waiting for Talos to be installed +12 s$/);
  });

  it('shows that the cluster works again after a revert, and no id of a step', () => {
    const of = (step: string, body: EventBody): RunEvent => ({ ...event(2000, body), step });
    const progress = play([
      start,
      of('probe-pods/first', { kind: 'step-failed', code: 'failed', message: 'no DNS' }),
      event(2000, { kind: 'step-blocked', by: 'probe-pods/first' }, 'w-1'),
      of('repeat/probe-pods/after', { kind: 'step-done', evidence: 'DNS works', tookMs: 1 }),
    ]);

    const text = renderBoard(progress, { now: 4000, columns: 100, rows: 10, colours }).join('\n');

    expect(text).toMatch(/✓ cluster +the pod test passed after the revert/);
    expect(text).not.toContain('probe-pods');
  });

  it('fits the width and height of the terminal, and lists failures first', () => {
    const working = Array.from({ length: 20 }, (_, index) =>
      event(2000, { kind: 'step-started', description: `${index}`.repeat(30), expectedMs: 1 }, `worker-${index}`),
    );
    const failed = event(3000, { kind: 'step-failed', code: 'failed', message: 'refused' }, 'worker-19');

    const lines = renderBoard(play([start, ...working, failed]), { now: 4000, columns: 60, rows: 8, colours });

    expect(lines.length).toBeLessThan(8);
    expect(lines[0]).toMatch(/^✗ worker-19/);
    expect(lines.every((line) => line.length <= 60)).toBe(true);
    expect(lines.at(-2)).toBe('… and 15 more');
  });

  it('never draws a line wider than the terminal', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 20, max: 200 }),
        fc.string({ minLength: 1, maxLength: 60 }),
        fc.string({ maxLength: 200, unit: fc.constantFrom('a', ' ', '\n', 'ü') }),
        fc.boolean(),
        (columns, name, text, isFailed) => {
          const progress = play([
            start,
            event(2000, { kind: 'step-started', description: text, expectedMs: 60_000 }, name),
            ...(isFailed ? [event(2500, { kind: 'step-failed', code: 'failed', message: text }, name)] : []),
          ]);
          const lines = renderBoard(progress, { now: 4_000_000, columns, rows: 10, colours });

          return lines.length < 10 && lines.every((line) => line.length < columns && !line.includes('\n'));
        },
      ),
    );
  });

  it('never truncates the reason for a wait, at any width', () => {
    const what = 'etcd on tiles-cp-3 to join, after tiles-cp-2: etcd takes one learner at a time';
    const waiting = { kind: 'step-waiting', what, since: 0, sinceMs: 0, expectedMs: 1, deadlineMs: 1 } as const;
    const progress = play([start, event(2000, waiting, 'cp-3')]);

    for (let columns = 24; columns <= 140; columns += 1) {
      const lines = renderBoard(progress, { now: 2000, columns, rows: 24, colours }).slice(0, -1);
      expect(lines.join('').replace(/ 0 s/, '').replaceAll(' ', '')).toContain(what.replaceAll(' ', ''));
    }
  });

  it('nodes with the same activity share a row if the terminal has too few rows', () => {
    const started = Array.from({ length: 100 }, (_, index) =>
      event(2000, { kind: 'step-started', description: `upgrade w-${index + 1}`, expectedMs: 1 }, `w-${index + 1}`),
    );

    const lines = renderBoard(play([start, ...started]), { now: 4000, columns: 80, rows: 24, colours });

    expect(lines.map((line) => line.replaceAll(/ +/g, ' '))).toEqual(['● w-[1-100] upgrade 2 s', '0/0 steps, 2 s']);
  });

  it('a log line names its node once, and an accepted call is not logged', () => {
    const lineOf = (message: string) =>
      new RunLog().lineOf(event(1000, { kind: 'step-progress', message }, 'w-1'), play([start]));

    expect(lineOf('w-1: evicting 1 pod')).toBe('[       0 s] w-1: evicting 1 pod');
    expect(lineOf('accepted')).toBeUndefined();
  });

  it('still counts the steps of earlier rounds when a later round has an empty plan', () => {
    const plan = {
      v: 1,
      cluster: 'home',
      specDigest: 'd',
      limitsDigest: '',
      createdAt: 0,
      steps: [],
      differences: [],
      findings: [],
      estimateMs: 0,
    } as const;
    const done = event(2000, { kind: 'step-done', evidence: 'left maintenance', tookMs: 1 }, 'cp-1');

    const lines = renderBoard(play([start, done, event(3000, { kind: 'plan', plan })]), {
      now: 4000,
      columns: 60,
      rows: 8,
      colours,
    });

    expect(lines.at(-1)).toMatch(/^1\/1 steps/);
  });

  it('prints a failure on one plain line, and leaves its hint to the ending', () => {
    const failure = event(
      61_000,
      { kind: 'step-failed', code: 'deadline', message: 'no answer within 15 min', hint: 'look at the console' },
      'cp-2',
    );

    expect(new RunLog().lineOf(failure, play([start]))).toBe('[1 min 00 s] cp-2: FAILED: no answer within 15 min');
  });
});

it.each([
  ['@ to answer', 'each node to answer'],
  ['Node @ to be Ready', 'each Node to be Ready'],
  ['Talos on @ (node "@" status is not available yet)', 'Talos on each node (the node status is not available yet)'],
  ['@: see `ichor logs @ etcd`', 'each node: see `ichor logs NODE etcd`'],
])('the wait for "%s" stays a sentence when nodes share its row', (text, merged) => {
  const rows = ['w-1', 'w-2'].map((name) => ({
    names: [name],
    state: 'working' as const,
    text: text.replaceAll('@', name),
  }));

  expect(mergeSimilarRows(rows)).toMatchObject([{ text: merged }]);
});
