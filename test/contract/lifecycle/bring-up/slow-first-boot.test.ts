/** The advice for a machine that keeps a run waiting fits the way it boots, and whether a cluster can have run on it. */
import { expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { fileOf } from '../../../support/cluster-shape.ts';
import { operatorWorld } from '../../../support/example-world.ts';

test.each([
  { primary: 'pxe', isUnused: true, mentionsIso: false, mentionsRestore: false },
  { primary: 'usb', isUnused: false, mentionsIso: true, mentionsRestore: true },
])('the only control plane is silent: %j', async ({ primary, isUnused, mentionsIso, mentionsRestore }) => {
  const file = parse(fileOf({ controlPlanes: 1, workers: 0 }));
  file.nodes['cp-1'].boot = { primary, server: 'http://10.0.4.2:8080' };
  const bundleAge = { isNew: async () => true, isUnused: async () => isUnused, markUsed: async () => undefined };
  const world = await operatorWorld(stringify(file), { bundleAge });
  world.simulation.power('cp-1', 'off');

  await world.apply();

  const advice = world.events.flatMap((event) => (event.kind === 'step-progress' ? event.message : [])).join('\n');
  expect(advice).toContain('Is it powered on');
  expect(advice).toContain('[node-down]');
  expect(advice.includes('The ISO halts')).toBe(mentionsIso);
  expect(advice.includes('ichor restore FILE')).toBe(mentionsRestore);
});
