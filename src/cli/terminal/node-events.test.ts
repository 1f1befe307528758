import { expect, test } from 'vitest';
import { renderEvent } from './node-events.ts';

test('an event is shown with the time that is in its id', () => {
  // The example id from github.com/rs/xid, with the timestamp 1300816219 (in seconds).
  const payload = {
    kind: 'service',
    service: 'etcd',
    state: 'Running',
    message: 'Started',
    health: 'unknown',
  } as const;

  expect(renderEvent({ id: '9m4e2mr0ui3e8a215n4g', actorId: '', payload })).toBe(
    '2011-03-22 17:50:19  service         etcd Running: Started',
  );
});

test('a failed sequence is shown with its error', () => {
  const payload = {
    kind: 'sequence',
    sequence: 'reset',
    action: 'noop',
    error: { code: 'fatal', message: 'unhealthy cluster' },
  } as const;

  expect(renderEvent({ id: '', actorId: '', payload })).toBe('-  sequence        reset fatal: unhealthy cluster');
});
