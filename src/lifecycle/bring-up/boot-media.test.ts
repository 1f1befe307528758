import { expect, test } from 'vitest';
import { smallCluster } from '../../../test/support/small-cluster.ts';
import { SmallWorld } from '../../../test/support/small-world.ts';
import { createVirtualClock } from '../../sim/virtual-clock.ts';
import { bootMediaFindings } from './boot-media.ts';
import { read, type Observation } from '../../observe/facts/observation.ts';

const CLUSTER = smallCluster({ controlPlanes: 1 });
const CONFIG = 'version: v1alpha1\nmachine: {}\n---\napiVersion: v1alpha1\nkind: HostnameConfig\nhostname: cp-1\n';

async function waitingIn(talos: string): Promise<Observation> {
  const world = new SmallWorld(CLUSTER, createVirtualClock());
  const request = { nodes: ['cp-1'], facts: [], kubernetes: false };
  const seen = await world.observe(request, new AbortController().signal);
  const nodes = seen.nodes.map((node) => ({ ...node, facts: { ...node.facts, talos: read(talos, 'Versions') } }));
  return { ...seen, nodes };
}

test.each([
  ['v1.9.0', 'it does not know HostnameConfig'],
  ['v1.11.5', 'it does not know HostnameConfig'],
  ['v1.12.4', 'it does not support Kubernetes'],
  ['v1.13.9', undefined],
  ['v1.19.0', undefined],
])('Talos %s in maintenance mode is too old for the config: %s', async (talos, why) => {
  const findings = bootMediaFindings(CLUSTER, await waitingIn(talos), new Map([['cp-1', { config: CONFIG }]]));

  expect(findings).toMatchObject(
    why === undefined
      ? []
      : [{ severity: 'error', rule: 'boot-media-too-old', node: 'cp-1', message: expect.stringContaining(why) }],
  );
});
