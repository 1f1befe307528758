/** Upgrades by the built program over sockets: other extensions, another patch release, and a run that is killed in the middle. */
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Sandbox, startSimulator, type CliResult, type RunningCli, type Simulator } from '../support/cli.ts';
import { homeCluster } from '../support/home-cluster.ts';
import { probed } from '../support/probed.ts';

const PLANES = ['cp-1', 'cp-2', 'cp-3'];

interface Shown {
  readonly plan: {
    readonly steps: readonly { readonly id: string; readonly args: Readonly<Record<string, unknown>> }[];
    readonly differences: readonly { readonly differences: readonly { readonly path: string }[] }[];
  };
  readonly images: readonly { readonly node: string; readonly text: readonly string[] }[];
}

describe('a running cluster whose file changes', () => {
  const sandbox = new Sandbox();
  let simulator: Simulator;
  let fewestVoters = Number.POSITIVE_INFINITY;

  beforeAll(async () => {
    write({});
    await sandbox.writeSecrets();
    simulator = await startSimulator(sandbox, 'cluster.yaml', { speed: 60 });
    const result = await apply(['--plaintext']).ended;
    expect(result.code, result.stderr).toBe(0);
  });
  afterAll(async () => {
    await simulator.stop();
    sandbox.remove();
  });

  function write({ talos = 'v1.13.8', extensions = ['iscsi-tools'] }): void {
    const text = homeCluster({ more: `image: { extensions: [${extensions.join(', ')}] }\n` });
    writeFileSync(sandbox.path('cluster.yaml'), text.replace('v1.13.9', talos));
  }

  function apply(more: readonly string[] = []): RunningCli {
    return sandbox.start(['apply', '--yes', ...more, '--world', simulator.world]);
  }

  /** On a busy computer an etcd may answer too late for one look, and nothing is planned over that: then it is looked at again. */
  async function ask(args: readonly string[], isWhole: (stdout: string) => boolean): Promise<CliResult> {
    for (let look = 1; ; look += 1) {
      const result = await sandbox.run([...args, '--world', simulator.world]);
      if (look === 5 || isWhole(result.stdout)) return result;
    }
  }

  async function plan(...more: readonly string[]): Promise<{ readonly code: number | null } & Shown> {
    const { code, stdout } = await ask(
      ['plan', '--output', 'json', ...more],
      (text) => !/"kind":\s*"(join-etcd|node-ready|kubernetes-api)"|"document":\s*"image"/.test(text),
    );
    return { code, ...JSON.parse(stdout) };
  }

  /** Looks at etcd until the run ends. */
  async function watched(running: RunningCli): Promise<Awaited<RunningCli['ended']>> {
    let isOver = false;
    const ended = running.ended.finally(() => (isOver = true));

    while (!isOver) {
      const { machines } = await simulator.inspect();
      fewestVoters = Math.min(fewestVoters, machines.filter(({ etcd }) => etcd === 'running').length);
      await Promise.race([ended, new Promise((resolve) => setTimeout(resolve, 100))]);
    }

    return ended;
  }

  async function running(): Promise<readonly string[]> {
    const { machines } = await simulator.inspect();
    return machines.map(
      ({ name, talos, schematic, nodeReady }) => `${name} ${talos} ${schematic?.slice(0, 6)} ${nodeReady}`,
    );
  }

  it('the plan ends with 2 and shows an upgrade of each node, with the extension that it gains', async () => {
    write({ extensions: ['iscsi-tools', 'util-linux-tools'] });

    const { code, plan: made, images } = await plan();
    const text = await ask(['plan'], (shown) => shown.includes('Plan for'));
    const one = await plan('--node', 'cp-2');
    const diff = await sandbox.run(['image', 'diff', '--world', simulator.world]);

    expect(code).toBe(2);
    expect(made.steps[1]?.id).toBe('save-etcd');
    expect(made.steps.slice(2, -1).map(({ id }) => id)).toEqual(
      // The first one has the VIP.
      ['upgrade/cp-2', 'probe-pods/first', 'upgrade/cp-3', 'upgrade/cp-1'],
    );
    expect(made.steps[2]?.args).toMatchObject({ addedExtensions: ['util-linux-tools'], removedExtensions: [] });
    expect(images.map(({ node }) => node)).toEqual(PLANES);
    expect(text.stdout).toContain('add extension util-linux-tools');
    expect(text.stdout).toMatch(/cp-2 cp-3 cp-1 +drain, install the new image, reboot +one at a time/);
    expect(one.plan.steps.map(({ id }) => id)).toEqual(probed(['save-etcd', 'upgrade/cp-2']));
    expect(diff.code).toBe(2);
    expect(diff.stdout.match(/needs an upgrade/g)).toHaveLength(3);
  });

  it('apply brings every node to the new schematic, and etcd keeps its majority', async () => {
    const before = await running();

    const result = await watched(apply());

    const after = await running();
    expect(result.code, result.stderr).toBe(0);
    expect(result.stderr).toMatch(/✓ \d+ checks passed\ndone: home is up/);
    expect(after.map((line) => line.split(' ')[2])).not.toContain(before[0]?.split(' ')[2]);
    expect(new Set(after.map((line) => line.replace(/^\S+ /, ''))).size).toBe(1);
    expect(fewestVoters).toBe(2);
  });

  it('the second plan ends with 0, and the configs name the installer that runs', async () => {
    const { code, plan: made, images } = await plan();
    const diff = await sandbox.run(['image', 'diff', '--world', simulator.world]);

    expect({ code, steps: made.steps, images }).toEqual({ code: 0, steps: [], images: [] });
    expect(made.differences).toEqual([]);
    expect(diff.code).toBe(0);
  });

  it('killed while a node upgrades to another patch release, and started again, it ends the same', async () => {
    write({ talos: 'v1.13.9', extensions: ['iscsi-tools', 'util-linux-tools'] });
    await simulator.rule({ machine: 'cp-2', method: 'Upgrade', nth: 1, fault: { kind: 'reply-held' } });

    const first = apply();
    await simulator.hits(1, first);
    first.process.kill('SIGKILL');
    await first.ended;
    await simulator.clear();
    const second = await watched(apply());

    expect(first.output()).toContain('upgrade Talos v1.13.8 -> v1.13.9');
    expect(second.code, second.stderr).toBe(0);
    expect(
      (await running()).map((line) =>
        line
          .split(' ')
          .filter((_, index) => index !== 2)
          .join(' '),
      ),
    ).toEqual(PLANES.map((name) => `${name} v1.13.9 true`));
    expect(fewestVoters).toBe(2);

    const { calls } = await simulator.inspect();
    expect(PLANES.map((name) => calls[`${name} Upgrade`])).toEqual([2, 2, 2]);
    expect((await plan()).plan.steps).toEqual([]);
  });

  it('a single control plane is not taken away unless it is named', async () => {
    const alone = new Sandbox();
    writeFileSync(alone.path('cluster.yaml'), homeCluster({ controlPlanes: 1 }).replace('v1.13.9', 'v1.13.8'));
    await alone.writeSecrets();
    const other = await startSimulator(alone, 'cluster.yaml', { speed: 60 });
    const first = await alone.run(['apply', '--yes', '--plaintext', '--world', other.world]);
    writeFileSync(alone.path('cluster.yaml'), homeCluster({ controlPlanes: 1 }));

    const shown = await alone.run(['plan', '--world', other.world]);
    const refused = await alone.run(['apply', '--yes', '--world', other.world]);
    const confirmed = await alone.run(['apply', '--yes', '--confirm', 'reboot:cp-1', '--world', other.world]);
    const { calls } = await other.inspect();
    await other.stop();
    alone.remove();

    expect([first.code, shown.code, refused.code, confirmed.code], confirmed.stderr).toEqual([0, 2, 4, 0]);
    expect(shown.stdout).toContain('is the only');
    expect(refused.stderr).toContain('--confirm reboot:cp-1');
    expect(calls['cp-1 Upgrade']).toBe(1);
  });
});
