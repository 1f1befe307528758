import { assert, expect, test } from 'vitest';
import { smallCluster } from '../../test/support/small-cluster.ts';
import type { NodeDrift } from '../observe/facts/node-keys.ts';
import { describeDrift } from './node-drift-text.ts';

test.each<[Omit<NodeDrift, 'key'>, string]>([
  [{ kind: 'overruled', what: 'label', present: 'db', wanted: 'web' }, 'is "db" on the Node and "web" in its config.'],
  [
    { kind: 'not-brought', what: 'taint', wanted: 'NoSchedule' },
    'is not there on the Node and "NoSchedule" in the file.',
  ],
  [{ kind: 'overruled', what: 'annotation' }, 'differs between the Node and its config.'],
  [{ kind: 'not-brought', what: 'annotation' }, 'differs between the Node and the file.'],
])('the message for %j compares both sides', (drift, text) => {
  const cluster = smallCluster({ controlPlanes: 1, workers: 0 });
  const [node] = cluster.nodes;
  assert(node);

  expect(describeDrift(cluster, node, { ...drift, key: 'tier' }).message).toContain(`${drift.what} tier ${text}`);
});
