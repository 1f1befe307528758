/** Three replicas of `ichor watch --apply`, started as their pods would be, on a real API server and 20 simulated clusters. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { withNamedStore } from '../../src/app/environment/shared-store.ts';
import { simulatedEnvironment } from '../../src/app/environment/environment.ts';
import { wallClock, systemRandom } from '../../src/base/system.ts';
import { renderAll } from '../../src/observe/machine-config/render-nodes.ts';
import { generateBundle, renderBundle } from '../../src/secrets/bundle.ts';
import { machinesFor } from '../../src/sim/from-cluster.ts';
import { applyConfiguration } from '../../src/sim/machine/apply.ts';
import { bootstrap } from '../../src/sim/machine/etcd.ts';
import { runSimulator } from '../../src/sim/run.ts';
import { loadCluster } from '../../src/spec/load.ts';
import { silentContext } from '../support/cli-in-process.ts';
import { QUICK_MACHINES, Sandbox, type RunningCli } from '../support/cli.ts';
import { poll } from '../support/poll.ts';
import { startStoreCluster } from '../support/store-cluster.ts';

const NAMES = Array.from({ length: 20 }, (_, index) => `c${index + 10}`);
/** It alone has a worker, so that its run can be stopped between two nodes. */
const PAIR = 'c10';
const SPEED = 10;
const PATIENCE = { timeout: 800_000, interval: 500 };
const CHANGE = 'patches:\n  - machine: { sysctls: { vm.swappiness: "10" } }\n';

const server = await startStoreCluster();
afterAll(() => server?.close());

function specOf(name: string): string {
  const number = name.slice(1);
  const node = (kind: string, role: string, last: number): string =>
    `  ${name}-${kind}: { role: ${role}, address: 10.${number}.0.${last}, mac: "00:23:24:00:${number}:${last}", install: { disk: { serial: S${number}${last} } } }\n`;

  return `ichor: 1
name: ${name}
endpoint: https://10.${number}.0.11:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: ${name}.secrets.yaml
network: { subnet: 10.${number}.0.0/24, gateway: 10.${number}.0.1, nameservers: [1.1.1.1] }
nodes:
${node('cp', 'controlplane', 11)}${name === PAIR ? node('w', 'worker', 21) : ''}`;
}

/** All in one world, brought up by an operator who costs no time. */
async function runningClusters(sandbox: Sandbox) {
  mkdirSync(sandbox.path('clusters'));
  const machines = [] as ReturnType<typeof machinesFor>[number][];
  const configs = new Map<string, string>();

  for (const name of NAMES) {
    const { cluster } = await loadCluster({ path: 'cluster.yaml', readFile: () => specOf(name) });
    if (cluster === undefined) throw new Error(`${name} does not load`);

    const options = { talos: cluster.talos, now: new Date(), random: systemRandom };
    const bundle = await generateBundle({ ...options, serviceAccountKey: 'ecdsa-p256' });
    writeFileSync(sandbox.path('clusters', `${name}.yaml`), specOf(name));
    writeFileSync(sandbox.path('clusters', `${name}.secrets.yaml`), renderBundle(bundle), { mode: 0o600 });
    machines.push(...machinesFor(cluster));
    for (const [node, { config }] of renderAll(cluster, { bundle, features: [] })) configs.set(node, config);
  }

  const latencies = JSON.parse(readFileSync(QUICK_MACHINES, 'utf8'));
  const simulator = await runSimulator({ machines, latencies, speed: SPEED, worldFile: sandbox.path('world.json') });
  const { simulation } = simulator;
  const waiting = new Set(configs.keys());
  await poll(
    'all Nodes to be Ready',
    () => {
      for (const { name, stage, etcd } of simulation.inspect()) {
        const request = { text: configs.get(name) ?? '', mode: 'auto', isDryRun: false } as const;
        if (stage === 'maintenance' && waiting.delete(name))
          simulation.act(name, (turn) => applyConfiguration(turn, request, simulation.validator));
        if (stage === 'booting' && name.endsWith('-cp') && etcd !== 'running')
          simulation.act(name, (turn) => bootstrap(turn, { recoverEtcd: false }));
      }
      return simulation.inspect().every(({ nodeReady }) => nodeReady);
    },
    { intervalMs: 200 },
  );

  return simulator;
}

function logOf({ output }: RunningCli): readonly Record<string, string>[] {
  return output()
    .split('\n')
    .filter((line) => line.startsWith('{') && line.endsWith('}'))
    .map((line) => JSON.parse(line));
}

/** The clusters that a replica has looked at since it last claimed them. */
function watchedBy(replica: RunningCli): readonly string[] {
  const last = new Map<string | undefined, string | undefined>();
  for (const { event, cluster } of logOf(replica))
    if (event === 'claimed' || event === 'released' || (event === 'looked' && last.get(cluster) === 'claimed'))
      last.set(cluster, event);
  return NAMES.filter((name) => last.get(name) === 'looked');
}

test.skipIf(server === undefined)(
  'one replica of three is killed in mid-run: every cluster is watched, and none is changed by two',
  async () => {
    if (server === undefined) return;

    const sandbox = new Sandbox();
    const pod = await server.deploy('ichor', '--', 'clusters', '--apply', '--interval', '60', '--log-level', 'debug');
    const { simulation, close } = await runningClusters(sandbox);
    const env = { ...pod.env, ICHOR_WORLD: 'world.json', ICHOR_WORLD_STORE: pod.store, ICHOR_STORE_LEASE: '20' };
    const args = pod.container.args.map((word: string) => word.replace('0.0.0.0:9750', '127.0.0.1:0'));
    const replicas = [1, 2, 3].map(() => sandbox.start(args, env));
    onTestFinished(async () => {
      for (const { process } of replicas) process.kill('SIGKILL');
      await Promise.all(replicas.map(({ ended }) => ended));
      await close();
      sandbox.remove();
    });
    const expectShares = async (alive: readonly RunningCli[], sizes: readonly number[]): Promise<void> => {
      const shares = () => {
        const all = alive.map(watchedBy);
        return { sizes: all.map(({ length }) => length).toSorted(), all: all.flat().toSorted() };
      };
      await expect.poll(shares, PATIENCE).toEqual({ sizes, all: NAMES });
    };

    /** How often each machine has stored a config: counted by the machines. */
    const writes = (): number[] => simulation.views().map(({ run }) => run?.revisions?.persistent?.version ?? 0);
    await expectShares(replicas, [6, 7, 7]);
    const { listen } = replicas.flatMap(logOf).find(({ event }) => event === 'listening') ?? {};
    expect((await fetch(`http://${listen}${pod.container.livenessProbe.httpGet.path}`)).status).toBe(200);

    const before = writes();

    // The run has changed the control plane, and waits for the worker.
    const killed = new Promise<RunningCli>((resolve) => {
      const stop = simulation.onChange(() => {
        const counts = writes();
        const changed = [0, 1].filter((index) => counts[index] !== before[index]);
        const owner = replicas.find((one) => watchedBy(one).includes(PAIR));
        if (changed.length === 0 || owner === undefined) return;

        stop();
        owner.process.kill('SIGKILL');
        resolve(owner);
      });
    });
    for (const name of NAMES) writeFileSync(sandbox.path('clusters', `${name}.yaml`), specOf(name) + CHANGE);
    const victim = await killed;
    const survivors = replicas.filter((one) => one !== victim);

    await expectShares(survivors, [10, 10]);
    // Not on the world's clock: that would wait for this process, in which it runs.
    const around = simulatedEnvironment(sandbox.path('world.json'), wallClock);
    const { store } = withNamedStore(silentContext(sandbox.folder, env).context, around);
    const runsOf = async (name: string) => {
      const runs = await store.journal.runs(name);
      return Promise.all(
        runs.map(async ({ runId }) => (await store.journal.read(name, runId)).map((one) => Object(one))),
      );
    };
    for (const name of NAMES)
      await expect.poll(() => store.records.read(name, 'unattended'), PATIENCE).toMatchObject({ state: 'applied' });
    await expect.poll(writes, PATIENCE).toEqual(before.map((count) => count + 1));

    for (const name of NAMES) {
      const lastOf = (one: RunningCli) =>
        logOf(one).findLast(({ event = '', cluster }) => cluster === name && /^(apply-running|released)$/.test(event));
      expect(survivors.filter((one) => lastOf(one)?.event === 'apply-running').length, name).toBeLessThanOrEqual(1);
    }

    // Another replica has finished the killed run.
    const endings = async () =>
      (await runsOf(PAIR)).map((run) => run.find(({ kind }) => kind === 'run-finished')?.exit);
    await expect.poll(endings, PATIENCE).toContain(0);
    expect(victim.output()).not.toContain(`change-config/${PAIR}-w: done`);
    expect(survivors.filter(({ output }) => output().includes(`change-config/${PAIR}-w: done`))).toHaveLength(1);

    // One that is told to stop leaves no Lease behind for which the last one would have to wait.
    survivors[0]?.process.kill('SIGTERM');
    expect(await survivors[0]?.ended).toMatchObject({ code: 0 });
    const leases = server.kubectl(['get', 'leases', '--namespace', 'ichor-store', '--output', 'name']).stdout;
    expect(leases.match(/-replica-/g)).toHaveLength(1);

    await expectShares(survivors.slice(1), [20]);
    expect(writes()).toEqual(before.map((count) => count + 1));
  },
);
