/** What Ctrl-C, SIGTERM and a closed terminal do to a run that has sent a change. */
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readActiveMachineConfig } from '../../src/talos-api/resources/machine-config.ts';
import { SILENT_EDITS } from '../support/breaking-edits.ts';
import { Sandbox, startSimulator, type RunningCli, type Simulator } from '../support/cli.ts';
import { homeCluster } from '../support/home-cluster.ts';
import { withTalos } from '../support/simulator-apis.ts';

const { patch, mark } = SILENT_EDITS.servingCertificate;
const sandbox = new Sandbox();
let simulator: Simulator;

beforeAll(async () => {
  writeFileSync(sandbox.path('cluster.yaml'), homeCluster());
  await sandbox.writeSecrets();
  simulator = await startSimulator(sandbox, 'cluster.yaml', { speed: 30 });
  expect((await apply().ended).code).toBe(0);

  writeFileSync(sandbox.path('cluster.yaml'), `${homeCluster()}patches: ${JSON.stringify([patch])}\n`);
});

afterAll(async () => {
  await simulator.stop();
  sandbox.remove();
});

function apply(): RunningCli {
  return sandbox.start(['apply', '--yes', '--plaintext', '--output', 'json'], { ICHOR_WORLD: simulator.world });
}

async function nodesWithEdit(): Promise<number> {
  const configs = await Promise.all(
    ['10.0.4.101', '10.0.4.102', '10.0.4.103'].map((host) =>
      withTalos({ sandbox, simulator, host }, (session) => readActiveMachineConfig(session, {})),
    ),
  );

  return configs.filter((config) => config?.text.includes(mark)).length;
}

test.each(['SIGINT', 'SIGTERM', 'SIGHUP'] as const)('after one %s, the change is still taken back', async (signal) => {
  const run = apply();
  await run.waitFor('"message":"accepted"');

  run.process.kill(signal);

  expect([(await run.ended).code, await nodesWithEdit()]).toEqual([3, 0]);
});

test('a second Ctrl-C stops at once', async () => {
  const run = apply();
  await run.waitFor('"message":"accepted"');

  // Those within the first second count as one.
  const pressing = setInterval(() => run.process.kill('SIGINT'), 100);
  const { code, signal } = await run.ended.finally(() => clearInterval(pressing));

  // A press during the exit itself ends the process by the signal, which a shell reports as 130 too.
  expect([130, 'SIGINT']).toContain(code ?? signal);
  expect(await nodesWithEdit()).toBe(1);
});
