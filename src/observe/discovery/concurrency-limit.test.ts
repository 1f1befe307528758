import { expect, test } from 'vitest';
import { createLimiter } from './concurrency-limit.ts';

test('tasks start in order and within the limit, and a failed task frees its slot', async () => {
  const limiter = createLimiter(2);
  const started: number[] = [];
  let running = 0;
  let most = 0;
  const task = (n: number) => async (): Promise<void> => {
    started.push(n);
    running += 1;
    most = Math.max(most, running);
    await Promise.resolve();
    running -= 1;
    if (n === 1) throw new Error('task 1');
  };

  const results = await Promise.allSettled([0, 1, 2, 3, 4].map((n) => limiter.run(task(n))));

  expect(results.map((result) => result.status)).toEqual([
    'fulfilled',
    'rejected',
    'fulfilled',
    'fulfilled',
    'fulfilled',
  ]);
  expect(started).toEqual([0, 1, 2, 3, 4]);
  expect(most).toBe(2);
});

test('tryEnter never waits for a slot, and an aborted waiter leaves the queue', async () => {
  const limiter = createLimiter(1);
  const place = limiter.tryEnter();
  expect(limiter.tryEnter()).toBeUndefined();

  const stop = new AbortController();
  const impatient = limiter.enter(stop.signal);
  const patient = limiter.enter();
  stop.abort(new Error('enough'));
  await expect(impatient).rejects.toThrow('enough');

  place?.();

  (await patient)();
  expect(limiter.tryEnter()).toBeDefined();
});
