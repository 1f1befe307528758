/**
 * Ichor's own share of a bring-up on the real cluster of the tests. `talosctl health` watches the same bring-up, so etcd's join, which varies
 * by half a minute, counts alike for both. Ichor's share is the time before it has sent a config, and the time after talosctl's verdict.
 */
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { startCluster } from '../test/talos/cluster/cluster.ts';
import { addressOf, isControlPlane, nodeNames } from '../test/talos/cluster/site.ts';
import type { BenchResult } from './measure.ts';

const SHAPE = { controlPlanes: 3, workers: 1 };
const ROUNDS = 3;

/** Seconds since the start of `ichor apply`. */
interface Round {
  readonly sent: number;
  readonly healthy: number;
  readonly done: number;
}

export async function benchTalosBringUp(): Promise<readonly BenchResult[]> {
  const rounds: Round[] = [];
  while (rounds.length < ROUNDS) rounds.push(await measure());
  const shares = rounds.map(({ sent, healthy, done }) => (100 * (sent + Math.max(0, done - healthy))) / done);

  return [
    {
      name: "Ichor's share of the bring-up of a real cluster",
      value: shares.toSorted((left, right) => left - right)[Math.floor(ROUNDS / 2)] ?? Number.NaN,
      unit: 'percent',
      limit: { atMost: 5 },
      detail: rounds.map(describe).join('; '),
    },
  ];
}

function describe({ sent, healthy, done }: Round): string {
  return `first config ${sent.toFixed(1)} s, talosctl health ${healthy.toFixed(1)} s, Ichor ${done.toFixed(1)} s`;
}

function healthCommand(): string {
  const addresses = (wanted: boolean): string =>
    nodeNames(SHAPE)
      .flatMap((node) => (isControlPlane(node) === wanted ? addressOf(node) : []))
      .join();
  const first = addressOf('cp-1');
  return `talosctl -e ${first} -n ${first} health --control-plane-nodes ${addresses(true)} --worker-nodes ${addresses(false)}`;
}

async function measure(): Promise<Round> {
  const { cluster } = await startCluster(SHAPE);
  try {
    const start = performance.now();
    const now = (): number => (performance.now() - start) / 1000;
    const apply = cluster.spawn(['ichor', 'apply', '--yes', '--output', 'json'], ['ignore', 'pipe', 'inherit']);
    const ended = once(apply, 'close').then(now);
    let sent: number | undefined;
    let healthy: Promise<number | undefined> | undefined;

    for await (const line of apply.stdout === null ? [] : createInterface(apply.stdout)) {
      const { kind, step = '', condition } = JSON.parse(line);
      if (kind === 'step-progress' && step.startsWith('apply-config')) sent ??= now();

      // talosctl gives up when the node restarts its API with a new certificate.
      if (kind === 'step-done' && step.startsWith('bootstrap-etcd'))
        healthy ??= cluster
          .output('timeout', '600', 'sh', '-c', `until ${healthCommand()}; do sleep 1; done`)
          .then(now, () => undefined);

      if (kind === 'step-done' || condition?.state === 'failed')
        process.stderr.write(`  ${now().toFixed(1)} s ${step || condition.message}\n`);
    }

    const done = await ended;
    const judged = await healthy;
    if (apply.exitCode !== 0 || sent === undefined || judged === undefined)
      throw new Error(`the bring-up did not end well: Ichor's exit code is ${apply.exitCode}`);

    const round = { sent, healthy: judged, done };
    process.stderr.write(`  ${describe(round)}\n`);
    return round;
  } finally {
    await cluster.down();
  }
}
