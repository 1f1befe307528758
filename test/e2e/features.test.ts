/** A feature that is added to a running cluster by the built program, killed between its documents and its image, and taken out again. */
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Sandbox, startSimulator, type RunningCli, type Simulator } from '../support/cli.ts';
import { homeCluster } from '../support/home-cluster.ts';

const sandbox = new Sandbox();
let simulator: Simulator;

beforeAll(async () => {
  write('');
  await sandbox.writeSecrets();
  simulator = await startSimulator(sandbox, 'cluster.yaml', { speed: 60 });
  const first = await apply('--plaintext').ended;
  expect(first.code, first.stderr).toBe(0);
});
afterAll(async () => {
  await simulator.stop();
  sandbox.remove();
});

function write(more: string): void {
  writeFileSync(sandbox.path('cluster.yaml'), homeCluster({ controlPlanes: 1, more }));
}

function apply(...more: readonly string[]): RunningCli {
  // Of a single control plane the name is asked for.
  return sandbox.start([
    'apply',
    '--yes',
    '--verbose',
    '--confirm',
    'reboot:cp-1,interrupt:cp-1',
    ...more,
    '--world',
    simulator.world,
  ]);
}

it('image and documents go in one apply, also when it is killed in between', async () => {
  write('features: { tailscale: { authKey: { env: TS_KEY } } }\n');
  const plan = await sandbox.run(['plan', '--world', simulator.world]);
  await simulator.rule({ machine: 'cp-1', method: 'ApplyConfiguration', nth: 2, fault: { kind: 'reply-held' } });

  const killed = apply();
  await simulator.hits(1, killed);
  killed.process.kill('SIGKILL');
  await killed.ended;
  await simulator.clear();
  const done = await apply().ended;
  const { calls } = await simulator.inspect();

  expect(plan.stdout).toMatch(/set up tailscale: \d settings?; extension tailscale\n/);
  // That the running config names the old installer changes nothing that runs.
  expect(done.code, done.stderr).toBe(0);
  expect(done.stderr).toContain('ext-tailscale runs');
  expect(calls['cp-1 Upgrade']).toBe(1);
});

it('taken out of the file, the extension goes first and its document after it', async () => {
  write('');

  const done = await apply().ended;
  const plan = await sandbox.run(['plan', '--output', 'json', '--world', simulator.world]);

  expect(done.code, done.stderr).toBe(0);
  expect(done.stderr).toContain('ExtensionServiceConfig/tailscale was removed');
  expect(JSON.parse(plan.stdout).plan.steps).toEqual([]);
});
