/** Clusters of any size on simulated machines, brought up in simulated time by an operator who costs no time. */
import { renderAll } from '../src/observe/machine-config/render-nodes.ts';
import { generateBundle } from '../src/secrets/bundle.ts';
import { machinesFor } from '../src/sim/from-cluster.ts';
import type { Latencies } from '../src/sim/latencies.ts';
import { applyConfiguration } from '../src/sim/machine/apply.ts';
import { bootstrap } from '../src/sim/machine/etcd.ts';
import type { World } from '../src/sim/machine/turn.ts';
import { createSimulation, type MachineSummary } from '../src/sim/simulation.ts';
import { createVirtualClock } from '../src/sim/virtual-clock.ts';
import { loadCluster } from '../src/spec/load.ts';
import { systemRandom } from '../src/base/system.ts';
import type { SecretsBundle } from '../src/talos/secrets-bundle.ts';

/** What the answer may be off by. */
const TICK_MS = 50;
const LONGEST_MS = 60 * 60_000;

export interface SimulatedCluster {
  readonly bundle: SecretsBundle;
  readonly state: World;
  /** From maintenance to Ready. What a real run takes beyond that is the cost of orchestrating it. */
  readonly ownMs: number;
}

/** All configs are sent at once, and the bootstrap is asked for as soon as it is taken. It has ended by now, by the wall clock too. */
export async function bringUpSimulated(spec: string, latencies: Partial<Latencies> = {}): Promise<SimulatedCluster> {
  const { cluster } = await loadCluster({ path: 'cluster.yaml', readFile: () => spec });
  if (cluster === undefined) throw new Error('the cluster of the bench does not load');

  const clock = createVirtualClock({ startMs: Date.now() - LONGEST_MS });
  const bundle = await generateBundle({
    talos: cluster.talos,
    now: new Date(clock.now()),
    random: systemRandom,
    serviceAccountKey: 'ecdsa-p256',
  });
  const configs = renderAll(cluster, { bundle, features: [] });
  const simulation = createSimulation({ clock, seed: 'own-time', latencies, machines: machinesFor(cluster) });
  const until = async (isReached: (machines: readonly MachineSummary[]) => boolean): Promise<void> => {
    for (let waited = 0; !isReached(simulation.inspect()); waited += TICK_MS) {
      if (waited > LONGEST_MS) throw new Error('the simulated machines do not come up by themselves');
      await clock.advance(TICK_MS);
    }
  };
  for (const name of simulation.names) simulation.power(name, 'on');
  await until((machines) => machines.every(({ stage }) => stage === 'maintenance'));
  const start = clock.now();

  for (const [name, { config }] of configs) {
    const request = { text: config, mode: 'auto', isDryRun: false } as const;
    const reply = simulation.act(name, (turn) => applyConfiguration(turn, request, simulation.validator));
    if (reply.kind === 'refused') throw new Error(`${name} refuses its config: ${JSON.stringify(reply)}`);
  }

  const [first] = cluster.nodes.filter(({ role }) => role === 'controlplane');
  await until((machines) => {
    const { stage } = machines.find(({ name }) => name === first?.name) ?? {};
    if (first === undefined || stage !== 'booting') return false;
    return simulation.act(first.name, (turn) => bootstrap(turn, { recoverEtcd: false })).kind === 'accepted';
  });
  const voters = cluster.nodes.filter(({ role }) => role === 'controlplane').length;
  await until(
    (machines) =>
      machines.every(({ nodeReady }) => nodeReady) && machines.filter(({ isVoter }) => isVoter).length === voters,
  );
  simulation.close();

  return { bundle, state: simulation.world(), ownMs: clock.now() - start };
}

export function specOf(size: number): string {
  const nodes = Array.from({ length: size }, (_, index) => {
    const role = index < 3 ? 'controlplane' : 'worker';
    const rack = Math.floor(index / 200);
    const place = (index % 200) + 10;
    const mac = `00:23:24:00:${[rack, place].map((part) => part.toString(16).padStart(2, '0')).join(':')}`;
    return `  node-${index}: { role: ${role}, platform: metal, address: 10.20.${rack}.${place}, mac: "${mac}", install: { disk: { serial: S${index} } } }`;
  });
  const room = size > 100 ? 'subnet: 10.20.0.0/20, pods: 10.240.0.0/12' : 'subnet: 10.20.0.0/24';

  return `ichor: 1
name: bench
endpoint: https://10.20.0.10:6443
talos: v1.14.1
kubernetes: v1.37.0
secrets: secrets.yaml
network: { ${room}, gateway: 10.20.0.1, nameservers: [1.1.1.1], timeservers: [time.cloudflare.com] }
nodes:
${nodes.join('\n')}
`;
}
