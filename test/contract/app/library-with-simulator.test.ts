/** The simulator and the library in one process, as in a user's own test. */
import { writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { openCluster, operations } from '../../../src/index.ts';
import { machinesFor, runSimulator } from '../../../src/sim/index.ts';
import { Sandbox } from '../../support/cli.ts';
import { homeCluster } from '../../support/home-cluster.ts';

test('a cluster comes up, and a second handle finds nothing to do', async () => {
  const sandbox = new Sandbox();
  onTestFinished(() => sandbox.remove());
  writeFileSync(sandbox.path('cluster.yaml'), homeCluster({ controlPlanes: 1, workers: 0 }));
  await sandbox.writeSecrets();
  const place = { cwd: sandbox.folder, env: sandbox.env };
  const { spec } = await openCluster(place);
  const world = sandbox.path('world.json');
  const simulator = await runSimulator({ machines: machinesFor(spec), speed: 500, worldFile: world });
  onTestFinished(() => simulator.close());
  const first = await openCluster({ ...place, world });
  const second = await openCluster({ ...place, world });

  const result = await first.run(operations.apply());

  expect(result.exit, result.message).toBe(0);
  expect((await second.plan(operations.apply())).plan.steps).toEqual([]);
});
