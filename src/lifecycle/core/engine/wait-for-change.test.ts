import { describe, expect, test } from 'vitest';
import { createManualClock } from '../../../../test/support/manual-clock.ts';
import type { NodeEventFeed } from '../../../observe/observer/observer.ts';
import { waitForChange } from './wait-for-change.ts';

function createNews(): NodeEventFeed & { sign(): void; readonly listeners: Set<() => void> } {
  const listeners = new Set<() => void>();
  return {
    isComplete: true,
    listeners,
    onSign(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    sign: () => {
      for (const listener of listeners) listener();
    },
  };
}

describe('waitForChange', () => {
  test('waits for the full pause if no event arrives', async () => {
    const clock = createManualClock();
    let isOver = false;
    const rest = waitForChange(clock, { pauseMs: 5_000, feed: createNews() }, new AbortController().signal).then(() => {
      isOver = true;
    });

    await clock.advance(4_999);
    expect(isOver).toBe(false);
    await clock.advance(1);
    await rest;

    expect(clock.pending()).toBe(0);
  });

  test('resolves shortly after an event, and removes its listener', async () => {
    const clock = createManualClock();
    const feed = createNews();
    const rest = waitForChange(clock, { pauseMs: 5_000, feed }, new AbortController().signal);

    feed.sign();
    feed.sign();
    await clock.advance(200);
    await rest;

    expect(clock.pending()).toBe(0);
    expect(feed.listeners.size).toBe(0);
  });

  test('rejects at once when aborted', async () => {
    const clock = createManualClock();
    const controller = new AbortController();
    const feed = createNews();
    const rest = waitForChange(clock, { pauseMs: 5_000, feed }, controller.signal);

    controller.abort(new Error('enough'));

    await expect(rest).rejects.toThrow('enough');
    expect(clock.pending()).toBe(0);
    expect(feed.listeners.size).toBe(0);
    await expect(waitForChange(clock, { pauseMs: 1, feed }, controller.signal)).rejects.toThrow('enough');
  });
});
