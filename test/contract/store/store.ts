/** Rules for every store, with any storage. */
import { randomBytes } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import type { LockOwner } from '../../../src/store/lock.ts';
import type { Store } from '../../../src/store/port.ts';

/** An empty storage. */
export interface StoreUnderTest {
  /** Another process on it. */
  start(): Pick<Store, 'journal' | 'locks' | 'notes' | 'records'>;
  /** Lets the time pass that a task needs. */
  run?<Result>(task: Promise<Result>): Promise<Result>;
}

export function describeStore(name: string, fresh: () => Promise<StoreUnderTest>): void {
  const test = (title: string, body: (start: StoreUnderTest['start']) => Promise<void>): void =>
    it(title, async () => {
      const { start, run = (task) => task } = await fresh();
      await run(body(start));
    });

  describe(`journal: ${name}`, () => {
    test('gives back the records of a run in order', async (start) => {
      const { journal } = start();

      await Promise.all(
        Array.from({ length: 50 }, (_, index) => journal.append('homelab', record('run-1', index + 1, 1_000))),
      );

      expect(await journal.read('homelab', 'run-1')).toEqual(
        Array.from({ length: 50 }, (_, index) => record('run-1', index + 1, 1_000)),
      );
    });

    test('keeps runs and clusters apart, newest run first', async (start) => {
      const { journal } = start();
      await journal.append('homelab', record('run-1', 1, 1_000));
      await journal.append('homelab', record('run-2', 1, 2_000));
      await journal.append('office', record('run-3', 1, 3_000));

      expect(await journal.runs('homelab')).toMatchObject([
        { runId: 'run-2', startedAt: 2_000 },
        { runId: 'run-1', startedAt: 1_000 },
      ]);
      expect(await journal.read('office', 'run-1')).toEqual([]);
      expect(await journal.runs('nowhere')).toEqual([]);
    });

    test('a name that is no file name leads nowhere else', async (start) => {
      const { journal } = start();

      await journal.append('../../etc', record('../run', 1, 1_000));

      expect(await journal.read('../../etc', '../run')).toHaveLength(1);
      expect(await journal.read('etc', 'run')).toEqual([]);
    });

    test('goes on after the end of a run', async (start) => {
      const { journal } = start();
      await journal.append('homelab', { ...record('run-1', 1, 1_000), kind: 'run-finished' });
      await journal.append('homelab', record('run-1', 2, 1_001));

      expect(await journal.read('homelab', 'run-1')).toHaveLength(2);
    });

    test('a record of more than 1 MiB, with any characters, comes back whole', async (start) => {
      const { journal } = start();
      const text = `${'😀'.repeat(60_000)}\n\u2028"${randomBytes(1_100_000).toString('base64')}`;
      const records = [record('run-1', 1, 1), { ...record('run-1', 2, 2), text }, record('run-1', 3, 3)];

      for (const one of records) await journal.append('homelab', one);

      expect(JSON.stringify(await start().journal.read('homelab', 'run-1')) === JSON.stringify(records)).toBe(true);
    });

    test('processes that write to one run lose nothing, and all read one order', async (start) => {
      const journals = [start(), start(), start()].map(({ journal }) => journal);
      const text = 'x'.repeat(20_000);

      await Promise.all(
        journals.map(async (journal, writer) => {
          for (let seq = 0; seq < 5; seq += 1) {
            const one = { ...record('netboot', seq, writer), text };
            await journal.append('homelab', one);
          }
        }),
      );

      const read = await Promise.all(journals.map((journal) => journal.read('homelab', 'netboot')));
      const [order = [], ...others] = read.map((all) => all.map((one) => `${Object(one).time}.${Object(one).seq}`));
      expect(others).toEqual([order, order]);
      for (const writer of '012')
        expect(order.filter((one) => one.startsWith(writer))).toEqual([0, 1, 2, 3, 4].map((seq) => `${writer}.${seq}`));
    });

    test('a record of a newer Ichor is refused', async (start) => {
      await start().journal.append('homelab', { ...record('run-1', 1, 1), v: 2 });

      await expect(start().journal.read('homelab', 'run-1')).rejects.toThrow('was written by a newer Ichor');
    });
  });

  describe(`notes and records: ${name}`, () => {
    test('a note is there for the next process, in its cluster alone', async (start) => {
      await start().notes('homelab').write('sent.json', 'first');
      await start().notes('homelab').write('sent.json', 'second');

      expect(await start().notes('homelab').read('sent.json')).toBe('second');
      expect(await start().notes('office').read('sent.json')).toBeUndefined();
    });

    test('no update is lost when processes change a record at once', async (start) => {
      const counted = await Promise.all(
        Array.from({ length: 6 }, () =>
          start().records.update('homelab', 'A/b c', (before) => Number(before ?? 0) + 1),
        ),
      );

      expect(counted.toSorted()).toEqual([1, 2, 3, 4, 5, 6]);
      expect(await start().records.read('homelab', 'A/b c')).toBe(6);
      expect(await start().records.read('office', 'A/b c')).toBeUndefined();
    });

    test('a record can be removed, and one that is too large changes nothing', async (start) => {
      const { records } = start();
      await records.update('homelab', 'failed', () => ({ commit: 'abc' }));

      await expect(records.update('homelab', 'failed', () => 'x'.repeat(600_000))).rejects.toThrow(
        'larger than 512 KiB',
      );
      expect(await records.read('homelab', 'failed')).toEqual({ commit: 'abc' });

      await records.update('homelab', 'failed', () => undefined);
      expect(await records.read('homelab', 'failed')).toBeUndefined();
    });
  });

  describe(`lock: ${name}`, () => {
    test('one holds it, the other learns who', async (start) => {
      const { locks } = start();

      const first = await locks.acquire('homelab', owner(1));
      const second = await start().locks.acquire('homelab', owner(2));

      expect(first.kind).toBe('held');
      expect(second).toMatchObject({ kind: 'taken', owner: owner(1) });
      expect((await locks.acquire('office', owner(2))).kind).toBe('held');
    });

    test('is free again once released, however often', async (start) => {
      const { locks } = start();
      const first = await locks.acquire('homelab', owner(1));
      if (first.kind === 'held') await first.lock.release();

      const second = await locks.acquire('homelab', owner(2));
      // A second release must not take the lock from its new holder.
      if (first.kind === 'held') await first.lock.release();

      expect(second.kind).toBe('held');
      expect(await locks.acquire('homelab', owner(3))).toMatchObject({ kind: 'taken', owner: owner(2) });
    });

    test('of many that try at once exactly one gets it', async (start) => {
      const attempts = await Promise.all(
        Array.from({ length: 20 }, (_, index) => start().locks.acquire('homelab', owner(index))),
      );

      expect(attempts.filter((attempt) => attempt.kind === 'held')).toHaveLength(1);
    });
  });
}

function record(
  runId: string,
  seq: number,
  time: number,
): { readonly v: 1; readonly runId: string; readonly seq: number; readonly time: number; readonly kind: string } {
  return { v: 1, runId, seq, time, kind: 'observed' };
}

/** The process of another computer never counts as gone. */
function owner(n: number): LockOwner {
  return { pid: 1, host: 'elsewhere', since: n, command: 'ichor apply' };
}
