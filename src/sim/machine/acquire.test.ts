import { beforeAll, describe, expect, it } from 'vitest';
import { makeCluster, makeConfig, makeMachine, type TestCluster } from '../../../test/contract/sim/sim-support.ts';
import { inlineConfig } from '../../netboot/http/kernel-arguments.ts';
import { createSimulation, type Simulation } from '../simulation.ts';
import { createVirtualClock } from '../virtual-clock.ts';
import { loadDownloadedConfig } from './acquire.ts';

const PARTIAL =
  'apiVersion: v1alpha1\nkind: TrustedRootsConfig\nname: test\ncertificates: |\n  -----BEGIN CERTIFICATE-----\n';

let cluster: TestCluster;
let complete: string;

beforeAll(async () => {
  cluster = await makeCluster('https://10.0.4.101:6443');
  complete = makeConfig(cluster, {
    role: 'controlplane',
    hostname: 'node-1',
    address: '10.0.4.101',
    mac: '00:23:24:00:00:01',
  });
});

/** Powers a machine on and waits 30 seconds. By then the kernel is running, but nothing is installed. */
async function boot(...commandLine: readonly string[]): Promise<Simulation> {
  const clock = createVirtualClock();
  const simulation = createSimulation({ clock, seed: 'unit', machines: [makeMachine(1, { commandLine })] });
  simulation.power('m1', 'on');
  await clock.advance(30_000);
  return simulation;
}

const stage = (simulation: Simulation): string | undefined => simulation.view('m1').run?.stage;

describe('a machine acquiring its config', () => {
  it('waits in maintenance mode if no source has a complete config', async () => {
    expect(stage(await boot())).toBe('maintenance');
    expect(stage(await boot('talos.config=none', `talos.config.early=${inlineConfig(PARTIAL)}`))).toBe('maintenance');
  });

  it('installs with a complete config from the kernel command line, without contacting the server', async () => {
    const simulation = await boot(
      `talos.config.early=${inlineConfig(complete)}`,
      'talos.config=https://10.0.4.2/config',
    );

    expect(stage(simulation)).toBe('installing');
  });

  it('joins a config that is split across repeated kernel arguments', async () => {
    const encoded = inlineConfig(complete);
    const pieces = [encoded.slice(0, 1000), encoded.slice(1000)].map((piece) => `talos.config.inline=${piece}`);

    expect(stage(await boot(...pieces))).toBe('installing');
  });

  it('applies the early config before the download, and keeps its API down until the server replies', async () => {
    const simulation = await boot(
      `talos.config.early=${inlineConfig(PARTIAL)}`,
      'talos.config=https://10.0.4.2/config',
    );
    const { run } = simulation.view('m1');

    expect(run).toMatchObject({ isFetchingConfig: true, stage: 'booting', api: { kind: 'down' } });
    expect(run?.config?.facts.documents).toHaveLength(1);
  });

  it('accepts a complete config from the server, and retries after an empty or invalid response', async () => {
    const simulation = await boot('talos.config=https://10.0.4.2/config');
    const take = (text: string): string | undefined =>
      simulation.act('m1', (turn) => loadDownloadedConfig(turn, text, simulation.validator));

    expect(take('')).toBe('config not found');
    expect(take('machine: [')).toBeDefined();
    expect(simulation.view('m1').run?.isFetchingConfig).toBe(true);
    expect(take(complete)).toBeUndefined();
    expect(stage(simulation)).toBe('installing');
  });
  it('enters maintenance mode if the server sends a partial config', async () => {
    const simulation = await boot('talos.config=https://10.0.4.2/config');

    simulation.act('m1', (turn) => loadDownloadedConfig(turn, PARTIAL, simulation.validator));

    expect(simulation.view('m1').run?.isFetchingConfig).toBe(false);
    expect(simulation.view('m1').machine.jobs).toHaveProperty('maintenance');
  });
});
