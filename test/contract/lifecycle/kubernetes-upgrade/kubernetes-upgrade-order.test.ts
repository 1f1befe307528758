/** How often a Kubernetes upgrade restarts each API server. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { saveWorld } from '../../../support/saved-world.ts';

const FIRST = 'v1.35.1';
const PATCH = 'v1.35.4';
const MINOR = 'v1.36.3';
const FINISHED = { exit: 0, plan: { steps: [], differences: [] } };

const fileWith = (version: string): string =>
  fileOf({ controlPlanes: 2 }).replace(/^kubernetes: .*/m, `kubernetes: ${version}`);

const broughtUp = once(async () => {
  const world = await operatorWorld(fileWith(FIRST));
  expect(await world.apply()).toMatchObject({ exit: 0 });
  return saveWorld(world);
});

async function edited(version: string): Promise<OperatorWorld> {
  return operatorWorld(fileWith(version), { inside: (await broughtUp())() });
}

test.each([
  [PATCH, 1],
  [MINOR, 2],
])('the upgrade to %s restarts each API server %i times, and never both at once', async (version, count) => {
  const world = await edited(version);
  const servers = () => Object.entries(world.simulation.view('cp-1').cluster?.kubernetes.apiServers ?? {});
  const starts = new Set(servers().map(String));
  let fewest = 2;
  world.simulation.onChange(() => {
    for (const start of servers()) starts.add(String(start));
    fewest = Math.min(fewest, servers().length);
  });

  expect(await world.apply()).toMatchObject(FINISHED);
  expect({ restarts: starts.size - 2, fewest }).toEqual({ restarts: 2 * count, fewest: 1 });
});
