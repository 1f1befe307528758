/** The commands that people run all day, against `talosctl health`, on an idle real cluster: the running one, or three control planes. */
import type { RealCluster } from '../test/talos/cluster/cluster.ts';
import { addressOf } from '../test/talos/cluster/site.ts';
import { onLabCluster } from './lab-cluster.ts';
import { median, type BenchResult } from './measure.ts';

const ROUNDS = 7;
const BOUNDS = { 'ichor status': 5, 'ichor plan': 4.4, 'ichor doctor': 10 };
const WITHOUT_FILE = 'ichor doctor --talosconfig talosconfig';
const PROBING = 'ichor doctor --probe';

export function benchTalosDaily(): Promise<readonly BenchResult[]> {
  return onLabCluster(measure);
}

async function measure(cluster: RealCluster): Promise<readonly BenchResult[]> {
  const health = healthCommand(cluster);
  const daily = await medians(cluster, [health, ...Object.keys(BOUNDS), WITHOUT_FILE], ROUNDS);
  const probing = await medians(cluster, [PROBING], 3);

  return [
    ...Object.entries(BOUNDS).map(([command, atMost]): BenchResult => ({
      name: `\`${command}\` against \`talosctl health\``,
      value: daily(command) / daily(health),
      unit: 'ratio',
      limit: { atMost },
      detail: `${daily(command).toFixed(0)} ms, and ${daily(health).toFixed(0)} ms`,
    })),
    {
      name: '`ichor doctor --talosconfig` against `ichor doctor`',
      value: daily(WITHOUT_FILE) / daily('ichor doctor'),
      unit: 'ratio',
      limit: { atMost: 1.5 },
      detail: `${daily(WITHOUT_FILE).toFixed(0)} ms`,
    },
    { name: 'one pod probe', value: probing(PROBING) - daily('ichor doctor'), unit: 'ms', detail: 'a run has two' },
  ];
}

/** talosctl waits for as long as the cluster has a node that it was not told of. */
function healthCommand(cluster: RealCluster): string {
  const running = (nodes: readonly string[]): readonly string[] =>
    nodes.filter((node) => cluster.isRunning(node)).map((node) => addressOf(node));
  const planes = running(['cp-1', 'cp-2', 'cp-3']);

  return [
    `talosctl -e ${planes[0]} -n ${planes[0]} health --wait-timeout 30s --control-plane-nodes ${planes.join()}`,
    ...running(['w-1', 'w-2']).map((address) => `--worker-nodes ${address}`),
  ].join(' ');
}

/** The commands take turns, so that all meet the same load. Each must succeed. The first round only fills caches. */
async function medians(
  cluster: RealCluster,
  commands: readonly string[],
  rounds: number,
): Promise<(command: string) => number> {
  const times = new Map(commands.map((command): [string, number[]] => [command, []]));
  for (let round = 0; round <= rounds; round += 1)
    for (const [command, own] of times) {
      const start = performance.now();
      await cluster.output(...command.split(' '));
      if (round > 0) own.push(performance.now() - start);
    }

  return (command) => median(times.get(command) ?? []);
}
