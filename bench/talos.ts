/**
 * Ichor against talosctl on the real cluster of the tests: three control planes and a worker are brought up and get the next minor of
 * Kubernetes, once by each. Both start from blank nodes and the same configs. Only the upgrade is timed.
 */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { startCluster, type RealCluster } from '../test/talos/cluster/cluster.ts';
import { addressOf, isControlPlane, nodeNames } from '../test/talos/cluster/site.ts';
import { KUBERNETES_VERSIONS } from '../test/talos/cluster/versions.ts';
import type { BenchResult } from './measure.ts';

const SHAPE = { controlPlanes: 3, workers: 1 };
const { older, newer } = KUBERNETES_VERSIONS;
const PROBE_MS = 500;
/** For what a new cluster still does when it is called healthy. */
const SETTLE_MS = 30_000;

interface Way {
  prepare?(cluster: RealCluster): Promise<unknown>;
  bringUp(cluster: RealCluster): Promise<unknown>;
  upgrade(cluster: RealCluster): Promise<unknown>;
}

/** In seconds. */
interface Figures {
  readonly upgrade: number;
  /** Each time that the endpoint did not answer during the upgrade. */
  readonly gaps: readonly number[];
}

const WITH_ICHOR: Way = {
  bringUp: (cluster) => cluster.output('ichor', 'apply', '--yes'),
  upgrade(cluster) {
    const file = join(cluster.folder, 'cluster.yaml');
    writeFileSync(file, readFileSync(file, 'utf8').replace(older, newer));
    return cluster.output('ichor', 'apply', '--yes');
  },
};

const FIRST = `talosctl -e ${addressOf('cp-1')} -n ${addressOf('cp-1')}`;

const BY_HAND: Way = {
  prepare: (cluster) => cluster.output('ichor', 'render', '--to', 'configs'),
  bringUp(cluster) {
    const nodes = nodeNames(SHAPE);
    const addresses = (wanted: boolean): string =>
      nodes
        .filter((node) => isControlPlane(node) === wanted)
        .map((node) => addressOf(node))
        .join();
    const script = [
      ...nodes.map((node) => `talosctl apply-config --insecure -n ${addressOf(node)} -f configs/*${node}.yaml`),
      `timeout 300 sh -c 'until ${FIRST} bootstrap; do sleep 1; done'`,
      `${FIRST} health --control-plane-nodes ${addresses(true)} --worker-nodes ${addresses(false)}`,
    ];

    return cluster.output('sh', '-ec', script.join('\n'));
  },
  upgrade: (cluster) => cluster.output(...FIRST.split(' '), 'upgrade-k8s', '--to', newer),
};

export async function benchTalos(): Promise<readonly BenchResult[]> {
  const theirs = await measure('talosctl', BY_HAND);
  const ours = await measure('Ichor', WITH_ICHOR);
  const ratio = (name: string, own: number, other: number, peer: string): BenchResult => ({
    name,
    value: own / Math.max(other, PROBE_MS / 1000),
    unit: 'ratio',
    limit: { atMost: 1 },
    detail: `${own.toFixed(1)} s, and ${other.toFixed(1)} s with ${peer}`,
  });
  const gaps = `talosctl upgrade-k8s; gaps in seconds: [${ours.gaps.join(', ')}] and [${theirs.gaps.join(', ')}]`;

  return [
    ratio(`Kubernetes ${older} to ${newer}`, ours.upgrade, theirs.upgrade, 'talosctl upgrade-k8s'),
    ratio('endpoint without an answer in that upgrade', sum(ours.gaps), sum(theirs.gaps), gaps),
  ];
}

async function measure(name: string, way: Way): Promise<Figures> {
  const { cluster } = await startCluster({ ...SHAPE, kubernetes: older });
  try {
    await way.prepare?.(cluster);
    await way.bringUp(cluster);
    await wait(SETTLE_MS);
    await requireKubelets(cluster, older);
    const endProbe = await probeEndpoint(cluster);
    const upgrade = await seconds(`${name}: upgrade`, () => way.upgrade(cluster));
    const gaps = await endProbe();
    await requireKubelets(cluster, newer);

    return { upgrade, gaps };
  } finally {
    await cluster.down();
  }
}

async function seconds(what: string, task: () => Promise<unknown>): Promise<number> {
  const start = performance.now();
  await task();
  const took = (performance.now() - start) / 1000;
  process.stderr.write(`  ${what}: ${took.toFixed(0)} s\n`);
  return took;
}

async function requireKubelets(cluster: RealCluster, version: string): Promise<void> {
  const found = await cluster.output(
    'kubectl',
    'get',
    'nodes',
    '-o',
    'jsonpath={.items[*].status.nodeInfo.kubeletVersion}',
  );
  if (
    found !==
    nodeNames(SHAPE)
      .map(() => `v${version}`)
      .join(' ')
  )
    throw new Error(`the kubelets are ${found}, not all v${version}`);
}

/** Resolves when it has had its first answer, with the function that ends it and gives the gaps. */
async function probeEndpoint(cluster: RealCluster): Promise<() => Promise<readonly number[]>> {
  const probe = cluster.spawn(
    [process.execPath, resolve('bench/endpoint-probe.js'), String(PROBE_MS)],
    ['ignore', 'pipe', 'inherit'],
  );
  const ended = once(probe, 'close');
  let samples = '';
  probe.stdout?.setEncoding('utf8').on('data', (text: string) => (samples += text));
  while (samples === '' && probe.exitCode === null) await wait(PROBE_MS);
  if (!samples.startsWith('+')) throw new Error('the endpoint does not answer before the upgrade');

  return async () => {
    if (probe.exitCode !== null) throw new Error('the probe of the endpoint ended during the upgrade');
    probe.kill();
    await ended;
    return (samples.match(/-+/g) ?? []).map(({ length }) => (length * PROBE_MS) / 1000);
  };
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
