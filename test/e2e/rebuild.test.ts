/** By the built program over sockets: control planes are wiped, a worker is kept, and the run is killed while that reboots. */
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Sandbox, startSimulator, type RunningCli, type Simulator } from '../support/cli.ts';
import { homeCluster } from '../support/home-cluster.ts';

const sandbox = new Sandbox();
let simulator: Simulator;

beforeAll(async () => {
  writeFileSync(sandbox.path('cluster.yaml'), homeCluster({ controlPlanes: 1, workers: 1 }));
  await sandbox.writeSecrets();
  simulator = await startSimulator(sandbox, 'cluster.yaml', { speed: 60 });
  const result = await apply(['--plaintext']).ended;
  expect(result.code, result.stderr).toBe(0);
});
afterAll(async () => {
  await simulator.stop();
  sandbox.remove();
});

function apply(more: readonly string[] = []): RunningCli {
  return sandbox.start(['apply', '--yes', ...more, '--world', simulator.world]);
}

it('killed while the kept worker is asked to reboot, and started again, the cluster is whole and the worker has rebooted once', async () => {
  await simulator.command({ machine: 'cp-1', fault: { kind: 'boot-entry', entry: 'reset' } });
  await simulator.rule({ machine: 'w-1', method: 'Reboot', nth: 1, fault: { kind: 'reply-held' } });

  const first = apply();
  await simulator.hits(1, first);
  first.process.kill('SIGKILL');
  await first.ended;
  await simulator.clear();
  const second = await apply().ended;
  const plan = await sandbox.run(['plan', '--world', simulator.world]);

  const { machines, etcdBirths, calls } = await simulator.inspect();
  expect(first.output()).toMatch(/w-1 +reboot into the new cluster \(no drain, volumes stay\)/);
  expect(second.code, second.stderr).toBe(0);
  expect(plan.code, plan.stdout).toBe(0);
  expect(machines.map(({ name, nodeReady }) => `${name} ${nodeReady}`)).toEqual(['cp-1 true', 'w-1 true']);
  expect(calls['w-1 Reboot']).toBe(1);
  expect(etcdBirths).toBe(2);
});
