import { expect, test } from 'vitest';
import { withFailedProbe } from './failed-probe.ts';

test.each([
  [[], { message: 'home is up' }],
  [
    ['service'],
    { message: 'home matches the file, but pods on w-1 cannot reach a new Service', next: 'ichor doctor --probe' },
  ],
])('the last line after a probe with the failures %j', (failed, expected) => {
  const run = {
    parts: {
      cluster: { name: 'home' },
      tools: { probes: { baseline: [{ kind: 'tested', node: 'w-1', peers: [], failed }] } },
    },
  };

  expect(withFailedProbe(run as never, { exit: 0, message: 'home is up' })).toEqual({ exit: 0, ...expected });
});
