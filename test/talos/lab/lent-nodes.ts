/** Gives the lab's blank nodes to `npm run test:talos -- --file`, and plays the contributor who reads its output. */
import { copyFileSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parse, stringify } from 'yaml';
import type { RealCluster } from '../cluster/cluster.ts';
import { builtIchor } from '../cluster/folder.ts';
import type { ClusterFile } from '../cluster/site.ts';
import { parseManualStep } from '../given/manual-steps.ts';
import { commandOf } from '../shared/run.ts';
import { doByHand } from './run.ts';

/** Not tmp/given, which may have the only keys of a contributor's own cluster of the same name. */
const RUNS = 'tmp/lent';

/** Resolves with the run's exit code. Afterwards the lab's commands and scenarios work on the cluster that the run has made. */
export async function lendNodes(cluster: RealCluster, flags: readonly string[]): Promise<number> {
  // A resumed run needs the file with its first versions.
  const given = join(cluster.folder, 'given.yaml');
  const made = resolve(RUNS, 'lab');

  if (!existsSync(given)) {
    rmSync(made, { recursive: true, force: true });
    copyFileSync(join(cluster.folder, 'cluster.yaml'), given);
  }

  const variables = [`ICHOR_E2E_CLI=${builtIchor()}`, `ICHOR_GIVEN_RUNS=${RUNS}`];
  const program = ['env', ...variables, process.execPath, resolve('tools/test-talos.ts')];
  const chores: Promise<void>[] = [];
  const run = commandOf(cluster.spawn([...program, '--file', given, ...flags]), (line) => {
    process.stdout.write(`${line}\n`);
    const step = parseManualStep(line);
    if (step !== undefined) chores.push(doByHand(cluster, step.node, step).catch((reason) => abandon(reason)));
  });
  const abandon = (reason: unknown): void => {
    process.stderr.write(`The manual step failed: ${String(reason)}\n`);
    run.kill('SIGINT');
  };
  for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => run.kill('SIGINT'));
  const code = await run.ended;
  await Promise.all(chores);
  if (existsSync(join(made, 'progress.json'))) takeBack(made, cluster.folder);

  return code ?? 130;
}

/** Gives the lab's folder the secrets and the versions of the run's cluster. */
export function takeBack(made: string, lab: string): void {
  const read = (folder: string): ClusterFile => parse(readFileSync(join(folder, 'cluster.yaml'), 'utf8'));
  const { talos, kubernetes, scheduling, nodes } = read(made);
  const file = read(lab);
  for (const [name, entry] of Object.entries(file.nodes))
    if (nodes[name]?.['talos'] !== talos) entry['talos'] = nodes[name]?.['talos'];
  writeFileSync(join(lab, 'cluster.yaml'), stringify({ ...file, talos, kubernetes, scheduling }));
  for (const name of ['secrets.yaml', 'talosconfig', 'kubeconfig']) copyFileSync(join(made, name), join(lab, name));
}
