import { expect, test } from 'vitest';
import { TalosApiError } from '../../talos-api/errors.ts';
import type { NodeEvidence } from '../evidence.ts';
import type { NodeReading } from '../gather/node-state.ts';
import { sampleNode } from './read-node.ts';

test.each([true, false])(
  'a mount that hung before a reader could list it still counts as hung in the next sample (paused: %s)',
  async (isStillHung) => {
    const node = { isContainer: true, facts: {} } as NodeEvidence;
    let calls = 0;
    const session = {
      readFile: () => Promise.reject(new Error('not authorized')),
      mounts() {
        calls += 1;
        return Promise.reject(new TalosApiError('deadline', 'Mounts timed out'));
      },
    };
    const source = { session, options: {}, onUnread() {} } as unknown as NodeReading;

    const earlier = await sampleNode(node, source, {});
    const next = await sampleNode(node, source, { earlier, isStillHung });

    expect(next.vitals.hasHungMount).toBe(true);
    expect(calls).toBe(isStillHung ? 1 : 2);
  },
);
