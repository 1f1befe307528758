import { expect, test } from 'vitest';
import { joinEtcd } from '../../bring-up/steps/join-etcd.ts';
import { nodeReady } from '../../bring-up/steps/node-ready.ts';
import { waitConfigured } from '../../bring-up/steps/wait-configured.ts';
import { pauseMs } from './step-polling.ts';

const POLLED = { quietMs: 0, pollMs: 10, isFollowed: false, mayAct: false };

test.each([
  ['right after a change', waitConfigured, {}, 250],
  ['a moment later', waitConfigured, { quietMs: 2_000 }, 500],
  ['after a quiet half minute', waitConfigured, { quietMs: 30_000 }, 3_000],
  ['after a quiet hour', waitConfigured, { quietMs: 3_600_000 }, 5_000],
  ['after a slow poll', waitConfigured, { pollMs: 900 }, 900],
  ['when watch streams cover every fact', waitConfigured, { isFollowed: true }, 5_000],
  ['for etcd, which has no watch stream', joinEtcd, { isFollowed: true }, 2_000],
  ['for Kubernetes, which has no watch stream', nodeReady, { isFollowed: true }, 1_000],
  ['where an action waits for its turn', joinEtcd, { isFollowed: true, mayAct: true }, 250],
  ['for a quick node that boots', nodeReady, { awaitsBoot: true, pollMs: 20 }, 250],
  ['for a slow node that boots', nodeReady, { awaitsBoot: true, pollMs: 500 }, 4_000],
])('the poll interval %s', (_, kind, pace, ms) => {
  expect(pauseMs(kind, { ...POLLED, ...pace })).toBe(ms);
});
