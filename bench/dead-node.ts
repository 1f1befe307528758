/** `status` and `doctor` on a real cluster with one control plane powered off, against the healthy cluster. The node is started again afterwards. */
import { once } from 'node:events';
import type { RealCluster } from '../test/talos/cluster/cluster.ts';
import { addressOf } from '../test/talos/cluster/site.ts';
import { onLabCluster } from './lab-cluster.ts';
import { median, type BenchResult } from './measure.ts';

const DEAD = 'cp-3';
const VERBS = ['status', 'doctor'];
/** The times with a dead node are mostly deadlines, so they vary little. */
const ROUNDS = 3;

export function benchDeadNode(): Promise<readonly BenchResult[]> {
  return onLabCluster(measure);
}

async function measure(cluster: RealCluster): Promise<readonly BenchResult[]> {
  if (!cluster.isRunning(DEAD)) throw new Error(`the bench needs three control planes, and ${DEAD} is not running`);

  const healthy = await medians(cluster, 0);
  await cluster.kill(DEAD);

  try {
    // All rounds must meet the same state, so Kubernetes has to notice first.
    const noticed = `kubectl --server https://${addressOf('cp-1')}:6443 wait node/${DEAD} --for=condition=Ready=Unknown`;
    await cluster.output('timeout', '150', 'sh', '-c', `until ${noticed}; do sleep 1; done`);

    return (await medians(cluster, 3)).map((dead, index) => ({
      name: `\`ichor ${VERBS[index]}\` with a dead node, against the healthy cluster`,
      value: dead / (healthy[index] ?? Number.NaN),
      unit: 'ratio',
      detail: `${dead.toFixed(1)} and ${healthy[index]?.toFixed(1)} s`,
    }));
  } finally {
    await cluster.start(DEAD);
  }
}

async function medians(cluster: RealCluster, exitCode: number): Promise<readonly number[]> {
  const results: number[] = [];
  for (const verb of VERBS) {
    const times: number[] = [];
    while (times.length < ROUNDS) times.push(await seconds(cluster, ['ichor', verb], exitCode));
    results.push(median(times));
  }

  return results;
}

/** A time counts only if the command has judged the cluster rightly. */
async function seconds(cluster: RealCluster, command: readonly string[], exitCode: number): Promise<number> {
  const start = performance.now();
  const child = cluster.spawn(command, ['ignore', 'pipe', 'inherit']);
  let report = '';
  child.stdout?.setEncoding('utf8').on('data', (text: string) => (report += text));
  await once(child, 'close');
  if (child.exitCode !== exitCode || (exitCode !== 0 && !report.includes(DEAD)))
    throw new Error(`${command.join(' ')} ended with the exit code ${child.exitCode}:\n${report}`);

  return (performance.now() - start) / 1000;
}
