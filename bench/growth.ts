/** Commands and pages of the web view on 5 and on 50 simulated nodes. None may take more than ten times as long. */
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { poll } from '../test/support/poll.ts';
import { ichorEndingWith, said, startIchor } from './command.ts';
import { median, type BenchResult } from './measure.ts';
import { withCluster } from './served-cluster.ts';

const FEW = 5;
const MANY = 50;
const ROUNDS = 3;

/** With the exit code of each. The file has an edit that is not applied. */
const COMMANDS: Readonly<Record<string, number>> = {
  'plan --offline --observation seen.json': 2,
  'import cluster --talosconfig talosconfig --own-key --to ROUND.yaml --secrets-to ROUND.sops.yaml': 0,
  'outdated --talosconfig talosconfig': 2,
  outdated: 2,
};
const PAGES = [
  'fleet',
  'nodes',
  ...['', '/plan', '/doctor', '/usage', '/nodes/node-0'].map((page) => `clusters/bench${page}`),
];

type Times = ReadonlyMap<string, number>;

export async function benchGrowth(): Promise<readonly BenchResult[]> {
  const few = await withCluster(FEW, measure);
  const many = await withCluster(MANY, measure);

  return [...few].map(([name, fewMs]) => {
    const manyMs = many.get(name) ?? Number.NaN;

    return {
      name: `${name}, ${MANY} nodes against ${FEW}`,
      value: manyMs / fewMs,
      unit: 'ratio',
      limit: { atMost: MANY / FEW },
      detail: `${manyMs.toFixed(0)} and ${fewMs.toFixed(0)} ms`,
    };
  });
}

async function measure(folder: string): Promise<Times> {
  await ichorEndingWith(0, folder, 'status', '--out', 'seen.json');
  writeFileSync(join(folder, 'talosconfig'), (await ichorEndingWith(0, folder, 'talosconfig', '--print')).stdout);
  appendFileSync(join(folder, 'cluster.yaml'), 'patches: [{ machine: { sysctls: { vm.swappiness: "1" } } }]\n');

  const times = new Map<string, number>();
  for (const [command, code] of Object.entries(COMMANDS)) {
    const rounds: number[] = [];
    const words = (): readonly string[] => command.replaceAll('ROUND', `imported-${rounds.length}`).split(' ');
    while (rounds.length < ROUNDS) rounds.push((await ichorEndingWith(code, folder, ...words())).totalMs);
    times.set(`ichor ${command.replace(/ --own-key.*/, '')}`, median(rounds));
  }

  return new Map([...times, ...(await measurePages(folder))]);
}

/** Each page is asked for once, since a second answer comes from the view's cache. */
async function measurePages(folder: string): Promise<Times> {
  const startedAt = performance.now();
  const view = startIchor(folder, 'ui', '--listen', '127.0.0.1:0');

  try {
    const [, origin, token] = /(http:\S+?)\/#token=(\S+)/.exec(await said(view, '#token=')) ?? [];
    const read = async (page: string): Promise<string> =>
      (await fetch(`${origin}/api/${page}`, { headers: { authorization: `Bearer ${token}` } })).text();

    await poll('the first look', async () => (await read('fleet')).includes('"observedAt"'));
    const times = new Map([['the first look of `ichor ui`', performance.now() - startedAt]]);

    for (const page of PAGES) {
      const start = performance.now();
      await read(page);
      times.set(`the page ${page}`, performance.now() - start);
    }

    return times;
  } finally {
    view.kill();
  }
}
