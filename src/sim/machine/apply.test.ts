import { describe, expect, it } from 'vitest';
import { makeCluster, makeConfig, makeMachine } from '../../../test/contract/sim/sim-support.ts';
import { createSimulation, type Simulation } from '../simulation.ts';
import { createVirtualClock, type VirtualClock } from '../virtual-clock.ts';
import { applyConfiguration, type ApplyMode, type ApplyReply } from './apply.ts';
import type { Refusal } from './refusal.ts';
import { startSequence } from './sequences.ts';

interface Bench {
  readonly clock: VirtualClock;
  readonly simulation: Simulation;
  readonly configWith: (sysctl: string) => string;
  readonly apply: (text: string, mode: ApplyMode, isDryRun?: boolean) => ApplyReply | Refusal;
  /** The value of the sysctl that the active config sets. */
  readonly active: () => string | undefined;
}

async function configured(talos = 'v1.13.9'): Promise<Bench> {
  const clock = createVirtualClock();
  const cluster = await makeCluster('https://10.0.4.101:6443');
  const simulation = createSimulation({ clock, seed: 'apply', machines: [makeMachine(1, { talos })] });
  simulation.power('m1', 'on');
  await clock.advance(60_000);
  const configWith = (sysctl: string): string =>
    makeConfig(cluster, { role: 'controlplane', hostname: 'node-1', talos }).replace(
      'machine:\n',
      `machine:\n  sysctls: {vm.max_map_count: "${sysctl}"}\n`,
    );
  const apply: Bench['apply'] = (text, mode, isDryRun = false) =>
    simulation.act('m1', (turn) =>
      applyConfiguration(turn, { text, mode, isDryRun, tryTimeoutMs: 10_000 }, simulation.validator),
    );
  apply(configWith('1'), 'auto');
  await clock.advance(150_000);

  return {
    clock,
    simulation,
    configWith,
    apply,
    active: () => /max_map_count: "(\d+)"/.exec(simulation.view('m1').run?.config?.text ?? '')?.[1],
  };
}

describe('a config applied in try mode', () => {
  it('is rolled back after its timeout', async () => {
    const { clock, configWith, apply, active } = await configured();

    apply(configWith('2'), 'try');
    const tried = active();
    await clock.advance(11_000);

    expect([tried, active()]).toEqual(['2', '1']);
  });

  it.each([
    ['a dry run', (bench: Bench) => bench.apply(bench.configWith('3'), 'auto', true)],
    ['a config that is refused', (bench: Bench) => bench.apply('machine: [', 'auto')],
  ])('is no longer rolled back after %s', async (_, touch) => {
    const bench = await configured();

    bench.apply(bench.configWith('2'), 'try');
    touch(bench);
    await bench.clock.advance(60_000);

    expect(bench.active()).toBe('2');
  });

  it('is rolled back to the previous config, even if that was also applied in try mode', async () => {
    const { clock, configWith, apply, active } = await configured();

    apply(configWith('2'), 'try');
    apply(configWith('3'), 'try');
    await clock.advance(11_000);

    expect(active()).toBe('2');
  });
});

describe('an apply while the node reboots', () => {
  const refused = {
    kind: 'refused',
    message: expect.stringContaining('cannot apply more configuration changes until next reboot'),
  };

  it.each([
    ['v1.11.6', { kind: 'applied' }],
    ['v1.12.11', refused],
    ['v1.13.9', refused],
  ])('is refused since 1.12 if an earlier apply caused the reboot: %s', async (talos, expected) => {
    const { configWith, apply } = await configured(talos);

    apply(configWith('2'), 'reboot');

    expect(apply(configWith('3'), 'staged')).toMatchObject(expected);
  });

  it('is accepted if the reboot was not caused by an apply', async () => {
    const { simulation, configWith, apply } = await configured();

    simulation.act('m1', (turn) => startSequence(turn, 'reboot', {}));

    expect(apply(configWith('2'), 'staged')).toMatchObject({ kind: 'applied' });
  });
});

describe('Kubernetes images', () => {
  it('a config is refused if the tag of its kubelet image is not a version', async () => {
    const { configWith, apply } = await configured();
    const text = configWith('2').replace(/(siderolabs\/kubelet):[^"]+/, '$1:latest');

    expect(text).toContain('kubelet:latest');
    expect(apply(text, 'no-reboot')).toMatchObject({
      message: expect.stringContaining('kubelet image is not valid: failed to parse Kubernetes version'),
    });
  });
});
