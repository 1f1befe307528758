import { expect, test } from 'vitest';
import type { EventPayload, NodeEvent } from '../../talos-api/port-node.ts';
import type { TalosNodeSession } from '../../talos-api/port.ts';
import { SequenceWatch } from './sequence-watch.ts';

function sessionWith(payloads: readonly EventPayload[]): TalosNodeSession {
  async function* events(): AsyncGenerator<NodeEvent> {
    for (const payload of payloads) yield { id: '', actorId: '', payload };
  }
  return { events } as unknown as TalosNodeSession;
}

const failed = (message: string): EventPayload => ({
  kind: 'sequence',
  sequence: 'boot',
  action: 'noop',
  error: {
    code: 'fatal',
    message: `sequence failed: error running phase 9 in boot sequence: task 1/1: failed, ${message}`,
  },
});
const service = (name: string, state: string, message: string): EventPayload => ({
  kind: 'service',
  service: name,
  state,
  message,
  health: 'unknown',
});

test.each([
  ["a failed task's error", [failed('no space left')], 'no space left'],
  [
    'the pending services of a boot that timed out',
    [
      service('cri', 'Running', 'started'),
      service('ext-tailscale', 'Waiting', 'Waiting for extension service config'),
      failed('context deadline exceeded'),
    ],
    'ext-tailscale is Waiting: Waiting for extension service config',
  ],
  ['nothing for a successful boot', [{ kind: 'sequence', sequence: 'boot', action: 'stop' } as const], undefined],
])('the watch reports %s', async (_, payloads, expected) => {
  const watch = new SequenceWatch(() => {});

  watch.follow('cp-1', sessionWith(payloads));
  await new Promise((resolve) => setImmediate(resolve));

  expect(watch.failureOf('cp-1', 'boot')).toBe(expected);
});
