/** What the pod tests of a sysctl cost on 100 simulated nodes, beside the previous release. */
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parse, stringify } from 'yaml';
import type { Simulation } from '../src/sim/simulation.ts';
import { BASELINE, buildBaseline, withSameAddresses } from './baseline.ts';
import type { BenchResult } from './measure.ts';
import { processorSeconds } from './processor-time.ts';
import { withServedCluster } from './served-cluster.ts';
import { specOf } from './simulated-cluster.ts';

const NODES = 100;

interface Cost {
  readonly pods: number;
  readonly seconds: number;
}

export async function benchLiveEdit(): Promise<readonly BenchResult[]> {
  const previous = await measure(buildBaseline());
  const own = await measure([process.execPath, resolve('bin/ichor.js')]);
  const against = `a sysctl on ${NODES} nodes, against ${BASELINE.version}`;

  return [
    {
      name: `test pods of ${against}`,
      value: own.pods / previous.pods,
      unit: 'ratio',
      limit: { atMost: 1 / 3 },
      detail: `${own.pods} and ${previous.pods} pods`,
    },
    {
      name: `processor time of ${against}`,
      value: own.seconds / previous.seconds,
      unit: 'ratio',
      limit: { atMost: 0.5 },
      detail: `${own.seconds.toFixed(1)} and ${previous.seconds.toFixed(1)} s, without the simulator's`,
    },
  ];
}

function measure(program: readonly string[]): Promise<Cost> {
  const file = withSameAddresses(parse(specOf(NODES)));

  return withServedCluster(stringify(file), async (folder, simulation) => {
    const sysctl = { machine: { sysctls: { 'vm.max_map_count': '262144' } } };
    writeFileSync(join(folder, 'cluster.yaml'), stringify({ ...file, patches: [...file.patches, sysctl] }));

    const pods = watchTestPods(simulation);
    const seconds = await processorSeconds(folder, ['env', 'ICHOR_WORLD=world.json', ...program, 'apply', '--yes'], 0);

    return { pods: pods.size, seconds };
  });
}

/** The set gets the key of each test pod that is created from now on. */
function watchTestPods(simulation: Simulation): ReadonlySet<string> {
  const pods = new Set<string>();

  simulation.onChange(() => {
    for (const { kubernetes } of Object.values(simulation.world().clusters))
      for (const [key, object] of Object.entries(kubernetes.written))
        if (object['kind'] === 'Pod' && key.includes('ichor-probe-')) pods.add(key);
  });

  return pods;
}
